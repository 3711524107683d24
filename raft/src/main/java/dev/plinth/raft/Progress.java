package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;

/**
 * What a raft leader knows about one member's log, which determines what it sends next. Always
 * {@code match < next}.
 *
 * <p>In {@link ReplicationState#PROBE}, only one append is in flight. In {@link
 * ReplicationState#REPLICATE}, {@code next} runs ahead of the responses as far as the window (the
 * limit for unanswered appends) allows. In {@link ReplicationState#SNAPSHOT}, the leader sends
 * nothing.
 */
final class Progress {
    /** The highest index that the member is known to have. */
    private long match;

    /** Index of the next entry to send. */
    private long next;

    /**
     * The last commit index sent to the member. When {@link #next} moves back, this is capped at
     * {@code next - 1}.
     */
    private long sentCommit;

    private ReplicationState state = ReplicationState.PROBE;

    /** Index of the snapshot being sent, 0 if there is none. */
    private long pendingSnapshot;

    /** Whether the member has responded since the last quorum check. */
    private boolean recentActive;

    /** Whether to send nothing before the next response, such as when the window is full. */
    private boolean flowPaused;

    /**
     * Whether the member has accepted the leader's offer of the shortcuts, with which followers
     * commit entries and confirm reads by themselves.
     */
    private boolean acceptsShortcuts;

    /**
     * The last <em>declared index</em> sent to the member: the index up to which it may commit by
     * itself. See {@link LeaderShortcuts}.
     */
    private long sentDeclaredIndex;

    /**
     * The highest index that the member has reported as stored in this term, for the shortcuts.
     * Followers track this for each other too.
     */
    private long reportedStoredIndex;

    /**
     * The number of the last read that had begun before the member's latest report of its stored
     * index. {@link PendingReads} numbers the leader's reads.
     */
    private long lastReadBeforeReport;

    /**
     * The commit index in the member's last response to a heartbeat. It is 0 unless the member's
     * disk is slow; see {@link NodeOutput#setDiskSlow}.
     */
    private long reportedCommit;

    /** Heartbeat intervals that have begun since the member's last response. */
    private long silentIntervals;

    /** Payload that the member has acknowledged in this heartbeat interval. */
    private long bytesAcked;

    /** Payload that the member has acknowledged in the previous heartbeat interval. */
    private long bytesAckedInPreviousInterval;

    private boolean learner;
    private final Inflights inflights;

    Progress(long match, long next, boolean learner, Inflights inflights) {
        this.match = match;
        this.next = next;
        this.learner = learner;
        this.inflights = inflights;
    }

    /** Copies this for computing a configuration change. The copy shares the window. */
    Progress copy() {
        Progress copy = new Progress(match, next, learner, inflights);
        copy.sentCommit = sentCommit;
        copy.state = state;
        copy.pendingSnapshot = pendingSnapshot;
        copy.recentActive = recentActive;
        copy.flowPaused = flowPaused;
        copy.acceptsShortcuts = acceptsShortcuts;
        copy.sentDeclaredIndex = sentDeclaredIndex;
        copy.reportedStoredIndex = reportedStoredIndex;
        copy.lastReadBeforeReport = lastReadBeforeReport;
        copy.reportedCommit = reportedCommit;
        copy.silentIntervals = silentIntervals;
        copy.bytesAcked = bytesAcked;
        copy.bytesAckedInPreviousInterval = bytesAckedInPreviousInterval;
        return copy;
    }

    /** Resets everything at the start of a term, when the leader knows nothing about the member. */
    void reset(long newMatch, long newNext) {
        match = newMatch;
        next = newNext;
        sentCommit = 0;
        recentActive = false;
        acceptsShortcuts = false;
        sentDeclaredIndex = 0;
        reportedStoredIndex = 0;
        lastReadBeforeReport = 0;
        reportedCommit = 0;
        silentIntervals = 0;
        bytesAcked = 0;
        bytesAckedInPreviousInterval = 0;
        resetState(ReplicationState.PROBE);
    }

    private void resetState(ReplicationState newState) {
        flowPaused = false;
        pendingSnapshot = 0;
        state = newState;
        inflights.reset();
    }

    long match() {
        return match;
    }

    long next() {
        return next;
    }

    ReplicationState state() {
        return state;
    }

    boolean isRecentActive() {
        return recentActive;
    }

    boolean isLearner() {
        return learner;
    }

    boolean isWindowFull() {
        return inflights.isFull();
    }

    void setRecentActive(boolean active) {
        recentActive = active;
    }

    /** Notes that the member has responded to an append or a heartbeat. */
    void recordResponse() {
        recentActive = true;
        silentIntervals = 0;
    }

    /** Begins the next heartbeat interval. */
    void nextInterval() {
        silentIntervals++;
        bytesAckedInPreviousInterval = bytesAcked;
        bytesAcked = 0;
    }

    long silentIntervals() {
        return silentIntervals;
    }

    long bytesInFlight() {
        return inflights.totalBytes();
    }

    /** Payload that the member has acknowledged in this heartbeat interval and the one before. */
    long bytesAckedRecently() {
        return bytesAcked + bytesAckedInPreviousInterval;
    }

    void setLearner(boolean value) {
        learner = value;
    }

    void setFlowPaused(boolean paused) {
        flowPaused = paused;
    }

    /** Forgets a snapshot that could not be delivered. */
    void forgetPendingSnapshot() {
        pendingSnapshot = 0;
    }

