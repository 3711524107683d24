package dev.plinth.raft;

/**
 * Why a {@link RaftStorage} cannot return the requested data. This is part of normal operation, so
 * there is no stack trace. Any other exception from a storage is fatal for the node.
 */
public final class StorageException extends Exception {
    private static final long serialVersionUID = 1L;

    /** The possible reasons. */
    public enum Reason {
        COMPACTED("requested index is unavailable due to compaction"),
        SNAPSHOT_OUT_OF_DATE("requested index is older than the existing snapshot"),
        UNAVAILABLE("requested entry at index is unavailable"),
        SNAPSHOT_TEMPORARILY_UNAVAILABLE("snapshot is temporarily unavailable");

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

    public StorageException(Reason reason) {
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
