package dev.plinth.server.replication.consensus;

import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.ReplicationState;
import dev.plinth.raft.SnapshotStatus;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.SortedMap;

/**
 * Tells raft that a snapshot was delivered, but only after the member has installed it.
 *
 * <p>Until then, the member acknowledges nothing. If raft knew of the delivery earlier, it would
 * continue sending. Under constant writes, it would then find that the entries after the snapshot
 * are gone, and send another snapshot. The member would keep installing outdated snapshots, and
 * never get to apply an entry.
 *
 * <p>A member that stops during the installation never acknowledges the snapshot. So we also tell
 * raft when the member reconnects, or after a timeout. Only for the raft loop.
 */
final class SnapshotDeliveries {
    static final long INSTALL_NANOS_MAX = 10_000_000_000L;

    /** When each member received the snapshot that it is now installing. */
    private final Map<Long, Long> deliveryNanosByMember = new HashMap<>();

    /** Records that a member has received a snapshot. */
    void delivered(long memberId, long nowNanos) {
        deliveryNanosByMember.put(memberId, nowNanos);
    }

    void failed(RawNode node, long memberId) {
        deliveryNanosByMember.remove(memberId);
        node.reportSnapshot(memberId, SnapshotStatus.FAILURE);
    }

    /**
     * Stops waiting for a member that has reconnected, and tells raft. The member may have
     * restarted, and would then never acknowledge the snapshot.
     */
    void reconnected(RawNode node, long memberId) {
        if (deliveryNanosByMember.remove(memberId) != null) {
            node.reportSnapshot(memberId, SnapshotStatus.FINISH);
        }
    }

    /**
     * Tells raft about the members that have installed their snapshot, or have taken too long.
     *
     * @param progress the progress of all members; empty if this member is not the leader
     */
    void tick(RawNode node, SortedMap<Long, ProgressStatus> progress, long nowNanos) {
        for (Iterator<Map.Entry<Long, Long>> deliveries =
                        deliveryNanosByMember.entrySet().iterator();
                deliveries.hasNext(); ) {
            Map.Entry<Long, Long> delivery = deliveries.next();
            ProgressStatus member = progress.get(delivery.getKey());
            // raft leaves the state SNAPSHOT by itself if the entries after the snapshot still
            // exist.
            if (member == null || member.state() != ReplicationState.SNAPSHOT) {
                deliveries.remove();
            } else if (member.match() >= member.pendingSnapshot()
                    || nowNanos - delivery.getValue() >= INSTALL_NANOS_MAX) {
                deliveries.remove();
                node.reportSnapshot(delivery.getKey(), SnapshotStatus.FINISH);
            }
        }
    }
}
