package dev.plinth.server.replication.member;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;

/**
 * A write that goes through the log, and the receiver of its result.
 *
 * <p>The bytes must not change after the proposal is submitted, because they go to the log and to
 * peers directly. Either {@link #applied} or {@link #failed} is called exactly once, on one of the
 * member's threads, which must not be blocked.
 */
public interface Proposal {
    /**
     * The id of the request, from {@link LocalMember#nextRequestId()}. The entry contains the same
     * id.
     */
    long requestId();

    /** An array that starts with the encoded {@code InternalRaftRequest}. No one may change it. */
    byte[] entry();

    /** Size of the entry in {@link #entry()}. */
    int entryLength();

    /**
     * Whether there is memory for a response of this size. The apply loop asks while it builds a
     * large response, so this must not wait.
     */
    default boolean hasMemoryForResponse(long bytes) {
        return true;
    }

    /** The entry was committed and applied on this member. */
    void applied(ApplyResult result);

    /** The entry was not proposed, or there was no result in time. */
    void failed(RefusedException reason);

    /**
     * Whether to accept this proposal even if applying is so far behind that others are rejected.
     */
    default boolean isPriority() {
        return false;
    }

    /**
     * Whether this entry has no effect, and only tests which members can store it. Even a member
     * that has stopped applying entries may propose it.
     */
    default boolean isProbe() {
        return false;
    }

    /**
     * Whether this entry deletes what a call has left behind, so that no client could repeat it at
     * another member. Even a member that sends calls away proposes it. Such a member may not learn
     * the result.
     */
    default boolean isCleanup() {
        return false;
    }

    /**
     * Whether the caller is still waiting. We check this before the entry goes into the log,
     * because an entry whose caller has given up must not get there.
     */
    default boolean isAwaited() {
        return true;
    }

    /**
     * Whether to propose the entry again if it was lost in a change of the leader. That is right
     * for a client's write. It is wrong for a member's own decision, which may be out of date under
     * the next leader.
     */
    default boolean isRepeatable() {
        return false;
    }

    /**
     * If not 0, the entry is proposed only while this member is the leader in this term. Otherwise
     * it fails with {@link EtcdError#NOT_LEADER}, and is not forwarded.
     */
    default long requiredLeaderTerm() {
        return 0;
    }
}
