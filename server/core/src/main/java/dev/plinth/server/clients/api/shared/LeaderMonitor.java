package dev.plinth.server.clients.api.shared;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Ends the watch and keep-alive streams whose clients require a leader (etcd's {@code
 * WithRequireLeader}), when there has been no leader for a while.
 *
 * <p>It checks once per election timeout. If there is no leader at three checks in a row, and an
 * ordinary election should have brought one by then, it ends all these streams.
 */
public final class LeaderMonitor {
    private static final int CHECKS_WITHOUT_LEADER_MAX = 3;

    private final LocalMember member;
    private final Log log;

    /** For each stream, the action that ends it. */
    private final Set<Runnable> endActions = ConcurrentHashMap.newKeySet();

    private int checksWithoutLeader;

    public LeaderMonitor(LocalMember member, Log log) {
        this.log = log;
        this.member = member;
    }

    /**
     * Starts the checks. The delay between them is fixed, so that checks missed during a pause of
     * the process do not all run at once.
     */
    public Future<?> start(ScheduledExecutorService timer, long electionTimeoutNanos) {
        checksWithoutLeader = 0;
        return timer.scheduleWithFixedDelay(
                this::check, electionTimeoutNanos, electionTimeoutNanos, TimeUnit.NANOSECONDS);
    }

    /**
     * Adds a stream, and returns an action that removes it.
     *
     * @param endStream ends the stream
     */
    public Runnable register(Runnable endStream) {
        endActions.add(endStream);
        return () -> endActions.remove(endStream);
    }

    void check() {
        if (member.expectsLeader()) {
            checksWithoutLeader = 0;
            return;
        }
        checksWithoutLeader++;
        if (checksWithoutLeader >= CHECKS_WITHOUT_LEADER_MAX) {
            endActions.forEach(this::end);
        }
    }

    /**
     * Ends a stream. An error is only logged, so that it neither affects the other streams nor ends
     * the checks.
     */
    private void end(Runnable endAction) {
        try {
            endAction.run();
        } catch (RuntimeException fault) {
            log.error("cannot end a stream that requires a leader", fault);
        }
    }
}
