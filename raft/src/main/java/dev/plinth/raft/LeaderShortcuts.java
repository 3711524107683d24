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
 * knows. So the commit index is no longer a safe read index, and a read waits until the leader has
 * committed everything that a follower may have committed. Without reports from the followers, that
 * is everything that was declared when the read arrived. To keep that wait short, the leader
 * declares only what every voter will soon have ({@link VoterLag}). All other entries take the
 * ordinary path.
 *
 * <p>Nothing is declared from the proposal of a configuration change until it is applied. So
 * followers never commit such a change by themselves, and one configuration holds for all declared
 * entries that are not committed yet.
 */
final class LeaderShortcuts {
    /**
     * How many reads may wait for a commit. Beyond this, the oldest read is dropped; its sender has
     * long since asked again.
     */
    private static final int HELD_MAX = 1024;

    private final Raft raft;
    private final VoterLag lag;

    /** Reads whose term is confirmed, and that wait for a commit. */
    private final Deque<ReadOnly.Pending> held = new ArrayDeque<>();

    /** The highest index that this leader has declared. */
    private long declared;

    /**
     * No entry after this index and up to {@link #declared} changes the configuration. A follower
     * must have applied the log up to this index before it uses the declaration.
     */
    private long settledSince;

    LeaderShortcuts(Raft raft) {
        this.raft = raft;
        this.lag = new VoterLag(raft);
    }

    void reset() {
        held.clear();
        declared = 0;
        settledSince = 0;
        lag.reset();
    }

    /** Call this once in each heartbeat interval. */
    void nextInterval() {
        lag.nextInterval();
    }

    long declared() {
        return declared;
    }

    ShortcutStatus status() {
        if (!isSettled()) {
            return ShortcutStatus.CHANGING;
        }
        return Long.bitCount(takingPart()) > voters().incoming().size() / 2 && lag.allKeepUp()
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
    boolean isSettled() {
        return U64.le(raft.pendingConfIndex, raft.log.applied())
                && !voters().isJoint()
                && voters().contains(raft.id)
                && raft.leader().hasCommittedInTerm();
    }

    /** One bit for each voter that uses the shortcuts and receives entries in order. */
    private long takingPart() {
        IdSet ids = voters().incoming();
        long bits = 0;
        for (int i = 0; i < Math.min(ids.size(), Long.SIZE); i++) {
            Progress progress = raft.progressOf(ids.get(i));
            if (ids.get(i) == raft.id || (progress != null && progress.takesShortcuts())) {
                bits |= 1L << i;
            }
        }
        return bits;
    }

    Message.Builder heartbeatTo(long member) {
        if (!raft.config.oneRoundTrip()) {
            return Message.of(MessageType.HEARTBEAT).to(member);
        }
        // An offer uses the index for the bits of the voters, and the log term for flags.
        return Notice.OFFER
                .to(member)
                .index(isSettled() ? takingPart() : 0)
                .logTerm(
                        Notice.TAKES_TERM_PROPOSALS
                                | (lag.allKeepUp() ? 0 : Notice.VOTER_IS_BEHIND));
    }

    // ---------------------------------------------------------------- commits

    /**
     * Declares the log up to {@code index}, which this leader has just stored, if the shortcuts are
     * in use and every voter will soon have it.
     */
    void stored(long index) {
        if (!raft.config.oneRoundTrip()
                || status() != ShortcutStatus.IN_USE
                || !lag.allWillSoonHave(index)) {
            return;
        }
        declared = index;
        settledSince = raft.pendingConfIndex;
        ProgressMap members = raft.tracker.progress();
        for (int i = 0; i < members.size(); i++) {
            Progress progress = members.at(i);
            if (progress.takesShortcuts()
                    && !progress.isLearner()
                    && U64.lt(progress.sentCommit(), declared)) {
                raft.send(declarationTo(members.id(i)));
                progress.sentDeclared(declared);
            }
        }
    }

    private Message.Builder declarationTo(long member) {
        // A declaration has settledSince in place of the log term.
        return Notice.LEADER_STORED
                .to(member, raft.compose(MessageType.HEARTBEAT_RESP))
                .index(declared)
                .logTerm(settledSince);
    }

    /**
     * Whether a member finds the commit index by itself, so that the leader need not send it. That
     * is only certain if the member and the leader are a majority. In larger clusters, it depends
     * on other followers, which it may not hear.
     */
    boolean commitsByItself(Progress progress) {
        return progress.takesShortcuts()
                && isMajorityWithLeader(progress)
                && U64.ge(progress.sentDeclared(), raft.log.committed())
                && U64.ge(progress.sentCommit(), settledSince);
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
    boolean helpsToConfirm(Message request) {
        Notice notice = Notice.of(request);
        // The request's log term is the follower's term, and its index is the follower's applied
        // index.
        if (notice == Notice.NONE
                || !raft.config.oneRoundTrip()
                || request.logTerm() != raft.term
                || !isSettled()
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
     * @param position the number of the last read that had arrived when the heartbeat left
     */
    void stepHeartbeatResponse(Message m, Progress progress, long position) {
        boolean accepts = Notice.of(m) == Notice.ACCEPTANCE;
        progress.setAcceptsShortcuts(accepts);
        if (accepts) {
            progress.reportedForReads(position, m.index());
            releaseHeld();
        }
    }

    /** Responds to a read whose term is confirmed, now or once enough is committed. */
    void confirmed(ReadOnly.Pending read) {
        if (!tryToRespond(read)) {
            if (held.size() == HELD_MAX) {
                held.removeFirst();
            }
            held.addLast(read);
        }
    }

    /** Responds to the waiting reads for which enough is committed now, in their order. */
    void releaseHeld() {
        while (!held.isEmpty() && tryToRespond(held.getFirst())) {
            held.removeFirst();
        }
    }

    private boolean tryToRespond(ReadOnly.Pending read) {
        long committed = raft.log.committed();
        // Wait while a follower may have committed more than this leader has.
        if (U64.lt(committed, read.declared()) && U64.lt(committed, mayBeCommitted(read))) {
            return false;
        }
        long index = U64.max(read.index(), U64.min(read.declared(), committed));
        raft.leader().respondToRead(read.request(), index);
        return true;
    }

    /**
     * The highest index that a majority can have stored when the read began. A voter that has not
     * reported since then may have stored everything.
     */
    private long mayBeCommitted(ReadOnly.Pending read) {
        return voters().committedIndex(id -> {
            Progress progress = raft.progressOf(id);
            return progress != null && progress.hasReportedFor(read.position())
                    ? progress.reported()
                    : Majority.INFINITY;
        });
    }
}
