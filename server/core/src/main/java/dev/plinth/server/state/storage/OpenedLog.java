package dev.plinth.server.state.storage;

import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.server.replication.consensus.EntryLog;
import java.nio.file.Path;
import java.util.List;

/**
 * A write-ahead log that has just been opened, and what was read from it.
 *
 * @param log the log, open for appending
 * @param snapshotIndex index of the last valid snapshot record; 0 if there is only the empty
 *     snapshot record with which every log begins
 * @param entries entries after the snapshot
 * @param endFile the file in which reading ended
 * @param endOffset offset in that file
 */
public record OpenedLog(
        EntryLog log,
        WalMetadata metadata,
        long snapshotIndex,
        long snapshotTerm,
        HardState state,
        List<Entry> entries,
        Path endFile,
        long endOffset) {
    OpenedLog with(HardState newState, List<Entry> newEntries) {
        return new OpenedLog(
                log,
                metadata,
                snapshotIndex,
                snapshotTerm,
                newState,
                List.copyOf(newEntries),
                endFile,
                endOffset);
    }

    /** Returns this log without its entries, to release their memory once raft has them. */
    public OpenedLog withoutEntries() {
        return with(state, List.of());
    }

    /** Index of the last entry, or of the snapshot if there are no entries. */
    long lastIndex() {
        return entries.isEmpty() ? snapshotIndex : entries.getLast().index();
    }
}
