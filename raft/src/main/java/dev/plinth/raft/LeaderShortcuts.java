package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import dev.plinth.raft.quorum.IdSet;
import dev.plinth.raft.quorum.JointConfig;
import dev.plinth.raft.quorum.Majority;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * The leader's part of {@link RaftConfig#oneRoundTrip}, the <em>shortcuts</em> with which followers
 * commit entries and confirm reads by themselves. {@link FollowerShortcuts} is the other part, and
 * {@link Notice} lists the messages.
 *
 * <p>The leader <em>declares</em> how much of its log it has stored. A follower may commit a
 * declared entry as soon as it knows that a majority has stored it, which can be before the leader
 * knows. So the leader's commit index is no longer a safe read index. A read must wait until the
 * leader has committed everything that a follower may have committed. So it waits for all entries
 * that were declared when it arrived, unless the followers report that they have stored fewer. To
 * keep that wait short, the leader declares only what every voter will soon have ({@link
 * VoterLag}). It commits all other entries as in ordinary raft.
 *
 * <p>The leader declares nothing while a configuration change is proposed but not applied. So
 * followers never commit such a change by themselves, and one configuration holds for all declared
 * entries that are not committed yet.
 */
final class LeaderShortcuts {
    /**
     * How many reads may wait for a commit. Beyond this, the oldest read is dropped; its sender has
     * long since asked again.
     */
    private static final int WAITING_READS_MAX = 1024;

    private final Raft raft;
    private final VoterLag lag;

    /** Reads that wait for a commit. A quorum has already confirmed the leadership for them. */
    private final Deque<PendingReads.Read> waitingReads = new ArrayDeque<>();

    /** The highest index that this leader has declared. */
    private long declaredIndex;

    /**
     * A follower must have applied the log up to this index before it uses the declaration. No
     * later entry up to {@link #declaredIndex} changes the configuration.
     */
    private long requiredAppliedIndex;

    LeaderShortcuts(Raft raft) {
        this.raft = raft;
        this.lag = new VoterLag(raft);
    }

    void reset() {
        waitingReads.clear();
        declaredIndex = 0;
        requiredAppliedIndex = 0;
        lag.reset();
    }

    /** Call this once in each heartbeat interval. */
    void nextInterval() {
        lag.nextInterval();
    }

    long declaredIndex() {
        return declaredIndex;
    }

    ShortcutStatus status() {
        if (!isConfigStable()) {
            return ShortcutStatus.CHANGING;
        }
        return Long.bitCount(participantBits()) > voters().incoming().size() / 2 && lag.allKeepUp()
                ? ShortcutStatus.IN_USE
                : ShortcutStatus.TOO_FEW_VOTERS;
    }

    private JointConfig voters() {
        return raft.tracker.config().voters();
    }

    /**
     * Whether the configuration is stable: no change is pending, it is not joint, and this leader
     * is a voter that has committed an entry in its term.
     */
    boolean isConfigStable() {
        return U64.le(raft.pendingConfIndex, raft.log.applied())
                && !voters().isJoint()
                && voters().contains(raft.id)
                && raft.leaderSteps().hasCommittedInTerm();
    }

    /** One bit for each voter that uses the shortcuts and receives entries in order. */
    private long participantBits() {
        IdSet ids = voters().incoming();
        long bits = 0;
        for (int i = 0; i < Math.min(ids.size(), Long.SIZE); i++) {
            Progress progress = raft.progressOf(ids.get(i));
            if (ids.get(i) == raft.id || (progress != null && progress.canUseShortcuts())) {
                bits |= 1L << i;
            }
        }
        return bits;
    }

    Message.Builder heartbeatTo(long member) {
        if (!raft.config.oneRoundTrip()) {
            return Message.of(MessageType.HEARTBEAT).to(member);
        }
        // This heartbeat also offers the shortcuts. Its index field carries the participants, and
        // its log term field carries flags.
        return Notice.OFFER
                .to(member)
                .index(isConfigStable() ? participantBits() : 0)
                .logTerm(
                        Notice.TAKES_TERM_PROPOSALS
                                | (lag.allKeepUp() ? 0 : Notice.VOTER_IS_BEHIND));
    }

    // ---------------------------------------------------------------- commits

