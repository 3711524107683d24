package dev.plinth.server.sim;

import dev.plinth.mvcc.lease.LeaseTimeToLive;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.raft.Entry;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.replication.consensus.ConsensusMember;

/**
 * Records what one process of a member applies, and checks its leadership and leases while it runs.
 */
public final class MemberObserver {
    private final int index;
    private final OpenedMember member;
    private final Lessor lessor;
    private final LogRecord record;
    private final CommittedLog committed;
    private final Timeline time;
    private final SimulatedClock clock;
    private final SimulationOptions options;
    private long seenApplied;
    private long seenStored;
    private long leaderExpectedUntil;

    public MemberObserver(
            int index,
            OpenedMember member,
            Lessor lessor,
            LogRecord record,
            CommittedLog committed,
            Timeline time,
            SimulatedClock clock,
            SimulationOptions options) {
        this.index = index;
        this.member = member;
        this.lessor = lessor;
        this.record = record;
        this.committed = committed;
        this.time = time;
        this.clock = clock;
        this.options = options;
        this.seenApplied = member.backend().get().consistentIndex();
        this.seenStored = member.consensus().member().storedIndex();
    }

    /** The last applied entry that is recorded. */
    long seenApplied() {
        return seenApplied;
    }

    boolean isLeader() {
        return member.consensus().member().leaderId() == member.consensus().member().memberId();
    }

    /** Call this after each piece of the member's work. */
    public void look() {
        checkLeaderIsExpected(member.consensus().member());
        if (isLeader()) {
            committed.led(member.consensus().member().raftTerm(), time.now());
        }
        long applied = member.consensus().member().appliedIndex();
        committed.quorums().applied(applied, member.membership().view());
        checkStoredIndex();
        // A stalled member may have applied a part of the next entry.
        if (applied == member.backend().get().consistentIndex()
                && member.consensus().member().damage() == null) {
            committed.quorums().requireAgreement(index, applied, member.membership().view());
        }
        if (seenApplied < applied) {
            recordApplied(applied);
            committed.reached(index, applied, member.store().currentRevision());
        }
    }

    /** Automatic actions take this index as proof that the member's disk works. */
    private void checkStoredIndex() {
        long stored = member.consensus().member().storedIndex();
        if (stored > seenStored && !record.isDurableUpTo(stored)) {
            throw new Violation(
                    "stored", "member %d reports entry %d as stored".formatted(index, stored));
        }
        seenStored = Math.max(seenStored, stored);
    }

    /** An etcd refuses no call for lack of a leader within an election timeout of having one. */
    private void checkLeaderIsExpected(ConsensusMember raft) {
        // A member that a damaged page has stalled sends its clients away on purpose.
        boolean isStalled = raft.damage() != null;
        if (raft.leaderId() != 0) {
            leaderExpectedUntil =
                    time.now() + (long) (options.electionNanos() / (1 + options.drift()));
        } else if (time.now() < leaderExpectedUntil && !raft.expectsLeader() && !isStalled) {
            throw new Violation(
                    "leader", "member " + index + " refuses calls during an ordinary election");
        }
    }

    public void recordApplied(long applied) {
        while (seenApplied < applied) {
            Entry entry = record.entry(++seenApplied);
            if (entry == null || seenApplied > member.consensus().member().storedIndex()) {
                // A member that is ahead of its log applies only entries of the current term. Its
                // log may still have an earlier leader's entry in that place.
                Entry current =
                        committed.loggedAt(seenApplied, member.backend().get().consistentTerm());
                entry = current == null ? entry : current;
            }
            if (entry != null) {
                committed.applied(index, entry);
            }
        }
    }

    /**
     * Throws if this is the newest leader and would end the lease before an acknowledged time. The
     * log alone seldom shows that, because each further election prolongs the lease.
     */
    void requireLeaseUntil(long lease, long acknowledgedNanos) {
        if (!isLeader()
                || !lessor.isPrimary()
                || !committed.isNewestLeader(member.consensus().member().raftTerm())) {
            return;
        }
        long left = (long) ((acknowledgedNanos - time.now()) * (1 - options.drift()));
        // The lessor rounds down to whole seconds, so ask what is left one second earlier.
        long before = clock.monotonicNanos() + left - SimulationOptions.SECOND;
        LeaseTimeToLive found = lessor.timeToLive(lease, false, before);
        if (left > 0 && found != null && found.remainingSeconds() < 1) {
            throw new Violation(
                    "lease",
                    "member %d would end lease %d before the acknowledged time %.6f"
                            .formatted(index, lease, acknowledgedNanos / 1e9));
        }
    }

    /**
     * Renews a lease as an etcd would, which asks no one as long as it takes itself for the leader.
     * That can last for two election timeouts after its successor was elected.
     *
     * @return the lease's TTL; 0 if it was not renewed
     */
    long renewLikeEtcd(long lease) {
        long deposed = committed.deposedNanos(member.consensus().member().raftTerm(), time.now());
        if (!lessor.isPrimary() || !lessor.exists(lease) || deposed > 2 * options.electionNanos()) {
            return 0;
        }
        return lessor.renew(lease, clock.monotonicNanos(), () -> {})
                        instanceof Lessor.Renewal.Renewed(long ttlSeconds)
                ? ttlSeconds
                : 0;
    }

    /** A readable summary of the member's raft state. */
    public String state() {
        ConsensusMember raft = member.consensus().member();
        return "member %d is %x: term %d, leader %x, committed %d, applied %d, durable %d, progress %s"
                .formatted(
                        index,
                        raft.memberId(),
                        raft.raftTerm(),
                        raft.leaderId(),
                        raft.committedIndex(),
                        raft.appliedIndex(),
                        member.backend().get().durableConsistentIndex(),
                        raft.progress());
    }
}
