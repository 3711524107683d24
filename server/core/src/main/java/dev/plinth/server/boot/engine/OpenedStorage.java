package dev.plinth.server.boot.engine;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.raft.Peer;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberVersion;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.storage.BackendOpener;
import dev.plinth.server.state.storage.BackendSlot;
import dev.plinth.server.state.storage.OpenedLog;
import java.util.List;

/**
 * The storage of a member, as {@link StorageOpener} has opened it: the database, the log, and the
 * state that was read from them.
 *
 * @param backend the database; a leader's snapshot may replace it
 * @param backendOpener opens the database of such a snapshot
 * @param version the etcd version that the member runs as
 * @param openedLog the log, and what was read from it at start
 * @param initialPeers initial members of a new cluster; empty if the member was restarted or joins
 *     a cluster
 * @param existingMembers all members of the cluster that it joins, including itself; otherwise
 *     empty
 */
public record OpenedStorage(
        BackendSlot backend,
        BackendOpener backendOpener,
        KeyValueStore store,
        Lessor lessor,
        AlarmStore alarms,
        Membership membership,
        MemberVersion version,
        OpenedLog openedLog,
        List<Peer> initialPeers,
        List<ClusterMember> existingMembers) {
    /** Returns a copy without the log's entries. They are only needed to create raft. */
    public OpenedStorage withoutEntries() {
        return new OpenedStorage(
                backend,
                backendOpener,
                store,
                lessor,
                alarms,
                membership,
                version,
                openedLog.withoutEntries(),
                initialPeers,
                existingMembers);
    }
}
