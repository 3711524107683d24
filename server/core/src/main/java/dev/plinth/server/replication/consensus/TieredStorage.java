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
 * Raft's view of the log: the entries in memory, and for followers that are further behind, those
 * that the files still have. Another thread reads the files ahead, so raft never waits for the
 * disk. Thread-safe.
 *
 * <p>The files may also contain entries that were later overwritten. To skip those, this class
 * remembers the terms of the entries that leave the memory: they are committed, and index and term
 * identify an entry. {@code --force-new-cluster} breaks that rule at a start, so only entries that
 * this process has appended are read.
 */
public final class TieredStorage implements RaftStorage {
    /** How much to read at once. Each follower has at most twice as much waiting. */
    private static final long READ_BYTES = 2 << 20;

    private static final long IDLE_NANOS_MAX = 10_000_000_000L;
    private static final int TERMS_MAX = 1000;

    /**
     * Access to the log's files.
     *
     * @param cursors creates a cursor at an index
     * @param threads runs the reads, and may wait for the disk
     */
    public record Files(LongFunction<LogCursor> cursors, Executor threads) {}

    private final MemoryStorage memory;
    private final Clock clock;
    private final Log log;
    private final Map<Long, Reading> readings = new HashMap<>();

    /** The terms of the dropped entries, by the index at which each term begins. */
    private final TreeMap<Long, Long> terms = new TreeMap<>();

    private @Nullable Files files;

    // The entries after the index floor and up to the index dropped can be read from the files. The
    // latter is the last entry that has left the memory.
    private long floor;
    private long dropped;

    TieredStorage(MemoryStorage memory, Clock clock, Log log) {
        this.memory = memory;
        this.clock = clock;
        this.log = log;
        // The floor is at least 1, so a new member never gets the whole log from the files. It gets
        // a snapshot instead, which has none of the compacted history.
        this.floor = Math.max(1, memory.lastIndex());
    }

    /** Until this is called, followers only get the entries in memory. */
    synchronized void use(Files newFiles) {
        files = newFiles;
    }

    synchronized boolean hasFiles() {
        return files != null;
    }

    /**
     * Whether entries may be dropped from memory because followers can get them from the files.
     * That is not so while the memory has entries from before this process's start. A new cluster
     * has no such entries, but keeps its log in memory for joining members until the log exceeds
     * {@code shortBytes}.
     */
    synchronized boolean canReplaceMemory(long shortBytes) {
        return files != null
                && (memory.firstIndex() > floor || (floor == 1 && memory.bytes() > shortBytes));
    }

    long nowNanos() {
        return clock.monotonicNanos();
    }

    /** Drops the entries up to an index from the memory. They must be applied. */
    synchronized void compact(long index) throws StorageException {
        long from = memory.firstIndex() - 1;
        if (from != dropped || terms.isEmpty() || terms.size() > TERMS_MAX) {
            // Start again from here. This is the first compaction, too many terms are stored, or a
            // leader's snapshot has left a gap in the files.
            floor = Math.max(floor, from);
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
        dropped = index;
        long now = clock.monotonicNanos();
        readings.values().removeIf(reading -> now - reading.usedNanos > IDLE_NANOS_MAX);
    }

    private static long termOf(NavigableMap<Long, Long> terms, long index) {
        return Objects.requireNonNull(terms.floorEntry(index)).getValue();
    }

    @Override
    public synchronized long olderTerm(long index) {
        return index < floor || index > dropped ? 0 : termOf(terms, index);
    }

    @Override
    public synchronized @Nullable OlderEntries olderEntries(long follower, long lo, long sizeMax) {
        if (files == null || lo <= floor || lo > dropped) {
            readings.remove(follower);
            return null;
        }
        Reading reading = readings.get(follower);
        if (reading == null) {
            log.info(
                    "sending entries from the log's files",
                    "remote-peer-id",
                    MemberIds.text(follower),
                    "first-index",
                    lo);
        }
        if (reading == null || !reading.skipTo(lo)) {
            reading = new Reading(files, lo);
            readings.put(follower, reading);
        }
        reading.usedNanos = clock.monotonicNanos();
        reading.readAhead();
        return new OlderEntries(termOf(terms, lo - 1), reading.first(sizeMax));
    }

    /**
     * The entries that wait for one follower. Guarded by the storage's lock, except for the cursor.
     */
    private final class Reading {
        private final LogCursor cursor;
        private final Executor threads;
        private final ArrayDeque<Entry> entries = new ArrayDeque<>();
        private long bytes;

        /** The index after the last of the entries. */
        private long end;

        private boolean isRunning;
        private long usedNanos;

        Reading(Files files, long index) {
            this.cursor = files.cursors().apply(index);
            this.threads = files.threads();
            this.end = index;
        }

        /**
         * Drops the entries before an index. Returns false if the entry at that index is neither
         * here nor the next to be read.
         */
        boolean skipTo(long index) {
            while (!entries.isEmpty() && entries.getFirst().index() < index) {
                bytes -= entries.removeFirst().encodedSize();
            }
            return index == end - entries.size();
        }

        /**
         * The first entries that together fit in {@code sizeMax}, but at least one if any is here.
         */
        List<Entry> first(long sizeMax) {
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
            if (isRunning || bytes >= READ_BYTES || end > dropped) {
                return;
            }
            isRunning = true;
            long last = dropped;
            TreeMap<Long, Long> known = new TreeMap<>(terms);
            try {
                threads.execute(() -> read(last, known));
            } catch (RejectedExecutionException _) {
                // The member is stopping.
            }
        }

        private void read(long last, NavigableMap<Long, Long> known) {
            List<Entry> found = new ArrayList<>();
            try {
                for (LogEntry entry :
                        cursor.read(last, READ_BYTES, index -> termOf(known, index))) {
                    found.add(Entry.decode(entry.bytes(), 0, entry.bytes().length));
                }
            } catch (IOException | RaftDecodeException e) {
                log.info(
                        "the log's files lack entries for a follower; it gets a snapshot",
                        "error",
                        e.getMessage());
            } finally {
                take(found);
            }
        }

        /**
         * Adds the entries that were read. If there are none, raises the floor, so that the
         * follower gets a snapshot.
         */
        private void take(List<Entry> found) {
            synchronized (TieredStorage.this) {
                isRunning = false;
                if (found.isEmpty()) {
                    floor = Math.max(floor, end);
                    readings.values().remove(this);
                }
                entries.addAll(found);
                bytes += found.stream().mapToLong(Entry::encodedSize).sum();
                end += found.size();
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
