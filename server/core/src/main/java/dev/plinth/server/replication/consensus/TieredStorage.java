package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.RaftStorage;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.StorageException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.walio.LogCursor;
import dev.plinth.walio.LogEntry;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Raft's view of the log, in two tiers. Recent entries are in memory. Followers that are further
 * behind get older entries from the log's files. Another thread reads the files ahead, so raft
 * never waits for the disk. Thread-safe.
 *
 * <p>The files may also contain entries that were later overwritten. To skip those, this class
 * remembers the term of each entry that it drops from memory. Such an entry is committed, and its
 * index and term identify it. But {@code --force-new-cluster} can reuse an index and term at a
 * start, so this class reads only entries that this process has appended.
 */
public final class TieredStorage implements RaftStorage {
    /** How much to read at once. Each follower has at most twice as much waiting. */
    private static final long READ_BYTES = 2 << 20;

    private static final long BUFFER_IDLE_NANOS_MAX = 10_000_000_000L;
    private static final int TERMS_MAX = 1000;

    /**
     * Access to the log's files.
     *
     * @param cursors creates a cursor at an index
     * @param threads runs the reads, and may wait for the disk
     */
    public record LogFiles(LongFunction<LogCursor> cursors, Executor threads) {}

    private final MemoryStorage memory;
    private final Clock clock;
    private final Log log;
    private final Map<Long, FollowerBuffer> buffers = new HashMap<>();

    /** The terms of the dropped entries, by the index at which each term begins. */
    private final TreeMap<Long, Long> terms = new TreeMap<>();

    private @Nullable LogFiles files;

    // The entries after floorIndex and up to lastDroppedIndex can be read from the files. The
    // latter is the last entry that has left the memory.
    private long floorIndex;
    private long lastDroppedIndex;

    TieredStorage(MemoryStorage memory, Clock clock, Log log) {
        this.memory = memory;
        this.clock = clock;
        this.log = log;
        // The floor is at least 1, so a new member never gets the whole log from the files. It gets
        // a snapshot instead, which has none of the compacted history.
        this.floorIndex = Math.max(1, memory.lastIndex());
    }

    /** Until this is called, followers only get the entries in memory. */
    synchronized void useFiles(LogFiles newFiles) {
        files = newFiles;
    }

    synchronized boolean hasFiles() {
        return files != null;
    }

    /**
     * Whether entries may be dropped from memory because followers can get them from the files.
     * That is not so while the memory has entries from before this process's start. A new cluster
     * has no such entries, but keeps its log in memory for joining members until the log exceeds
     * {@code newClusterBytesMax}.
     */
    synchronized boolean canDropToFiles(long newClusterBytesMax) {
        return files != null
                && (memory.firstIndex() > floorIndex
                        || (floorIndex == 1 && memory.bytes() > newClusterBytesMax));
    }

    long nowNanos() {
        return clock.monotonicNanos();
    }

    /** Drops the entries up to an index from the memory. They must be applied. */
    synchronized void compact(long index) throws StorageException {
        long from = memory.firstIndex() - 1;
        if (from != lastDroppedIndex || terms.isEmpty() || terms.size() > TERMS_MAX) {
            // Start again from here. This is the first compaction, too many terms are stored, or a
            // leader's snapshot has left a gap in the files.
            floorIndex = Math.max(floorIndex, from);
            terms.clear();
            terms.put(from, memory.term(from));
        }
        long lastTerm = memory.term(index);
        // Record where each term begins, until the term of the last dropped entry is known.
        for (long i = from + 1; termOf(terms, index) != lastTerm; i++) {
            if (memory.term(i) != termOf(terms, i)) {
                terms.put(i, memory.term(i));
            }
        }
        memory.compact(index);
        lastDroppedIndex = index;
        long now = clock.monotonicNanos();
        buffers.values().removeIf(buffer -> now - buffer.lastUsedNanos > BUFFER_IDLE_NANOS_MAX);
    }

    /** Sends no follower the entries up to an index from the files. */
    synchronized void raiseFloor(long index) {
        floorIndex = Math.max(floorIndex, index);
    }

    private static long termOf(NavigableMap<Long, Long> terms, long index) {
        return Objects.requireNonNull(terms.floorEntry(index)).getValue();
    }

    @Override
    public synchronized long olderTerm(long index) {
        return index < floorIndex || index > lastDroppedIndex ? 0 : termOf(terms, index);
    }