    /**
     * Switches to probing. The next append follows the snapshot if one was delivered, and otherwise
     * the last known match.
     */
    void becomeProbe() {
        if (state == ReplicationState.SNAPSHOT) {
            long pending = pendingSnapshot;
            resetState(ReplicationState.PROBE);
            next = U64.max(match + 1, pending + 1);
        } else {
            resetState(ReplicationState.PROBE);
            next = match + 1;
        }
        sentCommit = U64.min(sentCommit, next - 1);
    }

    void becomeReplicate() {
        resetState(ReplicationState.REPLICATE);
        next = match + 1;
    }

    void becomeSnapshot(long index) {
        resetState(ReplicationState.SNAPSHOT);
        pendingSnapshot = index;
        next = index + 1;
        sentCommit = index;
    }

    /**
     * Records an append that was just sent, and pauses sending if no further one may be in flight.
     */
    void sentEntries(int count, long payloadSize) {
        switch (state) {
            case REPLICATE -> {
                if (count > 0) {
                    next += count;
                    inflights.add(next - 1, payloadSize);
                }
                flowPaused = inflights.isFull();
            }
            case PROBE -> {
                if (count > 0) {
                    flowPaused = true;
                }
            }
            case SNAPSHOT -> throw new RaftFatalError("sending append in unhandled state " + state);
        }
    }

    void setSentCommit(long commit) {
        sentCommit = commit;
    }

    long sentCommit() {
        return sentCommit;
    }

    void setAcceptsShortcuts(boolean accepts) {
        acceptsShortcuts = accepts;
    }

    /**
     * Whether the member has accepted the shortcuts and keeps up with the log. Only then can it use
     * the shortcuts' messages.
     */
    boolean canUseShortcuts() {
        return acceptsShortcuts && state == ReplicationState.REPLICATE;
    }

    void setSentDeclaredIndex(long index) {
        sentDeclaredIndex = index;
    }

    long sentDeclaredIndex() {
        return sentDeclaredIndex;
    }

    void recordStoredIndex(long index) {
        reportedStoredIndex = U64.max(reportedStoredIndex, index);
    }

    /**
     * Records the member's report that it has stored the log up to {@code index}. The member sent
     * the report after read number {@code readNumber} had begun.
     */
    void recordStoredIndexAfterRead(long readNumber, long index) {
        recordStoredIndex(index);
        lastReadBeforeReport = U64.max(lastReadBeforeReport, readNumber);
    }

    long reportedStoredIndex() {
        return reportedStoredIndex;
    }

    /** Whether the member has reported its stored index since the read with this number began. */
    boolean hasReportedSinceRead(long readNumber) {
        return U64.ge(lastReadBeforeReport, readNumber);
    }

    /** Whether the member could commit more if it knew this commit index. */
    boolean canBumpCommit(long commit) {
        return U64.gt(commit, sentCommit) && U64.lt(sentCommit, next - 1);
    }

    /**
     * Records that the member has all entries up to an index. Returns false if we already knew
     * that.
     */
    boolean maybeUpdate(long index) {
        if (U64.le(index, match)) {
            return false;
        }
        match = index;
        next = U64.max(next, index + 1);
        flowPaused = false;
        return true;
    }

    /**
     * Handles a rejected append. Returns false if the rejection is outdated.
     *
     * @param rejected index of the entry before the append, which did not match
     * @param hint the highest index at which the logs may agree
     */
    boolean maybeDecreaseTo(long rejected, long hint) {
        if (state == ReplicationState.REPLICATE) {
            if (U64.le(rejected, match)) {
                return false;
            }
            next = match + 1;
        } else {
            if (next - 1 != rejected) {
                return false;
            }
            next = U64.max(U64.min(rejected, hint + 1), match + 1);
            flowPaused = false;
        }
        sentCommit = U64.min(sentCommit, next - 1);
        return true;
    }

    void freeWindowUpTo(long index) {
        long before = inflights.totalBytes();
        inflights.freeUpTo(index);
        bytesAcked += before - inflights.totalBytes();
    }

    /**
     * Records the commit index in a response to a heartbeat. The member has the entries up to there
     * in memory, so they are no longer in flight, and probing can end. They do not count as stored.
     * If the member loses them in a crash, it rejects the next append.
     */
    void recordReportedCommit(long commit) {
        reportedCommit = commit;
        if (!isAheadOfDisk() || state == ReplicationState.SNAPSHOT) {
            return;
        }
        if (state == ReplicationState.PROBE) {
            becomeReplicate();
        }
        inflights.freeUpTo(commit);
        next = U64.max(next, commit + 1);
    }

    boolean hasSlowDisk() {
        return reportedCommit != 0;
    }

    /** Whether the member has committed entries that it has not acknowledged as stored. */
    boolean isAheadOfDisk() {
        return U64.gt(reportedCommit, match);
    }

    /** Whether the leader must wait for a response before it sends more. */
    boolean isPaused() {
        return state == ReplicationState.SNAPSHOT || flowPaused;
    }

    ProgressStatus status() {
        return new ProgressStatus(
                match,
                next,
                state,
                pendingSnapshot,
                recentActive,
                isPaused(),
                inflights.count(),
                learner);
    }

    @Override
    public String toString() {
        StringBuilder out = new StringBuilder(64);
        out.append(state);
        out.append(" match=").append(U64.text(match)).append(" next=").append(U64.text(next));
        if (learner) {
            out.append(" learner");
        }
        if (isPaused()) {
            out.append(" paused");
        }
        if (pendingSnapshot != 0) {
            out.append(" pendingSnap=").append(U64.text(pendingSnapshot));
        }
        if (!recentActive) {
            out.append(" inactive");
        }
        if (inflights.count() > 0) {
            out.append(" inflight=").append(inflights.count());
            if (inflights.isFull()) {
                out.append("[full]");
            }
        }
        return out.toString();
    }
}
