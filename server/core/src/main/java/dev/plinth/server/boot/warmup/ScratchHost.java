package dev.plinth.server.boot.warmup;

import dev.plinth.server.boot.engine.MemberThreads;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.util.function.BooleanSupplier;

/**
 * The disk, sockets and threads for <em>scratch</em> members: temporary members that get calls only
 * to warm up the JVM. None of this belongs to the real member.
 *
 * @param log discards all lines
 * @param parts collects the members' running parts, and stops them
 */
public record ScratchHost(
        Disk disk,
        EngineOptions options,
        SocketLoops sockets,
        PrivateNetwork network,
        MemberThreads threads,
        Clock clock,
        Log log,
        RunningParts parts) {
    /** Assembles a member of a new cluster from the same parts as a real one. */
    public interface Starter {
        StartedMember start(ServerConfig config, ScratchHost host) throws StartException;
    }

    /**
     * A running member.
     *
     * @param campaign starts an election, unless one is under way or there is a leader
     */
    public record StartedMember(BooleanSupplier servesClients, Runnable campaign) {}
}
