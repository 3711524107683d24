package dev.plinth.server.sim;

import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.replication.consensus.EntryLog;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Records everything that a member has appended to its log, across restarts, and which entries are
 * durable. Keeps entries that the log itself has already released.
 */
public final class LogRecord {
    private static final class Kept {
        final Entry entry;
        boolean isDurable;

        Kept(Entry entry, boolean isDurable) {
            this.entry = entry;
            this.isDurable = isDurable;
        }
    }

    private final Timeline time;
    private final CommittedLog committed;
    private final TreeMap<Long, Kept> kept = new TreeMap<>();
    private final List<Kept> unsynced = new ArrayList<>();
    private long unsyncedSnapshot;
    private long durableSnapshot;

    public LogRecord(Timeline time, CommittedLog committed) {
        this.time = time;
        this.committed = committed;
    }

    /** The entry in this member's log, or null if it arrived with a snapshot. */
    @Nullable Entry entry(long index) {
        Kept found = kept.get(index);
        return found == null ? null : found.entry;
    }

    /** The entries between two indexes, without these. */
    List<Entry> between(long after, long before) {
        List<Entry> entries = new ArrayList<>();
        for (Kept found : kept.subMap(after, false, Math.max(after, before), false).values()) {
            entries.add(found.entry);
        }
        return entries;
    }

    /** Whether the entry, or a snapshot that covers it, would survive a power loss now. */
    public boolean isDurable(Entry entry) {
        if (entry.index() <= durableSnapshot) {
            return true;
        }
        Kept found = kept.get(entry.index());
        return found != null && found.isDurable && found.entry.term() == entry.term();
    }

    /** Whether an entry with this index, or a snapshot that covers it, is durable. */
    boolean isDurableUpTo(long index) {
        Kept found = kept.get(index);
        return index <= durableSnapshot || (found != null && found.isDurable);
    }

    /** Called after a start, with the entries that recovery has read and synced. */
    public void found(List<Entry> entries) {
        unsynced.clear();
        unsyncedSnapshot = 0;
        if (entries.isEmpty()) {
            return;
        }
        kept.tailMap(entries.getFirst().index(), true).clear();
        for (Entry entry : entries) {
            kept.put(entry.index(), new Kept(entry, true));
        }
    }

    /** Wraps the member's log to record what is written and synced. */
    public EntryLog view(EntryLog log, Consumer<List<Entry>> beforeAppend, Runnable beforeSync) {
        return new EntryLog() {
            // A leader's snapshot that no state in the log commits yet; 0 if there is none.
            private long uncommittedSnapshot;

            @Override
            public void append(List<Entry> entries) throws IOException {
                if (uncommittedSnapshot != 0) {
                    throw new Violation(
                            "log",
                            "a crash would leave a gap before entry " + entries.getFirst().index());
                }
                beforeAppend.accept(entries);
                log.append(entries);
                kept.tailMap(entries.getFirst().index(), true).clear();
                for (Entry entry : entries) {
                    Kept added = new Kept(entry, false);
                    committed.logged(entry, time.now());
                    kept.put(entry.index(), added);
                    unsynced.add(added);
                }
            }

            @Override
            public void saveState(HardState state) throws IOException {
                log.saveState(state);
                if (state.commit() >= uncommittedSnapshot) {
                    uncommittedSnapshot = 0;
                }
            }

            @Override
            public void saveSnapshot(SnapshotMetadata snapshot) throws IOException {
                log.saveSnapshot(snapshot);
                if (!kept.isEmpty() && snapshot.index() > kept.lastKey()) {
                    uncommittedSnapshot = snapshot.index();
                }
                unsyncedSnapshot = Math.max(unsyncedSnapshot, snapshot.index());
            }

            @Override
            public void sync() throws IOException {
                beforeSync.run();
                log.sync();
                unsynced.forEach(entry -> entry.isDurable = true);
                unsynced.clear();
                if (unsyncedSnapshot > durableSnapshot) {
                    durableSnapshot = unsyncedSnapshot;
                    // A leader's snapshot replaces entries that may never have been committed.
                    kept.headMap(durableSnapshot, true).clear();
                }
            }

            @Override
            public void releaseTo(long index) throws IOException {
                log.releaseTo(index);
            }

            @Override
            public void shrink(long durableIndex) throws IOException {
                log.shrink(durableIndex);
            }

            @Override
            public void close() throws IOException {
                log.close();
            }
        };
    }
}
