package dev.plinth.server.replication.consensus;

import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.EntryProposal;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.replication.member.RequestIds;
import dev.plinth.server.replication.proposals.ProposalQueue;
import dev.plinth.server.state.result.RefusedException;

/**
 * Sends calls away while this member is {@linkplain DiskMonitor blocked}, so that clients try
 * another one. The writes among them were never proposed, so they may be repeated. Only {@linkplain
 * Proposal#isCleanup cleanups} are still proposed.
 *
 * <p>A call is only sent away if the others have committed an entry within the last election
 * timeout. Otherwise no member could serve it, and it waits here if there is room. An idle cluster
 * commits nothing either, so this class finds out with a probe. A member that is {@linkplain
 * DiskMonitor#isLeftBehind left behind} cannot find out, and sends calls away.
 *
 * <p>Calls wait for the next tick, or for a few if ticks are short. So a Go client with only this
 * endpoint waits at least as long as the request timeout would let it. Only for the raft loop.
 */
final class BlockedCalls {
    /** etcd's Go client makes 100 attempts. The first one may arrive just before a tick. */
    private static final int WAITING_ATTEMPTS = 99;

    private final RawNode node;
    private final DiskMonitor disk;
    private final ProposalQueue proposals;
    private final AppliedIndex applied;
    private final RequestIds ids;
    private final int electionTicks;
    private final long ticksPerAttempt;
    private volatile Runnable whileStuck = () -> {};
    private long ticks;
    private long lastCommit;
    private int ticksSinceCommit;
    private int ticksSinceProbe;
    private int ticksSinceBlocked;
    private volatile boolean wasBlockedLately;

    BlockedCalls(
            RawNode node,
            DiskMonitor disk,
            ProposalQueue proposals,
            AppliedIndex applied,
            RequestIds ids,
            int electionTicks,
            long requestTimeoutTicks) {
        this.node = node;
        this.disk = disk;
        this.proposals = proposals;
        this.applied = applied;
        this.ids = ids;
        this.electionTicks = electionTicks;
        this.ticksPerAttempt = ticksPerAttempt(requestTimeoutTicks);
        this.ticksSinceBlocked = electionTicks;
    }

    static long ticksPerAttempt(long requestTimeoutTicks) {
        return Math.max(1, Math.ceilDiv(requestTimeoutTicks, WAITING_ATTEMPTS));
    }

    /** Any thread. */
    void whileStuck(Runnable action) {
        whileStuck = action;
    }

    /** Whether the member was blocked within the last election timeout. Any thread. */
    boolean wasBlockedLately() {
        return wasBlockedLately;
    }

    /** Call this after the tick of the {@link DiskMonitor}. */
    void tick() {
        ticks++;
        boolean hasCommitted = disk.knownCommit() > lastCommit;
        lastCommit = disk.knownCommit();
        ticksSinceCommit = hasCommitted ? 0 : Math.min(electionTicks, ticksSinceCommit + 1);
        ticksSinceProbe = Math.min(electionTicks, ticksSinceProbe + 1);
        ticksSinceBlocked = disk.isBlocked() ? 0 : Math.min(electionTicks, ticksSinceBlocked + 1);
        wasBlockedLately = ticksSinceBlocked < electionTicks;
        // A leader that hands over may still fail to, and then serves the calls itself.
        if (!disk.isBlocked() || node.isTransferringLeadership()) {
            return;
        }
        if (disk.status().isStuck()) {
            whileStuck.run();
        }
        // If the same writes stayed in a full queue, the others would use up their attempts at
        // once.
        if (ticksSinceCommit < electionTicks || disk.isLeftBehind() || proposals.isFull()) {
            if (ticks % ticksPerAttempt == 0) {
                RefusedException reason = RefusedException.of(EtcdError.SENT_AWAY);
                proposals.failAll(reason);
                applied.failAll(reason);
            }
        } else if (ticksSinceProbe == electionTicks
                && (proposals.size() > 0 || applied.hasWaiters())
                && node.takesProposals()) {
            ticksSinceProbe = 0;
            proposeProbe();
        }
    }

    private void proposeProbe() {
        try {
            node.propose(EntryProposal.probeEntry(ids.next()));
        } catch (RaftException _) {
            // The next probe follows after an election timeout.
        }
    }
}
