package dev.plinth.server.replication.peer;

import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.origin.Origin;
import dev.plinth.walio.io.Clock;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether another member is reachable and since when, whether it runs older software, and
 * whether it is still warming up. Any thread.
 */
final class PeerStatus {
    private final PeerMetrics metrics;
    private final Clock clock;
    private final Log log;
    private boolean isActive;
    private long activeSinceNanos;
    private boolean isRefusalLogged;
    private volatile boolean runsOlderRelease;
    private volatile boolean isCold;
    private volatile @Nullable Origin origin;

    PeerStatus(long memberId, PeerMetrics metrics, Clock clock, Log log) {
        this.metrics = metrics;
        this.clock = clock;
        this.log = log.with("peer-id", MemberIds.text(memberId));
    }

    /** Records successful communication with the member. */
    synchronized void activate() {
        if (!isActive) {
            isActive = true;
            activeSinceNanos = clock.monotonicNanos();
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

    /** Whether the member ran etcd or Plinth up to 0.4.0 when it last opened a stream. */
    boolean runsOlderRelease() {
        return runsOlderRelease;
    }

    synchronized void setRunsOlderRelease(boolean older) {
        runsOlderRelease = older;
        // After an upgrade of the member, a later refusal is logged again.
        isRefusalLogged &= older;
    }

    /** Whether the member is still warming up, as its message stream has last said. */
    boolean isCold() {
        return isCold;
    }

    void setCold(boolean cold) {
        isCold = cold;
    }

    /** The origin that the member's message stream has last named; null if it has named none. */
    @Nullable Origin origin() {
        return origin;
    }

    void setOrigin(@Nullable Origin named) {
        origin = named;
    }

    /** Records that the member is kept out because it runs an older release. */
    synchronized void recordRefusal() {
        deactivate("read a stream", "the member is refused");
        if (!isRefusalLogged) {
            isRefusalLogged = true;
            log.warn(
                    "refusing a member that runs etcd or Plinth up to 0.4.0, because tenants of"
                            + " keyspaces could reach the main store there",
                    "remedy",
                    "upgrade or remove it, or run plinth ctl keyspace update main --older-members"
                            + " allow");
        }
    }

    /** Forgets the member, because it is no longer a peer. */
    synchronized void forget() {
        isActive = false;
        metrics.peerStopped();
    }

    /** Since when the member has been reachable, as monotonic time; empty if it is not. */
    synchronized OptionalLong activeSinceNanos() {
        return isActive ? OptionalLong.of(activeSinceNanos) : OptionalLong.empty();
    }
}