    /**
     * Declares the log up to {@code index}, which this leader has just stored, if the shortcuts are
     * in use and every voter will soon have it.
     */
    void maybeDeclare(long index) {
        if (!raft.config.oneRoundTrip()
                || status() != ShortcutStatus.IN_USE
                || !lag.allWillSoonHave(index)) {
            return;
        }
        declaredIndex = index;
        requiredAppliedIndex = raft.pendingConfIndex;
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            Progress progress = members.at(i);
            if (progress.canUseShortcuts()
                    && !progress.isLearner()
                    && U64.lt(progress.sentCommit(), declaredIndex)) {
                raft.send(declarationTo(members.idAt(i)));
                progress.setSentDeclaredIndex(declaredIndex);
            }
        }
    }

    private Message.Builder declarationTo(long member) {
        // A declaration has requiredAppliedIndex in place of the log term.
        return Notice.LEADER_STORED
                .to(member, raft.reuseBuilder(MessageType.HEARTBEAT_RESP))
                .index(declaredIndex)
                .logTerm(requiredAppliedIndex);
    }

    /**
     * Whether a member finds the commit index by itself, so that the leader need not send it. That
     * is only certain if the member and the leader are a majority. In larger clusters, the member
     * needs reports from other followers, which may not reach it. A member whose disk is slow
     * learns of a commit sooner from the leader.
     */
    boolean commitsByItself(Progress progress) {
        return progress.canUseShortcuts()
                && !progress.hasSlowDisk()
                && isMajorityWithLeader(progress)
                && U64.ge(progress.sentDeclaredIndex(), raft.log.committed())
                && U64.ge(progress.sentCommit(), requiredAppliedIndex);
    }

    private boolean isMajorityWithLeader(Progress member) {
        return !member.isLearner() && voters().incoming().size() <= 3;
    }

    // ---------------------------------------------------------------- reads

    /**
     * Responds at once to a follower that confirms its read itself, if that follower has the same
     * term and configuration as this leader. Returns false if the leader must still confirm the
     * read in the ordinary way.
     */
    boolean answerFollowerRead(Message request) {
        Notice notice = Notice.of(request);
        // The request's log term is the follower's term, and its index is the follower's applied
        // index.
        if (notice == Notice.NONE
                || !raft.config.oneRoundTrip()
                || request.logTerm() != raft.term
                || !isConfigStable()
                || U64.lt(request.index(), raft.pendingConfIndex)) {
            return false;
        }
        raft.send(
                declarationTo(request.from())
                        .commit(raft.log.committed())
                        .context(request.entries().get(0).data()));
        return notice == Notice.READ;
    }

    /**
     * Notes whether a member takes part in the shortcuts. Each response decides that anew, because
     * the member may have been restarted as an etcd or with other options.
     *
     * @param readNumber the number of the last read that had arrived when the heartbeat left
     */
    void stepHeartbeatResponse(Message message, Progress progress, long readNumber) {
        boolean accepts = Notice.of(message) == Notice.ACCEPTANCE;
        progress.setAcceptsShortcuts(accepts);
        if (accepts) {
            progress.recordStoredIndexAfterRead(readNumber, message.index());
            releaseWaitingReads();
        }
    }

    /**
     * Responds to a read as soon as enough is committed. The leadership must be confirmed already.
     */
    void respondWhenCommitted(PendingReads.Read read) {
        if (!tryToRespond(read)) {
            if (waitingReads.size() == WAITING_READS_MAX) {
                waitingReads.removeFirst();
            }
            waitingReads.addLast(read);
        }
    }

    /** Responds to the waiting reads for which enough is committed now, in their order. */
    void releaseWaitingReads() {
        while (!waitingReads.isEmpty() && tryToRespond(waitingReads.getFirst())) {
            waitingReads.removeFirst();
        }
    }

    private boolean tryToRespond(PendingReads.Read read) {
        long committed = raft.log.committed();
        // Wait while a follower may have committed more than this leader has.
        if (U64.lt(committed, read.declaredIndex())
                && U64.lt(committed, highestPossibleCommit(read))) {
            return false;
        }
        long index = U64.max(read.index(), U64.min(read.declaredIndex(), committed));
        raft.leaderSteps().respondToRead(read.request(), index);
        return true;
    }

    /**
     * The highest index that a majority can have stored when the read began. A voter that has not
     * reported since then may have stored everything.
     */
    private long highestPossibleCommit(PendingReads.Read read) {
        return voters().committedIndex(id -> {
            Progress progress = raft.progressOf(id);
            return progress != null && progress.hasReportedSinceRead(read.number())
                    ? progress.reportedStoredIndex()
                    : Majority.INFINITY;
        });
    }
}
