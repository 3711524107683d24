package dev.plinth.server.replication.consensus;

import dev.plinth.mvcc.backend.StorageVersion;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.Status;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.leadership.LeaderWaits;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.replication.member.RequestIds;
import dev.plinth.server.replication.proposals.WaitRegistry;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberVersion;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.cluster.Quorum;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@link LocalMember} on top of the raft loop and the apply loop: proposals, read
 * barriers and status. Any thread may call it.
 *
 * <p>A linearizable read can skip the read index round if all of this is true:
 *
 * <ul>
 *   <li>This member is the leader and the only member. There must not even be a learner, which
 *       could hear of its own promotion first and then acknowledge writes.
 *   <li>It has applied an entry of its term, and so every write that it has acknowledged itself.
 *   <li>It has applied all entries that were committed when the last other member was removed,
 *       because that member may have acknowledged them.
 * </ul>
 */
public final class ConsensusMember implements LocalMember {
    /** With more committed entries than this that are not applied yet, we reject proposals. */
    private static final int APPLY_GAP_MAX = 5000;

    /**
     * Proposals with priority are only rejected if more committed entries than this are not applied
     * yet.
     */
    private static final int PRIORITY_GAP_MAX = 10_000;

    /**
     * What the member says about itself.
     *
     * @param membership the cluster's members, including this one
     * @param storageVersion schema version of the database, null if unknown
     */
    record Identity(
            Membership membership,
            MemberVersion version,
            Supplier<@Nullable StorageVersion> storageVersion) {}

    /**
     * How long requests wait.
     *
     * @param requestNanos after how long a request fails with a timeout
     */
    record Timeouts(Clock clock, long requestNanos, long electionNanos) {
        /** When a request that starts now fails. */
        long newDeadlineNanos() {
            return clock.monotonicNanos() + requestNanos;
        }
    }

    /**
     * The requests that wait.
     *
     * @param applied reads that wait for an entry to be applied
     * @param changes membership changes that wait for their entry to be applied
     * @param ids numbers the proposals
     */
    record PendingRequests(
            AppliedIndex applied, WaitRegistry proposals, MemberChanges changes, RequestIds ids) {}

    private final Identity identity;
    private final Membership membership;

    /** This member's ID, boxed once, because each client call looks it up in the map of members. */
    private final Long boxedId;

    private final Timeouts timeouts;
    private final AppliedIndex applied;
    private final WaitRegistry proposalWaiters;
    private final MemberChanges changes;
    private final RequestIds ids;
    private final ApplyLoop applyLoop;
    private final RaftLoop raft;
    private final RemovalShutdown removalShutdown;
    private final LeaderWaits leaderWaits = new LeaderWaits();
    private volatile PeerTransport peers = PeerTransport.NONE;
    private volatile BooleanSupplier isProvisional = () -> false;
    private volatile boolean hasStoppedDeferring;
    private volatile boolean isStopped;

    /** The index that was given to {@link #setLastAcknowledgedIndex}; -1 if there is none. */
    private volatile long lastAcknowledgedIndex = -1;

    ConsensusMember(
            Identity identity,
            Timeouts timeouts,
            PendingRequests requests,
            ApplyLoop applyLoop,
            RaftLoop raft,
            RemovalShutdown removalShutdown) {
        this.identity = identity;
        this.membership = identity.membership();
        this.boxedId = membership.localId();
        this.timeouts = timeouts;
        this.applied = requests.applied();
        this.proposalWaiters = requests.proposals();
        this.changes = requests.changes();
        this.ids = requests.ids();
        this.applyLoop = applyLoop;
        this.raft = raft;
        this.removalShutdown = removalShutdown;
        raft.onStatus(status -> leaderWaits.completeWaitsFor(status.leaderId()));
    }

    void connect(PeerTransport transport) {
        peers = transport;
    }

    @Override
    public long memberId() {
        return membership.localId();
    }

    @Override
    public long clusterId() {
        return membership.clusterId();
    }

    @Override
    public long raftTerm() {
        return raft.status().term();
    }

    @Override
    public long leaderId() {
        return raft.status().leaderId();
    }

