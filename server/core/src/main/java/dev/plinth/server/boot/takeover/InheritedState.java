package dev.plinth.server.boot.takeover;

import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.WriteAheadLog.ClosedLog;
import dev.plinth.walio.WritePath;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What a member gets from the one before it on its data directory, which may still be stopping. */
public record InheritedState(SocketTable sockets, Release release) {
    /**
     * What the old member knows about the files that it has closed.
     *
     * @param writePath what it has measured for the log; null unless it has just handed over
     * @param log null if the log must be opened as after any stop
     */
    public record ClosedFiles(@Nullable WritePath writePath, @Nullable ClosedLog log) {
        static final ClosedFiles UNKNOWN = new ClosedFiles(null, null);
    }

    /** The end of the old member's work on the files. */
    public interface Release {
        /** Call this before any of them is opened or changed. Later calls return at once. */
        ClosedFiles await() throws StartException;
    }

    /** For an ordinary start. */
    public static InheritedState none(Log log) {
        return of(List.of(), () -> ClosedFiles.UNKNOWN, log);
    }

    static InheritedState of(List<SharedSocket> sockets, Release release, Log log) {
        SocketTable table = new SocketTable(log);
        table.inherit(sockets);
        return new InheritedState(table, release);
    }
}
