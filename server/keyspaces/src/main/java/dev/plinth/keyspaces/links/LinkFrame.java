package dev.plinth.keyspaces.links;

/**
 * The header of a frame on a <em>link</em>, which carries the raft messages of all keyspaces
 * between two members. It consists of four big-endian longs.
 *
 * <pre>
 *  kind (1 byte), sequence (7) | cluster ID (8) | sender's run (4), receiver's run (4) | value (8)
 * </pre>
 *
 * <p>A <em>run</em> is a number that identifies one start of a replica, so that no frame for a
 * stopped replica reaches it after a restart. Only {@code DATA} frames have a sequence number; the
 * first {@code TAKEN} has {@link #READS_NOTICES} in its place. The meaning of the value depends on
 * the kind.
 */
final class LinkFrame {
    static final int HEADER_BYTES = 4 * Long.BYTES;
    static final int SEQUENCE_BITS = 56;

    /**
     * Says that the sender understands an {@code OriginNotice} in a {@code MESSAGE} frame. Releases
     * up to 0.5.0 ignore this flag, but would warn of each notice.
     */
    static final long READS_NOTICES = 1;

    /** The kinds of frames. Their ordinals are their numbers on the wire. */
    enum Kind {
        /**
         * A heartbeat, which keeps the connection alive. With a cluster ID, it also asks the
         * receiver to start that keyspace's replica before others. That request has no kind of its
         * own, because release 0.4.0 would refuse an unknown kind, but ignores the ID.
         */
        BEAT,
        /** A replica runs at the sender. The value is its ID. */
        PRESENT,
        /** The sender's replica has stopped. */
        ABSENT,
        /** The sender has named all replicas that ran when the connection was opened. */
        LISTED,
        /**
         * The value is the number of bytes of {@code DATA} that raft has taken so far. The first
         * such frame also shows that its sender knows the runs of both replicas, and is ready for
         * messages.
         */
        TAKEN,
        /** The receiver's replica was removed from its group. */
        REMOVED,
        /** The value is the length of a message that follows. */
        MESSAGE,
        /**
         * Like {@code MESSAGE}, for an append or a proposal. The receiver restores their order by
         * the sequence number, even if they took different connections.
         */
        DATA
    }

    Kind kind = Kind.BEAT;
    long sequence;
    long clusterId;
    int senderRun;
    int receiverRun;
    long value;
}