    @Override
    public boolean expectsLeader() {
        // Watchers that require a leader must move to a member that still applies its entries.
        return raft.status().expectsLeader(timeouts.clock())
                && !(applyLoop.isStalled() && hasOtherMembers());
    }

    @Override
    public long lastLeaderLossNanos() {
        return raft.status().lastLeaderLossNanos();
    }

    @Override
    public boolean isLearner() {
        ClusterMember self = membership.view().members().get(boxedId);
        return self != null && self.isLearner();
    }

    @Override
    public boolean isCold() {
        return peers.isCold(memberId());
    }

    /**
     * Whether clients should use another member, because this one is still warming up (it is
     * <i>cold</i>) and a warm voter is connected. If a leader is known but no warm voter is
     * connected, this member stops deferring for good.
     */
    @Override
    public boolean defersToWarmVoter() {
        if (hasStoppedDeferring || !isCold()) {
            return false;
        }
        boolean defers = members().stream().anyMatch(this::isWarmVoter);
        if (!defers && leaderId() != 0) {
            hasStoppedDeferring = true;
        }
        return defers;
    }

    private boolean isWarmVoter(ClusterMember other) {
        return !other.isLearner()
                && !peers.isCold(other.id())
                && peers.connectedSinceNanos(other.id()).isPresent();
    }

    private boolean hasOtherMembers() {
        return membership.view().members().size() > 1;
    }

    @Override
    public @Nullable String damage() {
        DatabaseException.Corrupted damage = applyLoop.damage();
        return damage == null ? null : damage.getMessage();
    }

    /**
     * Declares that this member, the only one in its cluster, has acknowledged no entry after this
     * index. If a damaged page stalls its apply loop at that index, its reads are still
     * linearizable.
     */
    public void setLastAcknowledgedIndex(long index) {
        lastAcknowledgedIndex = index;
    }

    /**
     * Whether a damaged page has stalled the apply loop, but this member still has every write that
     * the cluster has acknowledged.
     */
    public boolean isStalledButHasAllAckedWrites() {
        return applyLoop.isStalled()
                && (isSoleLeader()
                        || (!hasOtherMembers() && applied.get() == lastAcknowledgedIndex));
    }

    private RefusedException damagedError() {
        return RefusedException.of(
                EtcdError.DAMAGED_MEMBER,
                "this member takes no writes, because they need a damaged page: "
                        + damage()
                        + "; serializable reads still work; see \"Damaged files\" in docs/operate/troubleshooting.md");
    }

    @Override
    public long committedIndex() {
        return raft.committedIndex();
    }

    /** The last committed entry that is on this member's disk. */
    public long storedIndex() {
        return raft.storedCommitIndex();
    }

    @Override
    public DiskStatus disk() {
        return raft.diskStatus();
    }

    @Override
    public int spareVoters(boolean hasStalledDisk) {
        List<Long> voters = membership.view().confState().voters();
        long working =
                voters.stream()
                        .filter(id ->
                                id == memberId()
                                        ? !hasStalledDisk
                                        : peers.connectedSinceNanos(id).isPresent())
                        .count();
        return (int) working - Quorum.size(voters.size());
    }

    @Override
    public void whileStuck(Runnable action) {
        raft.whileStuck(action);
    }

    @Override
    public long visibleIndex() {
        return Math.max(raft.committedIndex(), raft.visibleIndex());
    }

    @Override
    public long revocationIndex(long lease) {
        return raft.revocationIndex(lease);
    }

    @Override
    public long appliedIndex() {
        return applied.get();
    }

    @Override
    public String serverVersion() {
        return identity.version().current().release();
    }

    /** Sets the source of {@link #isProvisional}. Call this before the member runs. */
    public void setProvisionalWhile(BooleanSupplier condition) {
        isProvisional = condition;
    }

    @Override
    public boolean isProvisional() {
        return isProvisional.getAsBoolean();
    }

    @Override
    public String versionForLeader() {
        return isProvisional()
                ? identity.version().neutralIn(membership.view()).release()
                : serverVersion();
    }

