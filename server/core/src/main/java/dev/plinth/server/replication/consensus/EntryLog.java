package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.SnapshotMetadata;
import java.io.IOException;
import java.util.List;

/**
 * The log in which the log writer makes entries durable: the write-ahead log on disk or, in tests,
 * a fake that can fail. Only the log writer calls this. After an exception the log is unusable, and
 * the member must stop.
 */
public interface EntryLog extends AutoCloseable {
    /**
     * Appends entries. If their indexes exist already, they replace those entries and everything
     * after them.
     */
    void append(List<Entry> entries) throws IOException;

    /**
     * Writes the hard state. It becomes durable with the next {@link #sync}, or earlier if the log
     * writes by itself.
     */
    void saveState(HardState state) throws IOException;

    /** Writes a snapshot mark, which says where a restart begins to read the log. */
    void saveSnapshot(SnapshotMetadata snapshot) throws IOException;

    /** Makes everything written so far durable. */
    void sync() throws IOException;

    /**
     * Unlocks the files that are not needed for entries above the index, so that they may be
     * deleted.
     */
    void releaseTo(long index) throws IOException;

    /**
     * Frees the files and the memory that were only needed during an earlier burst of writes, if
     * the log can.
     *
     * @param durableIndex the database durably contains the entries up to here, and the hard state
     *     says that they are committed; 0 keeps all files
     */
    default void shrink(long durableIndex) throws IOException {}

    @Override
    void close() throws IOException;
}
