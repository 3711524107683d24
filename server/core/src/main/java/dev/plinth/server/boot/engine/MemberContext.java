package dev.plinth.server.boot.engine;

import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.util.function.BooleanSupplier;

/**
 * The dependencies that most components of a member get at their creation.
 *
 * @param disk reads and writes the member's files
 * @param metrics where components register their metrics
 * @param isProvisional see {@link dev.plinth.server.replication.member.LocalMember#isProvisional}
 */
public record MemberContext(
        ServerConfig config,
        DataDir dir,
        Disk disk,
        Clock clock,
        Metrics metrics,
        Log log,
        BooleanSupplier isProvisional) {

    /** The context of a member that takes over from no other process. */
    public MemberContext(
            ServerConfig config, DataDir dir, Disk disk, Clock clock, Metrics metrics, Log log) {
        this(config, dir, disk, clock, metrics, log, /* isProvisional= */ () -> false);
    }
}