    @Override
    public synchronized @Nullable OlderEntries olderEntries(long follower, long lo, long sizeMax) {
        if (files == null || lo <= floorIndex || lo > lastDroppedIndex) {
            buffers.remove(follower);
            return null;
        }
        FollowerBuffer buffer = buffers.get(follower);
        if (buffer == null) {
            log.info(
                    "sending entries from the log's files",
                    "remote-peer-id",
                    MemberIds.text(follower),
                    "first-index",
                    lo);
        }
        if (buffer == null || !buffer.skipTo(lo)) {
            buffer = new FollowerBuffer(files, lo);
            buffers.put(follower, buffer);
        }
        buffer.lastUsedNanos = clock.monotonicNanos();
        buffer.readAhead();
        return new OlderEntries(termOf(terms, lo - 1), buffer.peekEntries(sizeMax));
    }

    /**
     * The entries that wait for one follower. Guarded by the storage's lock, except for the cursor.
     */
    private final class FollowerBuffer {
        private final LogCursor cursor;
        private final Executor threads;
        private final ArrayDeque<Entry> entries = new ArrayDeque<>();
        private long bytes;

        /** The index after the last of the entries. */
        private long endIndex;

        private boolean isReading;
        private long lastUsedNanos;

        FollowerBuffer(LogFiles files, long index) {
            this.cursor = files.cursors().apply(index);
            this.threads = files.threads();
            this.endIndex = index;
        }

        /**
         * Drops the entries before an index. Returns false if the entry at that index is neither
         * here nor the next to be read.
         */
        boolean skipTo(long index) {
            while (!entries.isEmpty() && entries.getFirst().index() < index) {
                bytes -= entries.removeFirst().encodedSize();
            }
            return index == endIndex - entries.size();
        }

        /**
         * The first entries that together fit in {@code sizeMax}, but at least one if any is here.
         */
        List<Entry> peekEntries(long sizeMax) {
            List<Entry> first = new ArrayList<>();
            long size = 0;
            for (Entry entry : entries) {
                size += entry.encodedSize();
                if (!first.isEmpty() && Long.compareUnsigned(size, sizeMax) > 0) {
                    break;
                }
                first.add(entry);
            }
            return first;
        }

        void readAhead() {
            if (isReading || bytes >= READ_BYTES || endIndex > lastDroppedIndex) {
                return;
            }
            isReading = true;
            long last = lastDroppedIndex;
            TreeMap<Long, Long> termsCopy = new TreeMap<>(terms);
            try {
                threads.execute(() -> read(last, termsCopy));
            } catch (RejectedExecutionException _) {
                // The member is stopping.
            }
        }

        private void read(long last, NavigableMap<Long, Long> termsCopy) {
            List<Entry> found = new ArrayList<>();
            try {
                for (LogEntry entry :
                        cursor.read(last, READ_BYTES, index -> termOf(termsCopy, index))) {
                    found.add(Entry.decode(entry.bytes(), 0, entry.bytes().length));
                }
            } catch (IOException | RaftDecodeException e) {
                log.info(
                        "the log's files lack entries for a follower; it gets a snapshot",
                        "error",
                        e.getMessage());
            } finally {
                finishRead(found);
            }
        }

        /**
         * Adds the entries that were read. If there are none, raises the floor, so that the
         * follower gets a snapshot.
         */
        private void finishRead(List<Entry> found) {
            synchronized (TieredStorage.this) {
                isReading = false;
                if (found.isEmpty()) {
                    floorIndex = Math.max(floorIndex, endIndex);
                    buffers.values().remove(this);
                }
                entries.addAll(found);
                bytes += found.stream().mapToLong(Entry::encodedSize).sum();
                endIndex += found.size();
            }
        }
    }

    @Override
    public InitialState initialState() {
        return memory.initialState();
    }

    @Override
    public List<Entry> entries(long lo, long hi, long sizeMax) throws StorageException {
        return memory.entries(lo, hi, sizeMax);
    }

    @Override
    public long term(long index) throws StorageException {
        return memory.term(index);
    }

    @Override
    public long lastIndex() {
        return memory.lastIndex();
    }

    @Override
    public long firstIndex() {
        return memory.firstIndex();
    }

    @Override
    public Snapshot snapshot() {
        return memory.snapshot();
    }

    MemoryStorage memory() {
        return memory;
    }
}
