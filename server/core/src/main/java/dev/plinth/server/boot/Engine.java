package dev.plinth.server.boot;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.raft.Peer;
import dev.plinth.server.apply.AlarmStore;
import dev.plinth.server.cluster.MemberVersion;
import dev.plinth.server.cluster.Membership;
import dev.plinth.server.member.ClusterMember;
import dev.plinth.server.storage.BackendOpener;
import dev.plinth.server.storage.BackendSlot;
import dev.plinth.server.storage.FoundLog;
import java.util.List;

/**
 * The opened files of a member, and their content.
 *
 * @param backend the database; a leader's snapshot may replace it
 * @param opener opens the database that replaces it
 * @param found the log, and what was read from it at start
 * @param peers initial members of a new cluster; empty if the member was restarted or joins a
 *     cluster
 * @param existing all members of the cluster that it joins, including itself; otherwise empty
 */
record Engine(
        BackendSlot backend,
        BackendOpener opener,
        KeyValueStore store,
        Lessor lessor,
        AlarmStore alarms,
        Membership membership,
        MemberVersion version,
        FoundLog found,
        List<Peer> peers,
        List<ClusterMember> existing) {
    /** Returns this engine without the log's entries. They are only needed to create raft. */
    Engine withoutEntries() {
        return new Engine(
                backend,
                opener,
                store,
                lessor,
                alarms,
                membership,
                version,
                found.withoutEntries(),
                peers,
                existing);
    }
}
