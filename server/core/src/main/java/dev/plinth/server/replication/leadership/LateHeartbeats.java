package dev.plinth.server.replication.leadership;

import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.text.GoDuration;
import java.util.HashMap;
import java.util.Map;

/**
 * Detects heartbeats that this leader sends more than two intervals after the previous one. Its
 * followers are then about to start an election, because of this machine and not because of the
 * network. Only the raft loop may use this class. Each heartbeat costs one map lookup.
 */
public final class LateHeartbeats {
    private final long intervalNanos;
    private final Runnable onLate;
    private final Log log;
    private final Map<Long, Long> lastSentNanos = new HashMap<>();

    /**
     * @param intervalNanos time between two heartbeats
     * @param onLate called for each late heartbeat
     */
    public LateHeartbeats(long intervalNanos, Runnable onLate, Log log) {
        this.intervalNanos = intervalNanos;
        this.onLate = onLate;
        this.log = log;
    }

    /** Records a heartbeat to a member, and warns if it is late. */
    public void recordSent(long memberId, long nowNanos) {
        Long last = lastSentNanos.put(memberId, nowNanos);
        long exceeded = last == null ? 0 : nowNanos - last - 2 * intervalNanos;
        if (exceeded > 0) {
            onLate.run();
            log.warn(
                    "leader failed to send out heartbeat on time; took too long, leader is"
                            + " overloaded likely from slow disk",
                    "to",
                    MemberIds.text(memberId),
                    "heartbeat-interval",
                    GoDuration.format(intervalNanos),
                    "expected-duration",
                    GoDuration.format(2 * intervalNanos),
                    "exceeded-duration",
                    GoDuration.format(exceeded),
                    "remedy",
                    "check whether the disk is slow (run plinth disk bench on the log's directory)"
                            + " or the CPUs are busy; otherwise increase --heartbeat-interval and"
                            + " --election-timeout on all members");
        }
    }

    /** Allows the next heartbeat to each member to come {@code nanos} later without a warning. */
    public void allowDelay(long nanos) {
        lastSentNanos.replaceAll((_, last) -> last + nanos);
    }

    /** Forgets the previous heartbeats, because the leader has changed. */
    public void reset() {
        lastSentNanos.clear();
    }
}
