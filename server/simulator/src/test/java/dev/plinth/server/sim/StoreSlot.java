package dev.plinth.server.sim;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.member.LeaseCalls;

/**
 * A place where a store runs from time to time, as its clients and the checks see it: a member, or
 * its replica of a keyspace. The parts of the store only exist while it is up.
 */
public interface StoreSlot {
    int index();

    /** Whether this slot has a member, running or not. */
    boolean isEnrolled();

    boolean isUp();

    /** Changes with each restart. */
    int life();

    /** Whether its database may have a damaged page. */
    boolean isDamageExpected();

    /** Runs work on the store, unless that life has ended. Waits if the process is paused. */
    void call(int forLife, SimulatedNetwork.Work work);

    /** Runs an action once, when the current life ends. */
    void onEnd(Runnable action);

    /** Runs an action after the current turn, when the entries that it applied are recorded. */
    void afterTurn(Runnable action);

    MemberObserver observer();

    OpenedMember opened();

    Lessor lessor();

    /** Calls that renew leases on the leader. */
    LeaseCalls leases();

    default ConsensusMember member() {
        return opened().consensus().member();
    }

    default KeyValueStore store() {
        return opened().store();
    }

    default Backend backend() {
        return opened().backend().get();
    }
}
