package dev.plinth.server.state.snapshot;

import dev.plinth.raft.Message;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;

/** Provides this member's current state as a snapshot for a follower that is too far behind. */
public interface SnapshotSource {
    /** A state that stays unchanged until the caller closes it. Not thread-safe. */
    interface PinnedSnapshot extends AutoCloseable {
        /**
         * The raft message that announces the snapshot, with the index, term and members of the
         * state.
         */
        Message message();

        long databaseBytes();

        /** Writes the database from an offset to its end. */
        void writeTo(WritableByteChannel channel, long offset) throws IOException;

        @Override
        void close();
    }

    /**
     * Pins the current state.
     *
     * @param message raft's message, which names the receiver
     */
    PinnedSnapshot pin(Message message) throws IOException;
}
