package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.replica.Replica.End;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.process.Lifecycle;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogRateLimiter;
import dev.plinth.server.state.storage.DamageException;
import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Records whether a replica is announced, closing or ended, and tells the controller of each
 * change. It also has the replica's log and its {@link FencedDisk}, because it is created before
 * the other parts. Any thread.
 */
final class ReplicaLifecycle {
    private final FencedDisk disk;
    private final Runnable onChange;
    private final Log log;
    private final LogRateLimiter infoLines;
    private final AtomicReference<@Nullable End> end = new AtomicReference<>();
    private volatile Runnable refusal = () -> {};
    private volatile boolean isAnnounced;
    private volatile boolean isClosing;
    private volatile boolean hasFailed;

    ReplicaLifecycle(
            String keyspace, MemberContext main, WarningLimit warnings, Runnable onChange) {
        this.disk = new FencedDisk(main.disk());
        this.onChange = onChange;
        this.infoLines =
                new LogRateLimiter(() -> Instant.EPOCH.plusNanos(main.clock().monotonicNanos()));
        this.log =
                main.log()
                        .scoped(
                                "keyspace",
                                keyspace,
                                this::isRoutine,
                                message -> warnings.isSurplus(keyspace, message));
    }

    /**
     * Whether a line is only worth logging at debug level. Hundreds of replicas start and stop at
     * once, and a tenant can cause a line with each call. After a failure, each part that cannot
     * write complains.
     */
    private boolean isRoutine(LogLevel level) {
        return (isClosing && hasFailed)
                || (level == LogLevel.INFO && (isClosing || !isAnnounced || !infoLines.take()));
    }

    FencedDisk disk() {
        return disk;
    }

    Log log() {
        return log;
    }

    /** Sets what ends the waiting requests after a failure. Call this before the loops start. */
    void refuseRequestsWith(Runnable newRefusal) {
        refusal = newRefusal;
    }

    void changed() {
        if (!isClosing) {
            onChange.run();
        }
    }

    void announced() {
        isAnnounced = true;
        changed();
    }

    boolean isAnnounced() {
        return isAnnounced;
    }

    void closing() {
        isClosing = true;
    }

    @Nullable End end() {
        return end.get();
    }

    /** Records why the replica has ended. Only the first call counts. */
    void end(End.Kind kind, String reason) {
        if (end.compareAndSet(null, new End(kind, reason))) {
            changed();
        }
    }

    /**
     * Ends the replica after one of its agents has thrown. Durability or order may be broken, so
     * nothing more is written.
     */
    void agentFailed(String agent, Throwable cause) {
        if (!disk.isFenced()) {
            disk.fence();
            log.error(
                    "stopping the replica, because continuing could lose acknowledged writes",
                    cause,
                    "agent",
                    agent);
        }
        hasFailed = true;
        end(
                isDamage(cause) ? End.Kind.DAMAGED : End.Kind.FAILED,
                agent + ": " + Objects.requireNonNullElse(cause.getMessage(), cause.toString()));
        refusal.run();
    }

    private static boolean isDamage(Throwable cause) {
        return DamageException.inDatabase(cause) != null || Lifecycle.hasLostEntries(cause);
    }
}
