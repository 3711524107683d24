package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import dev.plinth.raft.quorum.JointConfig;
import dev.plinth.raft.quorum.Majority;
import dev.plinth.raft.quorum.Vote;
import dev.plinth.raft.quorum.VoteResult;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Lets a follower or learner confirm its own linearizable reads, in one round trip instead of the
 * two that the leader's ReadIndex takes. This is a part of {@link RaftConfig#oneRoundTrip}.
 *
 * <p>The follower asks the leader for its commit index and its <em>declaration</em>, which is the
 * index up to which followers may commit by themselves ({@link LeaderShortcuts}). If the follower
 * and the leader are not a majority, it asks the other voters at the same time. A majority that is
 * still in the term proves that no later leader existed when the read began. Another follower may
 * already have committed more than the leader. So the read is only complete once this member knows
 * that all such entries are committed.
 *
 * <p>That can take long if voters do not respond, or if this member is behind. So a slow read is
 * also passed to the leader, which hears from all voters and can commit without this member.
 */
final class FollowerReads {
    /**
     * A read is slow after this many ticks, because it has then waited for at least one whole tick.
     */
    private static final int SLOW_READ_TICKS = 2;

    /** A read that waits for its confirmation. */
    static final class Read {
        final Message request;

        /**
         * The voters in this member's configuration when the read began. The shortcut works only if
         * the leader has the same ones.
         */
        final JointConfig voters;

        /** For each member that has responded, the index up to which it had stored the log. */
        final Map<Long, Long> storedIndexes = new HashMap<>();

        /** The leader's response, with its declaration and commit index; null until it arrives. */
        @Nullable Message leaderResponse;

        /** Whether the leader has been asked to confirm this read in the ordinary way too. */
        boolean isLeaderConfirming;

        int ticks;

        Read(Message request, JointConfig voters) {
            this.request = request;
            this.voters = voters;
        }

        /** The bytes that identify this read in requests and responses. */
        Bytes context() {
            return request.entries().get(0).data();
        }

        boolean hasMajority() {
            return voters.voteResult(id -> storedIndexes.containsKey(id) ? Vote.YES : Vote.MISSING)
                    == VoteResult.WON;
        }

        /**
         * The highest index that a follower may have committed when the read began. A voter that
         * has not responded counts as having stored everything.
         */
        long highestPossibleCommit() {
            return voters.committedIndex(id -> storedIndexes.getOrDefault(id, Majority.INFINITY));
        }
    }

    private final Raft raft;
    private final FollowerShortcuts shortcuts;
    private final List<Read> waiting = new ArrayList<>();

    /**
     * Whether a read has taken long, and this member has completed none since. The leader then
     * confirms each read too, so that none takes longer than an ordinary ReadIndex.
     */
    private boolean alsoAsksLeaderToConfirm;

    FollowerReads(Raft raft, FollowerShortcuts shortcuts) {
        this.raft = raft;
        this.shortcuts = shortcuts;
    }

    void reset() {
        waiting.clear();
        alsoAsksLeaderToConfirm = false;
    }

    /** Begins to confirm a request of this member. Returns false if the leader has to do that. */
    boolean tryBegin(Message request) {
        // Only this member's own requests have no sender.
        if (request.from() != Raft.NONE || !shortcuts.mayConfirmReads()) {
            return false;
        }
        Read read = new Read(request, raft.tracker.config().voters());
        if (read.context().isEmpty()) {
            return false;
        }
        read.storedIndexes.put(raft.id, shortcuts.storedIndexInTerm());
        waiting.add(read);
        if (!shortcuts.isMajorityWithLeader()) {
            shortcuts.sendToOtherVoters(Notice.QUESTION, /* index= */ 0, read.context());
        }
        read.isLeaderConfirming = alsoAsksLeaderToConfirm;
        // A Notice is a raft message that the shortcuts add. These two reuse fields: logTerm holds
        // the current term, and index the applied index.
        raft.send(
                (read.isLeaderConfirming ? Notice.READ_BOTH_WAYS : Notice.READ)
                        .to(raft.lead)
                        .logTerm(raft.term)
                        .index(raft.log.applied())
                        .entries(request.entries()));
        return true;
    }

    /** Records the response of the leader or another voter to a read. */
    void recordResponse(Notice notice, Message message) {
        for (Read read : waiting) {
            if (read.context().equals(message.context())) {
                read.storedIndexes.put(message.from(), message.index());
                if (notice == Notice.LEADER_STORED) {
                    read.leaderResponse = message;
                }
            }
        }
    }

    /** Forgets a read that the leader has confirmed. */
    void confirmedByLeader(Bytes context) {
        if (!waiting.isEmpty()) {
            waiting.removeIf(read -> read.context().equals(context));
        }
    }

    /** Turns each read that is now confirmed into a {@link ReadState}, and forgets it. */
    void completeConfirmed() {
        if (!waiting.isEmpty()) {
            waiting.removeIf(this::tryComplete);
        }
    }

    /** Adds the read's {@link ReadState} if the read is confirmed, and returns whether it is. */
    private boolean tryComplete(Read read) {
        Message leaderResponse = read.leaderResponse;
        if (leaderResponse == null || !read.hasMajority()) {
            return false;
        }
        long declared = leaderResponse.index();
        long committed = U64.max(leaderResponse.commit(), raft.log.committed());
        // Wait while another follower may have committed more than is known here.
        if (U64.lt(committed, declared) && U64.lt(committed, read.highestPossibleCommit())) {
            return false;
        }
        // When the read began, no member had committed more than the maximum of the leader's commit
        // index and its declaration. So the read need not wait for later entries.
        raft.addReadState(
                U64.max(leaderResponse.commit(), U64.min(declared, committed)), read.context());
        alsoAsksLeaderToConfirm = false;
        return true;
    }

    /**
     * Passes slow reads to the leader, and forgets reads after an election timeout. The leader's
     * response still completes a forgotten read.
     */
    void tick() {
        for (Read read : waiting) {
            if (++read.ticks >= SLOW_READ_TICKS
                    && !read.isLeaderConfirming
                    && raft.lead != Raft.NONE) {
                alsoAsksLeaderToConfirm = true;
                read.isLeaderConfirming = true;
                raft.send(read.request.toBuilder().to(raft.lead));
            }
        }
        waiting.removeIf(read -> read.ticks > raft.config.electionTicks());
    }
}
