package dev.plinth.raft;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The stored part of a node's log. The node calls this on its own thread. With asynchronous storage
 * writes, another thread appends at the same time, so the implementation must be thread-safe.
 *
 * <p>Any exception other than {@link StorageException} is fatal for the node.
 */
public interface RaftStorage {
    /**
     * The state last stored.
     *
     * @param hardState empty if none was stored
     */
    record InitialState(HardState hardState, ConfState confState) {}

    InitialState initialState();

    /**
     * The entries in {@code [lo, hi)}, up to an encoded size of {@code sizeMax}, but at least one.
     * The list must never change afterwards.
     *
     * @throws StorageException if they were compacted or do not exist
     */
    List<Entry> entries(long lo, long hi, long sizeMax) throws StorageException;

    /**
     * Term of an entry between {@code firstIndex - 1} and {@code lastIndex}.
     *
     * @throws StorageException if it was compacted or does not exist
     */
    long term(long index) throws StorageException;

    long lastIndex();

    /** Index of the first entry that may be available. */
    long firstIndex();

    /**
     * The newest snapshot.
     *
     * @throws StorageException if none is available at the moment
     */
    Snapshot snapshot() throws StorageException;

    /**
     * Entries from before {@link #firstIndex}.
     *
     * @param previousTerm term of the entry before the requested ones
     * @param entries empty if they are still being read
     */
    record OlderEntries(long previousTerm, List<Entry> entries) {}

    /**
     * Returns compacted entries, which a leader can send instead of a snapshot. The default has
     * none. This must not wait for a disk: the leader asks again after the follower's next
     * response.
     *
     * @param follower id of the member that needs the entries from {@code lo} on
     * @return null if they are gone
     */
    default @Nullable OlderEntries olderEntries(long follower, long lo, long sizeMax) {
        return null;
    }

    /**
     * Term of a compacted entry; 0 if it is unknown, which is the default. Without these terms, a
     * leader searches entry by entry for the point where a follower's log differs from its own, and
     * asks for {@link #olderEntries} each time.
     */
    default long olderTerm(long index) {
        return 0;
    }
}
