package dev.plinth.server.replication.peer;

import dev.plinth.server.shared.observe.Log;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.walio.io.Clock;
import java.util.OptionalLong;

/** Whether a member is reachable, and since when. Any thread. */
final class PeerStatus {
    private final PeerMetrics metrics;
    private final Clock clock;
    private final Log log;
    private boolean isActive;
    private long sinceNanos;

    PeerStatus(long memberId, PeerMetrics metrics, Clock clock, Log log) {
        this.metrics = metrics;
        this.clock = clock;
        this.log = log.with("peer-id", MemberIds.text(memberId));
    }

    /** Records successful communication with the member. */
    synchronized void activate() {
        if (!isActive) {
            isActive = true;
            sinceNanos = clock.monotonicNanos();
            metrics.connected();
            log.info("peer became active");
        }
    }

    /** Records a failed attempt to reach the member. */
    synchronized void deactivate(String action, String reason) {
        if (isActive) {
            isActive = false;
            metrics.disconnected();
            log.warn(
                    "peer became inactive (message send to peer failed)",
                    "action",
                    action,
                    "error",
                    reason);
        } else {
            log.debug("failed to reach peer", "action", action, "error", reason);
        }
    }

    /** Forgets the member, because it is no longer a peer. */
    synchronized void forget() {
        isActive = false;
        metrics.forgotten();
    }

    /** Since when the member has been reachable, as monotonic time; empty if it is not. */
    synchronized OptionalLong activeSinceNanos() {
        return isActive ? OptionalLong.of(sinceNanos) : OptionalLong.empty();
    }
}