    @Override
    public String highestVersion() {
        return identity.version().highest().release();
    }

    @Override
    public @Nullable String clusterVersion() {
        return membership.view().version();
    }

    @Override
    public @Nullable String storageVersion() {
        StorageVersion version = identity.storageVersion().get();
        return version == null ? null : version.toString();
    }

    @Override
    public @Nullable String downgradeTarget() {
        return membership.view().downgradeTarget();
    }

    @Override
    public List<ClusterMember> members() {
        return membership.view().list();
    }

    /** The limit for the additions of learners that this member proposes. */
    public long learnersMax() {
        return membership.learnersMax();
    }

    @Override
    public long nextRequestId() {
        return ids.next();
    }

    /**
     * Whether requests have to go to another member. A member that was removed keeps running for a
     * while, because the others may need its vote, but no longer serves clients.
     */
    private boolean refusesRequests() {
        return isStopped || removalShutdown.hasAppliedRemoval();
    }

    @Override
    public void propose(Proposal proposal) {
        if (refusesRequests()) {
            proposal.failed(RefusedException.of(EtcdError.STOPPED));
            return;
        }
        // A probe is an entry without effect that tests which members can store entries. It is
        // exempt from this check and the next.
        if (applyLoop.damage() != null && !proposal.isProbe()) {
            proposal.failed(damagedError());
            return;
        }
        int gapMax = proposal.isPriority() ? PRIORITY_GAP_MAX : APPLY_GAP_MAX;
        long indexMax = applied.get() + gapMax;
        // Entries that wait for the disk have a limit of their own.
        if (raft.committedIndex() > indexMax
                && raft.storedCommitIndex() > indexMax
                && !proposal.isProbe()) {
            proposal.failed(RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
            return;
        }
        long now = timeouts.clock().monotonicNanos();
        proposalWaiters.register(proposal, now, now + timeouts.requestNanos());
        if (!raft.offer(proposal)) {
            // The writes that were sent away come back and fill the queue. Clients repeat none that
            // is refused as one of too many.
            EtcdError error =
                    raft.isSendingAway() ? EtcdError.SENT_AWAY : EtcdError.TOO_MANY_REQUESTS;
            proposalWaiters.fail(proposal.requestId(), RefusedException.of(error));
        } else if (isStopped) {
            // stop() may have failed all waiters just before this one was registered.
            proposalWaiters.fail(proposal.requestId(), RefusedException.of(EtcdError.STOPPED));
        }
    }

    /**
     * Proposes a membership change. This method chooses its id.
     *
     * @param change the change; its id is ignored
     * @param waiter receives the result, exactly once
     */
    public void changeMembers(ConfChange change, MemberChanges.Waiter waiter) {
        if (refusesRequests()) {
            waiter.failed(RefusedException.of(EtcdError.STOPPED));
            return;
        }
        if (applyLoop.damage() != null) {
            waiter.failed(damagedError());
            return;
        }
        long id = ids.next();
        changes.propose(
                new ConfChange(id, change.type(), change.nodeId(), change.context()),
                waiter,
                timeouts.newDeadlineNanos());
        if (isStopped) {
            // stop() may have failed all waiters just before this one was registered.
            changes.failAll(RefusedException.of(EtcdError.STOPPED));
        }
    }

    /** Passes raft's view of the members' progress to {@code consumer}, on the raft loop. */
    public void inspect(Consumer<Status> consumer) {
        raft.inspect(consumer);
    }

    /** The members' progress as of the last tick; empty if this member was not the leader. */
    public SortedMap<Long, ProgressStatus> progress() {
        return raft.progress();
    }

    /** Transfers the leadership. Completes when the target is the leader. There is no timeout. */
    public CompletionStage<Void> transferLeadership(long target) {
        CompletableFuture<Void> done = leaderWaits.register(target);
        if (isStopped) {
            done.completeExceptionally(RefusedException.of(EtcdError.STOPPED));
            return done;
        }
        if (raft.status().leaderId() == target) {
            done.complete(null);
            return done;
        }
        raft.transferLeader(target);
        return done;
    }

    @Override
    public void readBarrier(BarrierCallback barrier) {
        if (refusesRequests()) {
            barrier.failed(RefusedException.of(EtcdError.STOPPED));
        } else if (isSoleLeader() || isStalledButHasAllAckedWrites()) {
            barrier.passed();
        } else if (applyLoop.isStalled()) {
            barrier.failed(damagedError());
        } else {
            raft.read(barrier, timeouts.newDeadlineNanos());
        }
    }

    /** Whether a read can skip the read index round. The class comment explains the conditions. */
    private boolean isSoleLeader() {
        RaftStatus status = raft.status();
        long term = status.soleLeaderTerm();
        return term != 0
                && applyLoop.appliedTerm() == term
                && applied.get() >= status.soleSinceIndex();
    }

    @Override
    public void awaitApplied(long index, long timeoutNanos, BarrierCallback barrier) {
        applied.whenReached(
                index,
                timeouts.clock().monotonicNanos() + timeoutNanos,
                EtcdError.TIMEOUT_WAITING_APPLIED,
                barrier);
        if (applied.hasWaiters()) {
            // An idle raft group may have stopped its ticks, which the deadline needs.
            raft.waiterAdded();
        }
        if (isStopped) {
            // After stop(), no one looks at the deadline any more.
            applied.failAll(RefusedException.of(EtcdError.STOPPED));
        }
    }

    @Override
    public void ensureLeadership(BarrierCallback barrier) {
        RaftStatus status = raft.status();
        if (isSoleLeader()) {
            barrier.passed();
            return;
        }
        if (!status.isLeader() || refusesRequests()) {
            barrier.failed(
                    RefusedException.of(
                            status.isLeader() ? EtcdError.STOPPED : EtcdError.NOT_LEADER));
            return;
        }
        long term = status.term();
        // A confirmation by the majority is trusted for half an election timeout, which saves most
        // rounds. That is safe, because this check is for renewing and expiring leases, and every
        // new leader extends the leases by at least a whole election timeout. The other half allows
        // for clocks of different speeds.
        long trustNanos = timeouts.electionNanos() / 2;
        raft.confirmLeader(
                term,
                timeouts.clock().monotonicNanos() - trustNanos,
                new BarrierCallback() {
                    @Override
                    public void passed() {
                        RaftStatus now = raft.status();
                        if (now.isLeader() && now.term() == term) {
                            barrier.passed();
                        } else {
                            barrier.failed(RefusedException.of(EtcdError.NOT_LEADER));
                        }
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        barrier.failed(reason);
                    }
                },
                timeouts.newDeadlineNanos());
    }

    /** Fails requests that have waited too long. Any thread. */
    void expire(long nowNanos) {
        if (applyLoop.isStalled()) {
            RefusedException reason = damagedError();
            proposalWaiters.failAll(reason);
            applied.failAll(reason);
            changes.failAll(reason);
        }
        proposalWaiters.expire(nowNanos, startNanos -> timeoutReason(startNanos));
        applied.expire(nowNanos);
        changes.expire(nowNanos);
    }

    /**
     * Chooses the timeout error. If the leader was lost around the time when the request started,
     * the error says so.
     */
    private RefusedException timeoutReason(long startNanos) {
        RaftStatus status = raft.status();
        long lostNanos = status.lastLeaderLossNanos();
        boolean hasLostLeader = lostNanos != Long.MIN_VALUE;
        if (hasLostLeader) {
            long sinceStart = lostNanos - startNanos;
            if (-2 * timeouts.electionNanos() <= sinceStart
                    && sinceStart <= timeouts.requestNanos()) {
                return RefusedException.of(EtcdError.TIMEOUT_LEADER_FAILURE);
            }
        }
        return RefusedException.of(EtcdError.TIMEOUT);
    }

    /** Rejects all further requests and fails the waiting ones. */
    void stop() {
        isStopped = true;
        RefusedException stopped = RefusedException.of(EtcdError.STOPPED);
        proposalWaiters.failAll(stopped);
        applied.failAll(stopped);
        changes.failAll(stopped);
        leaderWaits.failAll(stopped);
    }
}
