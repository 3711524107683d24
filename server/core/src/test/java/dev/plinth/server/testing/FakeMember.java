package dev.plinth.server.testing;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.replication.member.RequestIds;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A member without a log: barriers pass at once, proposals are collected for the test to complete.
 */
public final class FakeMember implements LocalMember {
    private final RequestIds ids = new RequestIds(1, 1);

    public final List<Proposal> proposals = new ArrayList<>();
    public volatile long leader = 1;
    public volatile long appliedIndex = 4;
    public volatile boolean isElecting;
    public volatile boolean learner;
    public volatile boolean cold;
    public volatile boolean hasWarmVoter;
    public volatile String serverVersion = "3.7.1";

    /** Whether entries are still to be applied. Those who wait for them are in {@link #late}. */
    public volatile boolean isBehind;

    /** For how long the latest caller is prepared to wait for entries. */
    public volatile long applyTimeoutNanos;

    /** Whether reads wait in {@link #late} too. */
    public volatile boolean confirmsReadsLate;

    /** Whether reads fail at once, as if no quorum had confirmed them in time. */
    public volatile boolean failsReads;

    public final List<BarrierCallback> late = new ArrayList<>();

    /** Applies the entries that this member lacks, before a read barrier passes. */
    public volatile Runnable catchUp = () -> {};

    /** How many entries a follower may have committed before this member. */
    public volatile long followersAhead;

    /** The entry that is about to revoke any lease; 0 if there is none. */
    public volatile long revocation;

    public volatile @Nullable String clusterVersion = "3.7.0";
    public volatile List<ClusterMember> members = List.of(member(1, false));

    public volatile DiskStatus disk = DiskStatus.working(/* unstoredBytesMax= */ 0);
    public volatile Runnable whileStuck = () -> {};

    /** A member that nobody can reach. */
    public static ClusterMember member(long id, boolean isLearner) {
        return new ClusterMember(
                id, "m", List.of("http://h:2380"), List.of("http://h:2379"), isLearner);
    }

    @Override
    public DiskStatus disk() {
        return disk;
    }

    @Override
    public void whileStuck(Runnable action) {
        whileStuck = action;
    }

    @Override
    public long memberId() {
        return 1;
    }

    @Override
    public long clusterId() {
        return 2;
    }

    @Override
    public long raftTerm() {
        return 3;
    }

    @Override
    public boolean expectsLeader() {
        return leader != 0 || isElecting;
    }

    @Override
    public long leaderId() {
        return leader;
    }

    @Override
    public boolean isLearner() {
        return learner;
    }

    @Override
    public boolean isCold() {
        return cold;
    }

    @Override
    public boolean defersToWarmVoter() {
        return cold && hasWarmVoter;
    }

    @Override
    public long committedIndex() {
        return 4;
    }

    @Override
    public long visibleIndex() {
        return committedIndex() + followersAhead;
    }

    @Override
    public long revocationIndex(long lease) {
        return revocation;
    }

    @Override
    public long appliedIndex() {
        return appliedIndex;
    }

    @Override
    public String serverVersion() {
        return serverVersion;
    }

    @Override
    public @Nullable String clusterVersion() {
        return clusterVersion;
    }

    @Override
    public @Nullable String storageVersion() {
        return "3.7.0";
    }

    @Override
    public @Nullable String downgradeTarget() {
        return null;
    }

    @Override
    public List<ClusterMember> members() {
        return members;
    }

    @Override
    public long nextRequestId() {
        return ids.next();
    }

    @Override
    public void propose(Proposal proposal) {
        proposals.add(proposal);
    }

    @Override
    public void readBarrier(BarrierCallback barrier) {
        catchUp.run();
        if (failsReads) {
            barrier.failed(RefusedException.of(EtcdError.TIMEOUT));
        } else if (confirmsReadsLate) {
            late.add(barrier);
        } else {
            barrier.passed();
        }
    }

    @Override
    public void awaitApplied(long index, long timeoutNanos, BarrierCallback barrier) {
        applyTimeoutNanos = timeoutNanos;
        if (isBehind) {
            late.add(barrier);
        } else {
            barrier.passed();
        }
    }

    @Override
    public void ensureLeadership(BarrierCallback barrier) {
        barrier.passed();
    }
}
