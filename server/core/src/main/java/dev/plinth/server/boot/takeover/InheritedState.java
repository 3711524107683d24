package dev.plinth.server.boot.takeover;

import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.WriteAheadLog.ClosedLog;
import dev.plinth.walio.WritePath;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a starting member inherits in a take-over, in which it replaces the old member on the same
 * data directory. The old member may still be stopping.
 *
 * @param sockets the listening sockets that stay open
 * @param filesClosedWait waits until the old member has closed its files
 */
public record InheritedState(SocketTable sockets, FilesClosedWait filesClosedWait) {
    /**
     * What the old member knows about the files that it has closed.
     *
     * @param writePath the way of writing the log that the old member has chosen by measuring; null
     *     if unknown, as in any start that is not a take-over
     * @param log the state in which the old member has closed the write-ahead log, which makes
     *     opening it faster; null if the log must be opened as after any stop
     */
    public record ClosedFiles(@Nullable WritePath writePath, @Nullable ClosedLog log) {
        static final ClosedFiles UNKNOWN = new ClosedFiles(null, null);
    }

    /** Waits until the old member has closed its files. */
    public interface FilesClosedWait {
        /** Call this before any file is opened or changed. Later calls return at once. */
        ClosedFiles await() throws StartException;
    }

    /** Returns the state for an ordinary start, which inherits nothing. */
    public static InheritedState none(Log log) {
        return of(List.of(), () -> ClosedFiles.UNKNOWN, log);
    }

    static InheritedState of(List<SharedSocket> sockets, FilesClosedWait filesClosedWait, Log log) {
        SocketTable table = new SocketTable(log);
        table.inherit(sockets);
        return new InheritedState(table, filesClosedWait);
    }
}
