package dev.plinth.server.replication.hashes;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.mvcc.HashResult;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.text.GoDuration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Compares the members' keys, which must be the same at the same revision. The checks run when a
 * member starts, and periodically on the leader. If a majority contradicts certain members ({@link
 * HashVote}), the leader raises the alarm CORRUPT for them. If members differ without a majority,
 * it raises the alarm for member 0, which stands for no one. The alarm stops all writes until an
 * operator disarms it.
 *
 * <p>A learner never causes the alarm, because it must not stop the voters. The leader only logs
 * that it differs. The learner runs the periodic checks too, so that it can report itself as
 * unhealthy.
 *
 * <p>etcd raises the alarm for every member that differs from the leader, but the leader itself
 * could be wrong.
 *
 * <p>Blocks, so do not call this on a loop's thread. Different checks may run at the same time, but
 * no check may overlap with itself.
 */
public final class CorruptionChecks {
    private static final long NOBODY = 0;
    private static final long CURRENT_REVISION = 0;
    private static final String REMEDY_FOR_MINORITY =
            "a majority has different keys: remove this member and add it again with an empty data"
                    + " directory";
    private static final String REMEDY_FOR_LEARNER =
            "compare all members with plinth ctl endpoint hashkv --cluster; if the voters are"
                    + " right, remove the learner and add it again with an empty data directory";
    private static final String REMEDY_FOR_OWN_CHANGE =
            "its keys changed without a write, so its disk or memory is faulty: compare all"
                    + " members before removing it";
    private static final String REMEDY_WITHOUT_MAJORITY =
            "members have different keys, and no majority tells who is wrong: remove nobody before"
                    + " you have compared all of them";

    /** The hashes of this member's keys. */
    public interface LocalHashes {
        /** Hashes the keys as of a revision, 0 for the current one. */
        HashResult hash(long revision) throws MvccException;

        /** The hashes from recent compactions, newest revision first. */
        List<HashResult> compactionHashes();

        /** Notes that this member is a learner whose keys differ from the voters'. */
        void markWrong();
    }

    private final LocalMember member;
    private final LocalHashes localHashes;
    private final PeerHashes peers;
    private final InternalProposer proposals;
    private final long timeoutNanos;
    private final Log log;

    /** The revision of the newest compaction at which all members had the same hash. */
    private long lastCheckedRevision;

    /**
     * @param timeoutNanos how long to wait for this member to catch up with the others
     */
    public CorruptionChecks(
            LocalMember member,
            LocalHashes localHashes,
            PeerHashes peers,
            long timeoutNanos,
            Log log) {
        this.member = member;
        this.localHashes = localHashes;
        this.peers = peers;
        this.proposals = new InternalProposer(member);
        this.timeoutNanos = timeoutNanos;
        this.log = log;
    }

    /**
     * Whether the keys of a restarted member match the others', before it serves clients. If some
     * members differ, a majority must have the same keys as this one.
     */
    public boolean isConsistentAtStart() throws InterruptedException, MvccException {
        HashResult own = localHashes.hash(CURRENT_REVISION);
        List<MemberHash> others = peers.fetchAt(own.revision());
        HashVote vote = vote(own, others);
        if (vote.isSplit()) {
            log.error(REMEDY_WITHOUT_MAJORITY, "revision", own.revision());
        }
        warnOfDifferences("found different hash values from remote peer", own, others);
        return vote.agreesWith(member.memberId());
    }

    /** Whether a member would pass the check at its start, given the hashes of one revision. */
    public static boolean agrees(
            long memberId, List<ClusterMember> members, List<MemberHash> hashes) {
        return HashVote.of(members, hashes).agreesWith(memberId);
    }

    /** Compares the current keys. Only for the leader or a learner. */
    public void checkCurrent() throws InterruptedException, MvccException {
        HashResult before = localHashes.hash(CURRENT_REVISION);
        List<MemberHash> others = peers.fetchAt(before.revision());
        if (!awaitUpToDate()) {
            return;
        }
        // Without a write or a compaction in between, the second hash must equal the first.
        HashResult after = localHashes.hash(CURRENT_REVISION);
        boolean hasOwnHashChanged =
                after.hash() != before.hash()
                        && after.revision() == before.revision()
                        && after.compactRevision() == before.compactRevision();
        if (hasOwnHashChanged) {
            log.warn("found hash mismatch", "revision", before.revision());
            raiseAlarm(member.memberId(), REMEDY_FOR_OWN_CHANGE);
            return;
        }
        warnOfDifferences("same compact revision then hashes must match", before, others);
        HashVote vote = vote(before, others);
        if (!raiseAlarms(vote)
                && !raiseAlarmIfAnyAhead(others, before, after)
                && vote.minority().isEmpty()) {
            log.info("finished peer corruption check", "number-of-peers-checked", others.size());
        }
    }

    /**
     * Raises the alarm if another member has a later revision or compaction than {@code after}, and
     * returns whether it did. This member caught up with the others before it computed {@code
     * after}. So a member that is still ahead has executed something that this member rejected, or
     * vice versa.
     */
    private boolean raiseAlarmIfAnyAhead(
            List<MemberHash> others, HashResult before, HashResult after) {
        boolean isAnyAhead = false;
        for (MemberHash other : others) {
            if (other.currentRevision() > after.currentRevision()
                    || other.compactRevision() > after.compactRevision()) {
                warnOfMismatch(
                        "revision from follower must be less than or equal to leader's",
                        before,
                        other);
                isAnyAhead = true;
                if (isLearner(other.memberId())) {
                    reportLearner(other.memberId());
                } else {
                    raiseAlarm(
                            member.isLearner() ? member.memberId() : NOBODY,
                            REMEDY_WITHOUT_MAJORITY);
                    break;
                }
            }
        }
        return isAnyAhead;
    }

