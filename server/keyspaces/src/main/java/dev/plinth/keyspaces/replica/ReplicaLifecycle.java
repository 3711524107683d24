package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.replica.Replica.StopReason;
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
 * Records whether a replica is announced (ready to serve clients), is closing, or has stopped by
 * itself. Until the replica closes, this class tells the controller of each change. It is created
 * before the replica's other parts, so it also holds the logger and the {@link FencedDisk}, which
 * blocks all writes after a failure. Any thread.
 */
final class ReplicaLifecycle {
    private final FencedDisk disk;
    private final Runnable onChange;
    private final Log log;
    private final LogRateLimiter infoLineLimit;
    private final AtomicReference<@Nullable StopReason> stopReason = new AtomicReference<>();
    private volatile Runnable refuseRequests = () -> {};
    private volatile boolean isAnnounced;
    private volatile boolean isClosing;
    private volatile boolean hasFailed;

    ReplicaLifecycle(
            String keyspace, MemberContext main, WarningLimit warnings, Runnable onChange) {
        this.disk = new FencedDisk(main.disk());
        this.onChange = onChange;
        this.infoLineLimit =
                new LogRateLimiter(() -> Instant.EPOCH.plusNanos(main.clock().monotonicNanos()));
        // Routine lines, and warnings that the replicas repeat too often, are logged at debug
        // level.
        this.log =
                main.log()
                        .scoped(
                                "keyspace",
                                keyspace,
                                this::isRoutine,
                                message -> warnings.countAndCheckExceeded(keyspace, message));
    }

    /**
     * Whether a line is only worth logging at debug level. There are three cases:
     *
     * <ul>
     *   <li>info lines during the start and the closing, because hundreds of replicas start and
     *       stop at once;
     *   <li>info lines beyond a rate limit, because a tenant can cause one with each call;
     *   <li>all lines while a failed replica closes, because each part that cannot write then
     *       complains.
     * </ul>
     */
    private boolean isRoutine(LogLevel level) {
        return (isClosing && hasFailed)
                || (level == LogLevel.INFO
                        && (isClosing || !isAnnounced || !infoLineLimit.tryAcquire()));
    }

    FencedDisk disk() {
        return disk;
    }

    Log log() {
        return log;
    }

    /**
     * Sets the action that refuses the waiting requests after an agent has failed. Call this before
     * the loops start.
     */
    void refuseRequestsWith(Runnable action) {
        refuseRequests = action;
    }

    void notifyController() {
        if (!isClosing) {
            onChange.run();
        }
    }

    void markAnnounced() {
        isAnnounced = true;
        notifyController();
    }

    boolean isAnnounced() {
        return isAnnounced;
    }

    void markClosing() {
        isClosing = true;
    }

    @Nullable StopReason stopReason() {
        return stopReason.get();
    }

    /** Records why the replica has ended. Only the first call counts. */
    void markStopped(StopReason.Kind kind, String reason) {
        if (stopReason.compareAndSet(null, new StopReason(kind, reason))) {
            notifyController();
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
        markStopped(
                isDamage(cause) ? StopReason.Kind.DAMAGED : StopReason.Kind.FAILED,
                agent + ": " + Objects.requireNonNullElse(cause.getMessage(), cause.toString()));
        refuseRequests.run();
    }

    private static boolean isDamage(Throwable cause) {
        return DamageException.findDatabaseDamage(cause) != null || Lifecycle.hasLostEntries(cause);
    }
}
