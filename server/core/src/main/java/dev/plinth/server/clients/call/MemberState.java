package dev.plinth.server.clients.call;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.clients.budget.StoreMemory;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.auth.AuthStore;
import java.util.function.Supplier;

/**
 * One store on this member, as the client services see it: its raft member, its data and its
 * limits.
 *
 * @param member proposes writes, and waits for what others have written
 * @param backend returns the current backend, which a leader's snapshot may replace
 * @param auth users, roles and tokens
 * @param quota limit for the size of the database
 * @param memory limits for the key index and the leases
 * @param policy further limits for the store's clients
 * @param servesAsLearner whether the member is a read replica, which serves all calls although it
 *     has no vote
 * @param otherStores tells the main store about the keyspaces on the same member
 */
public record MemberState(
        LocalMember member,
        KeyValueStore store,
        Supplier<Backend> backend,
        AlarmStore alarms,
        AuthStore auth,
        BackendQuota quota,
        StoreMemory memory,
        ClientPolicy policy,
        boolean servesAsLearner,
        OtherStores otherStores) {
    public Lessor lessor() {
        return store.lessor();
    }
}