    /**
     * Compares the hashes from compactions, which is cheaper than hashing all keys. Only for the
     * leader or a learner.
     */
    public void checkCompactions() throws InterruptedException {
        log.info(
                "starting compact hash check",
                "local-member-id",
                MemberIds.text(member.memberId()),
                "timeout",
                GoDuration.format(timeoutNanos));
        List<HashResult> unchecked =
                localHashes.compactionHashes().stream()
                        .takeWhile(own -> own.revision() > lastCheckedRevision)
                        .toList();
        compareCompactions(unchecked);
        log.info("finished compaction hash check", "number-of-hashes-checked", unchecked.size());
    }

    /** Compares compactions until one raises an alarm, or all members agree on one. */
    private void compareCompactions(List<HashResult> newestFirst) throws InterruptedException {
        for (HashResult own : newestFirst) {
            List<MemberHash> comparable =
                    peers.fetchAt(own.revision()).stream()
                            .filter(other -> other.compactRevision() == own.compactRevision())
                            .toList();
            warnOfDifferences("found different hash of a compaction", own, comparable);
            HashVote vote = vote(own, comparable);
            if (raiseAlarms(vote) || !vote.minority().isEmpty()) {
                return;
            }
            if (comparable.size() == peers.othersCount()) {
                // All members have the same keys here, so earlier compactions need no check.
                lastCheckedRevision = own.revision();
                log.info(
                        "successfully checked hash on whole cluster",
                        "number-of-peers-checked",
                        comparable.size(),
                        "revision",
                        own.revision(),
                        "compactRevision",
                        own.compactRevision());
                return;
            }
            log.warn(
                    "skipped revision in compaction hash check; was not able to check all peers",
                    "number-of-peers-checked",
                    comparable.size(),
                    "number-of-peers",
                    peers.othersCount(),
                    "revision",
                    own.revision());
        }
    }

    private HashVote vote(HashResult own, List<MemberHash> others) {
        List<MemberHash> all = new ArrayList<>(others);
        all.add(
                new MemberHash(
                        member.memberId(),
                        own.currentRevision(),
                        own.hash(),
                        own.compactRevision()));
        return HashVote.of(member.members(), all);
    }

    /** Raises the necessary alarms. Returns whether voters differ. */
    private boolean raiseAlarms(HashVote vote) {
        if (vote.isSplit()) {
            raiseAlarm(NOBODY, REMEDY_WITHOUT_MAJORITY);
        }
        vote.minority().forEach(memberId -> raiseAlarm(memberId, REMEDY_FOR_MINORITY));
        return vote.isSplit() || !vote.minority().stream().allMatch(this::isLearner);
    }

    private boolean isLearner(long memberId) {
        return member.members().stream()
                .anyMatch(each -> each.id() == memberId && each.isLearner());
    }

    private void reportLearner(long memberId) {
        log.error(
                "the keys of a learner differ from the voters'",
                "member-id",
                MemberIds.text(memberId),
                "remedy",
                REMEDY_FOR_LEARNER);
        if (memberId == member.memberId()) {
            localHashes.markWrong();
        }
    }

    /**
     * Waits until this member has applied everything that was committed before; false if it cannot.
     */
    private boolean awaitUpToDate() throws InterruptedException {
        CompletableFuture<Boolean> reached = new CompletableFuture<>();
        member.readBarrier(
                BarrierCallback.of(() -> reached.complete(true), _ -> reached.complete(false)));
        try {
            return reached.get(timeoutNanos, TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException _) {
            return false;
        }
    }

    private void warnOfDifferences(String message, HashResult own, List<MemberHash> others) {
        others.stream()
                .filter(other -> other.compactRevision() == own.compactRevision())
                .filter(other -> other.hash() != own.hash())
                .forEach(other -> warnOfMismatch(message, own, other));
    }

    private void warnOfMismatch(String message, HashResult own, MemberHash other) {
        log.warn(
                message,
                "local-member-id",
                MemberIds.text(member.memberId()),
                "local-member-revision",
                own.revision(),
                "local-member-compact-revision",
                own.compactRevision(),
                "local-member-hash",
                own.hash(),
                "remote-peer-id",
                MemberIds.text(other.memberId()),
                "remote-peer-revision",
                other.currentRevision(),
                "remote-peer-compact-revision",
                other.compactRevision(),
                "remote-peer-hash",
                other.hash());
    }

    /** Raises the alarm, unless a learner is its subject or would be its sender. */
    private void raiseAlarm(long memberId, String remedy) {
        if (isLearner(memberId)) {
            reportLearner(memberId);
            return;
        }
        if (member.isLearner()) {
            return;
        }
        AlarmRequest alarm =
                AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                        .setMemberID(memberId)
                        .setAlarm(AlarmType.CORRUPT)
                        .build();
        proposals.propose(
                InternalRaftRequest.ALARM_FIELD_NUMBER,
                alarm,
                failure -> {
                    if (failure == null) {
                        log.warn(
                                "alarm raised: the members' keys differ",
                                "member-id",
                                MemberIds.text(memberId),
                                "remedy",
                                remedy);
                    } else {
                        log.warn(
                                "alarm of corruption not raised",
                                "member-id",
                                MemberIds.text(memberId),
                                "error",
                                String.valueOf(failure.getMessage()));
                    }
                });
    }
}
