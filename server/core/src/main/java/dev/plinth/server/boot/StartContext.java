package dev.plinth.server.boot;

import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.takeover.InheritedState;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;

/**
 * What {@link Bootstrap} needs to start a member, besides the flags.
 *
 * @param inherited the sockets and other state that this member gets from its predecessor, as in a
 *     take-over
 * @param isProvisional whether that predecessor can still return
 * @param onStarted runs last in a start that succeeds
 * @param onFilesClosed runs when the member has stopped, before its last connections are closed
 */
record StartContext(
        Disk disk,
        EngineOptions options,
        InheritedState inherited,
        BooleanSupplier isProvisional,
        BiConsumer<OpenedMember, SocketLoops> onStarted,
        Runnable onFilesClosed) {

    static StartContext ofServer(
            InheritedState inherited,
            BooleanSupplier isProvisional,
            BiConsumer<OpenedMember, SocketLoops> onStarted,
            Runnable onFilesClosed) {
        return new StartContext(
                new LinuxDisk(),
                EngineOptions.SERVER,
                inherited,
                isProvisional,
                onStarted,
                onFilesClosed);
    }

    /**
     * The context of a member inside another program. No other process can take over from such a
     * member.
     */
    static StartContext ofEmbedded(Log log) {
        return new StartContext(
                new LinuxDisk(),
                EngineOptions.SERVER,
                InheritedState.none(log),
                /* isProvisional= */ () -> false,
                /* onStarted= */ (_, _) -> {},
                /* onFilesClosed= */ () -> {});
    }
}
