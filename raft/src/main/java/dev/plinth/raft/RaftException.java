package dev.plinth.raft;

/**
 * A raft node rejected a call and is unchanged. This happens often while there is no leader, so
 * there is no stack trace.
 */
public final class RaftException extends Exception {
    private static final long serialVersionUID = 1L;

    /** Why a call was rejected. */
    public enum Reason {
        /** No one accepted the proposal. The caller may retry. */
        PROPOSAL_DROPPED("raft proposal dropped"),
        /** A message of a local type came from outside. */
        LOCAL_MESSAGE("raft: cannot step raft local message"),
        /** A response came from an unknown member. */
        PEER_NOT_FOUND("raft: cannot step as peer not found"),
        /** The message violates the rules for its type. */
        MALFORMED_MESSAGE("raft: malformed message"),
        NO_PEERS_TO_BOOTSTRAP("must provide at least one peer to Bootstrap"),
        BOOTSTRAP_OF_NONEMPTY_STORAGE("can't bootstrap a nonempty Storage");

        private final String text;

        Reason(String text) {
            this.text = text;
        }

        /** etcd's text. */
        @Override
        public String toString() {
            return text;
        }
    }

    private final Reason reason;

    public RaftException(Reason reason) {
        super(
                reason.text,
                /* cause= */ null,
                /* enableSuppression= */ false,
                /* writableStackTrace= */ false);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }
}
