package dev.plinth.server.replication.consensus;

import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.RaftWaker;
import dev.plinth.server.replication.proposals.ProposalPacer;

/** Which threads do the work of the raft loop and of its workers. */
enum TurnPolicy {
    /**
     * No other member waits for the raft loop, so it writes the log and applies entries itself,
     * which saves switching threads. Such turns block, so they need the loop's own thread.
     * Proposals collect in the meantime and need no pacing.
     */
    ALONE(/* collectsWork= */ false) {
        @Override
        void requestArrived(RaftWaker raft) {
            raft.wake();
        }

        @Override
        boolean runs(Agent worker) {
            return worker.doWork() > 0;
        }
    },

    /** The raft loop never waits for a disk, so the thread that brings it work runs its turn. */
    CLUSTER(/* collectsWork= */ true) {
        @Override
        void requestArrived(RaftWaker raft) {
            raft.runSoon();
        }

        @Override
        boolean runs(Agent worker) {
            return false;
        }
    };

    /**
     * Whether to delay work for larger batches: {@link ProposalPacer}, {@link DeferrableAppends}.
     */
    final boolean collectsWork;

    TurnPolicy(boolean collectsWork) {
        this.collectsWork = collectsWork;
    }

    /** Arranges a turn for a proposal, a read, or messages from a peer. */
    abstract void requestArrived(RaftWaker raft);

    /** May run the worker's turn. If this returns false, its own thread must be woken. */
    abstract boolean runs(Agent worker);
}
