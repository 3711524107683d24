package dev.plinth.server.boot.takeover;

import dev.plinth.server.shared.observe.Log;
import dev.plinth.walio.ClosedLog;
import dev.plinth.walio.WritePath;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a member gets from the one that has just stopped on its data directory.
 *
 * @param writePath what that one has measured for the log; null unless it has just handed over
 * @param closedLog null if the log must be opened as after any stop
 */
public record Inheritance(
        SocketTable sockets, @Nullable WritePath writePath, @Nullable ClosedLog closedLog) {
    /** For an ordinary start. */
    public static Inheritance none(Log log) {
        return new Inheritance(new SocketTable(log), null, null);
    }

    static Inheritance of(
            List<SharedSocket> sockets,
            @Nullable WritePath writePath,
            @Nullable ClosedLog closedLog,
            Log log) {
        SocketTable table = new SocketTable(log);
        table.inherit(sockets);
        return new Inheritance(table, writePath, closedLog);
    }
}
