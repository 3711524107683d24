package dev.plinth.server.replication.consensus;

import dev.plinth.server.agent.AgentWaker;
import dev.plinth.server.replication.proposals.ProposalPacer;

/**
 * Decides which thread runs the next turn of the raft loop, the log writer or the apply loop. Each
 * method stands for one way in which these agents get work, and is called after that work has been
 * queued. Work of any other kind wakes the agent's own thread.
 *
 * <p>A turn is one call of an agent's {@code doWork()}. {@code AgentWaker.wake} leaves it to the
 * agent's own thread, while the waker's {@code run...} methods may run it on the calling thread or
 * a socket thread.
 */
enum TurnPolicy {
    /**
     * For the only voter. No other member waits for its raft loop, so that loop writes the log and
     * applies entries itself, which saves switching threads. Such turns block, so only the loop's
     * own thread runs them. Proposals collect in the meantime and need no pacing.
     */
    ALONE(/* delaysForBatching= */ false) {
        @Override
        void requestArrived(AgentWaker raft) {
            raft.wake();
        }

        @Override
        void appended(AgentWaker logWriter) {
            logWriter.runBlocking();
        }

        @Override
        void stored(AgentWaker raft) {
            raft.wake();
        }

        @Override
        void committed(AgentWaker applyLoop, int entries) {
            if (entries <= BLOCKING_ENTRIES_MAX) {
                applyLoop.runBlocking();
            } else {
                applyLoop.wake();
            }
        }

        @Override
        void applied(AgentWaker raft) {
            raft.wake();
        }
    },

    /** The raft loop never waits for a disk, so the thread that brings it work runs its turn. */
    CLUSTER(/* delaysForBatching= */ true) {
        @Override
        void requestArrived(AgentWaker raft) {
            raft.runSoon();
        }

        @Override
        void appended(AgentWaker logWriter) {
            logWriter.wake();
        }

        @Override
        void stored(AgentWaker raft) {
            raft.runOnPeerLoop();
        }

        @Override
        void committed(AgentWaker applyLoop, int entries) {
            if (entries <= InlineApplyLimits.ENTRIES_MAX) {
                applyLoop.runSoon();
            } else {
                applyLoop.wake();
            }
        }

        @Override
        void applied(AgentWaker raft) {
            raft.runNow();
        }
    };

    /**
     * The most entries that the raft loop of an only voter applies itself. Larger batches go to the
     * apply loop's own thread, so that the raft loop can write the next batch to the log at the
     * same time.
     */
    private static final int BLOCKING_ENTRIES_MAX = 64;

    /**
     * Whether to delay work for larger batches, as {@link ProposalPacer} and {@link
     * DeferrableAppends} do.
     */
    final boolean delaysForBatching;

    TurnPolicy(boolean delaysForBatching) {
        this.delaysForBatching = delaysForBatching;
    }

    /** A proposal, a read, or messages from a peer wait for the raft loop. */
    abstract void requestArrived(AgentWaker raft);

    /** The raft loop has given the log writer something to store. */
    abstract void appended(AgentWaker logWriter);

    /** The log writer has reported a durable batch to the raft loop. */
    abstract void stored(AgentWaker raft);

    /** The raft loop has given the apply loop this number of committed entries. */
    abstract void committed(AgentWaker applyLoop, int entries);

    /** The apply loop has reported applied entries to the raft loop. */
    abstract void applied(AgentWaker raft);
}
