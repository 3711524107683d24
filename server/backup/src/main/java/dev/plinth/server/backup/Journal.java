package dev.plinth.server.backup;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.ChangeListener;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.server.backup.archive.Chunk;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.RecordFormat;
import dev.plinth.server.backup.ownership.OwnLog;
import dev.plinth.server.replication.consensus.ApplyLoop;
import dev.plinth.walio.io.Clock;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Records in memory what the latest log entries have written to the database, in the format in
 * which the backup uploads changes. Every member keeps a journal, so a new leader has the changes
 * that the old one did not upload.
 *
 * <p>A <em>row</em> is a changed key of a bucket, with its value. A {@link Moment} identifies the
 * store's state after an entry.
 *
 * <p>The journal is a ring buffer, and never makes the apply loop wait for an upload: new entries
 * overwrite the oldest. An entry costs a checksum of its data and one copy of its rows. Where
 * changes are missing, the journal has a <em>hole</em>: an entry that has no rows, and has the size
 * {@link #HOLE}.
 *
 * <p>Any thread may read. A reader copies without the lock, and then checks with the lock that
 * nothing was overwritten in the meantime.
 */
public final class Journal implements ChangeListener, OwnLog {
    /**
     * An entry may take at most the ring's capacity divided by this. A larger one leaves a hole.
     */
    private static final int ENTRY_SIZE_DIVISOR = 4;

    /**
     * The size in the header of a hole. It says that changes are missing up to the header's moment.
     */
    static final int HOLE = -1;

    /**
     * The place after an entry: the entry's moment, and the position in the ring at which the next
     * entry begins.
     */
    record Place(Moment moment, long position) {}

    /**
     * Entries that were read.
     *
     * @param end the place after them
     */
    record Batch(Chunk content, Place end) {}

    private record Row(SchemaBucket bucket, byte[] key, byte @Nullable [] value) {}

    private final Supplier<Backend> backend;
    private final KeyValueStore store;
    private final Clock clock;

    // Guarded by the backend's apply lock.
    private final List<Row> rows = new ArrayList<>();
    private final CRC32C crc = new CRC32C();
    private final byte[] revisionKey =
            RevisionKey.encode(/* main= */ 0, /* sub= */ 0, /* tombstone= */ true);
    private final MemorySegment revisionKeyMemory = MemorySegment.ofArray(revisionKey);
    private final Revisions revisionMeasurer = this::measureRevision;
    private final Revisions revisionAppender = this::appendRevision;
    private long entryBytes;

    // Guarded by this.
    private final RingBuffer ring;
    private final ByteBuffer header = ByteBuffer.allocate(RecordFormat.ENTRY_HEADER_BYTES);
    private final MemorySegment headerMemory = MemorySegment.ofArray(header.array());
    private Backend observedBackend;
    private long oldestPosition;
    private long newestPosition = -1;
    private long lastHolePosition = -1;

    /**
     * The <em>tail</em> is the latest entries, which are saved for a restart. It will next begin at
     * this position. Whenever the newest entry is a quarter of {@link #savedBytesMax} ahead, this
     * position moves there.
     */
    private long nextTailStart;

    /**
     * The position at which the {@link #tail} begins: the previous value of {@link #nextTailStart}.
     */
    private long tailStart;

    /** The place after the last entry that {@link #trim} has dropped. */
    private @Nullable Place afterLastTrimmed;

    private volatile Runnable beforeCheckpoint = () -> {};
    private volatile Runnable afterEntry = () -> {};

    /**
     * Creates a journal before the first entry is applied.
     *
     * @param memory where to keep the entries
     */
    public Journal(
            Supplier<Backend> backend, KeyValueStore store, Clock clock, MemorySegment memory) {
        this(backend, store, clock, new RingBuffer.Flat(memory));
    }

    Journal(Supplier<Backend> backend, KeyValueStore store, Clock clock, RingBuffer ring) {
        this.backend = backend;
        this.store = store;
        this.clock = clock;
        this.ring = ring;
        this.observedBackend = backend.get();
        observedBackend.onChange(this);
    }

    /** Returns an applier that also records each entry. */
    public ApplyLoop.EntryApplier recordingApplier(ApplyLoop.EntryApplier applier) {
        return (data, offset, length, isNewer) -> {
            Backend current = observeCurrentBackend();
            long revisionBefore = store.currentRevision();
            // Take the time before the entry is applied. On the leader, it then lies between the
            // client's request and the response.
            long millis = clock.wallMillis();
            applier.apply(data, offset, length, isNewer);
            crc.reset();
            crc.update(data, offset, length);
            record(current, revisionBefore, (int) crc.getValue(), millis);
            afterEntry.run();
        };
    }

    /**
     * Returns the current database. If a leader's snapshot has replaced it, this listens to the new
     * one, and records a hole for the skipped changes.
     */
    private synchronized Backend observeCurrentBackend() {
        if (isBackendReplaced()) {
            observedBackend = backend.get();
            observedBackend.onChange(this);
            rows.clear();
            beginEntry(
                    HOLE, /* index= */ 0, /* checksum= */ 0, /* revision= */ 0, clock.wallMillis());
        }
        return observedBackend;
    }

    /** Whether a leader's snapshot has replaced the database since the last entry. */
    @SuppressWarnings("ReferenceEquality")
    private boolean isBackendReplaced() {
        return backend.get() != observedBackend;
    }

    /**
     * Collects a changed row until its entry is recorded. Rows from outside of an entry, such as a
     * change of members, go with the next entry.
     */
    @Override
    public void changed(SchemaBucket bucket, byte[] key, byte @Nullable [] value) {
        rows.add(new Row(bucket, key, value));
    }

    @Override
    public void beforeCheckpoint() {
        beforeCheckpoint.run();
    }

    /**
     * Sets the action that runs after each entry, on the apply loop and without this journal's
     * lock.
     */
    void onEntry(Runnable action) {
        afterEntry = action;
    }

    /** Sets what runs before each checkpoint of the database. */
    void onCheckpoint(Runnable action) {
        beforeCheckpoint = action;
    }

    /**
     * Appends the entry that has just been applied: first the revisions of its keys, then its other
     * rows. It measures them first, because the header has the size.
     */
    private synchronized void record(Backend from, long revisionBefore, int checksum, long millis) {
        long revision = store.currentRevision();
        entryBytes = RecordFormat.ENTRY_HEADER_BYTES;
        for (int i = 0; i < rows.size(); i++) {
            Row row = rows.get(i);
            entryBytes +=
                    RecordFormat.ROW_HEADER_BYTES
                            + row.key.length
                            + (row.value == null ? 0 : row.value.length);
        }
        for (long main = revisionBefore + 1; main <= revision; main++) {
            from.visitRevision(main, revisionMeasurer);
        }
        boolean fits = entryBytes <= ring.capacity() / ENTRY_SIZE_DIVISOR;
        beginEntry(
                fits ? (int) entryBytes : HOLE, from.applyingIndex(), checksum, revision, millis);
        for (long main = revisionBefore + 1; fits && main <= revision; main++) {
            from.visitRevision(main, revisionAppender);
        }
        for (int i = 0; fits && i < rows.size(); i++) {
            appendRow(rows.get(i));
        }
        rows.clear();
    }

    private void measureRevision(
            long main, int sub, boolean tombstone, MemorySegment memory, int at, int length) {
        entryBytes += RecordFormat.ROW_HEADER_BYTES + keyBytes(tombstone) + length;
    }

    private void appendRevision(
            long main, int sub, boolean tombstone, MemorySegment memory, int at, int length) {
        RecordFormat.putRowHeader(header.clear(), SchemaBucket.KEY, keyBytes(tombstone), length);
        ring.append(headerMemory, 0, RecordFormat.ROW_HEADER_BYTES);
        // revisionKey always ends with the mark of a tombstone. For a put, the shorter length
        // leaves the mark out.
        RevisionKey.write(revisionKey, main, sub);
        ring.append(revisionKeyMemory, 0, keyBytes(tombstone));
        ring.append(memory, at, length);
    }

    private static int keyBytes(boolean tombstone) {
        return tombstone ? RevisionKey.TOMBSTONE_BYTES : RevisionKey.PUT_BYTES;
    }

    private void appendRow(Row row) {
        byte[] value = row.value;
        int valueBytes = value == null ? RecordFormat.DELETED : value.length;
        RecordFormat.putRowHeader(header.clear(), row.bucket, row.key.length, valueBytes);
        ring.append(headerMemory, 0, RecordFormat.ROW_HEADER_BYTES);
        ring.append(MemorySegment.ofArray(row.key), 0, row.key.length);
        if (value != null) {
            ring.append(MemorySegment.ofArray(value), 0, value.length);
        }
    }

    /** Makes room for an entry and writes its header. */
    private void beginEntry(int size, long index, int checksum, long revision, long millis) {
        while (ring.end() + Math.max(size, RecordFormat.ENTRY_HEADER_BYTES) - oldestPosition
                > ring.capacity()) {
            oldestPosition = loadHeaderAndSkip(oldestPosition);
        }
        ring.release(oldestPosition);
        newestPosition = ring.end();
        lastHolePosition = size == HOLE ? newestPosition : lastHolePosition;
        if (newestPosition - nextTailStart >= ring.savedBytesMax() / ENTRY_SIZE_DIVISOR) {
            tailStart = nextTailStart;
            nextTailStart = newestPosition;
        }
        RecordFormat.putEntryHeader(header.clear(), size, index, checksum, revision, millis);
        ring.append(headerMemory, 0, RecordFormat.ENTRY_HEADER_BYTES);
    }

    /**
     * Adds an entry that was saved before a restart. Call this only before the first entry is
     * applied.
     *
     * @param content all its rows; null if they are lost
     */
    synchronized void restore(Moment moment, @Nullable Chunk content) {
        int size = content == null ? HOLE : RecordFormat.ENTRY_HEADER_BYTES + content.length();
        boolean fits = size <= ring.capacity() / ENTRY_SIZE_DIVISOR;
        beginEntry(
                fits ? size : HOLE,
                moment.index(),
                moment.checksum(),
                moment.revision(),
                moment.millis());
        if (fits && content != null) {
            ring.append(MemorySegment.ofArray(content.bytes()), 0, content.length());
        }
    }

    synchronized void clear() {
        oldestPosition = ring.end();
        tailStart = oldestPosition;
        nextTailStart = oldestPosition;
        newestPosition = -1;
        afterLastTrimmed = null;
        ring.release(oldestPosition);
    }

    synchronized long heldBytes() {
        return ring.end() - oldestPosition;
    }

    /**
     * Drops the oldest entries until at most {@code keptBytes} are left, and returns the freed
     * bytes.
     *
     * @param beforeMillis only entries from before this time are dropped
     */
    synchronized long trim(long keptBytes, long beforeMillis) {
        long from = oldestPosition;
        while (ring.end() - oldestPosition > keptBytes) {
            Place next = placeAfter(oldestPosition);
            if (next.moment().millis() >= beforeMillis) {
                break;
            }
            afterLastTrimmed = next;
            oldestPosition = next.position();
        }
        ring.release(oldestPosition);
        return oldestPosition - from;
    }

    /**
     * The range of positions of the latest entries, which {@link JournalFile} saves. It has at
     * least a quarter of {@link Journal#savedBytesMax}, once the journal has that much.
     *
     * @param index the journal has all entries up to this one
     */
    record Tail(long from, long to, long index) {}

    synchronized Tail tail() {
        return new Tail(
                Math.max(tailStart, oldestPosition), ring.end(), observedBackend.consistentIndex());
    }

    /**
     * Copies bytes from a position of the ring. Returns false if they have been overwritten, so
     * that the copy is invalid.
     */
    boolean copy(long position, byte[] target, int length) {
        ring.read(position, MemorySegment.ofArray(target), length);
        synchronized (this) {
            return position >= oldestPosition;
        }
    }

    /**
     * How many of the latest bytes the journal will probably keep, whatever other journals need.
     */
    long expectedCapacity() {
        return ring.expectedCapacity();
    }

    /** How many of the latest bytes {@link JournalFile} should carry over a restart. */
    long savedBytesMax() {
        return ring.savedBytesMax();
    }

    /** Reads the start of an entry into {@link #header}. Returns the position of the next one. */
    private long loadHeaderAndSkip(long position) {
        ring.read(position, headerMemory, RecordFormat.ENTRY_HEADER_BYTES);
        return position + Math.max(header.getInt(0), RecordFormat.ENTRY_HEADER_BYTES);
    }

    private Place placeAfter(long position) {
        long next = loadHeaderAndSkip(position);
        return new Place(RecordFormat.moment(header, 0), next);
    }

    private @Nullable Place afterNewest() {
        return newestPosition < oldestPosition ? afterLastTrimmed : placeAfter(newestPosition);
    }

    /**
     * Returns the place after the newest entry, which matches the current database; null if no
     * entry has been applied to that database yet.
     */
    synchronized @Nullable Place end() {
        Place end = isBackendReplaced() ? null : afterNewest();
        return end == null || end.moment().index() == 0 ? null : end;
    }

    /**
     * Like {@link #end}, but first waits for an entry that is being applied. The proposer of an
     * entry gets its result before the journal has the entry, and would otherwise miss it.
     */
    @Nullable Place awaitEnd() {
        Backend current = backend.get();
        // This only serves to take the backend's apply lock.
        current.beginMaintenance();
        try {
            return end();
        } finally {
            current.endMaintenance();
        }
    }

    long appliedIndex() {
        return backend.get().consistentIndex();
    }

    /** The place after an entry, if this member has applied the same one and still has it. */
    synchronized @Nullable Place find(Moment wanted) {
        Place last = afterNewest();
        if (last == null || last.moment().index() < wanted.index()) {
            return null;
        }
        if (afterLastTrimmed != null
                && afterLastTrimmed.position() == oldestPosition
                && afterLastTrimmed.moment().isSameEntry(wanted)) {
            return new Place(wanted, oldestPosition);
        }
        for (long at = oldestPosition; at < ring.end(); ) {
            at = loadHeaderAndSkip(at);
            Moment moment = RecordFormat.moment(header, 0);
            if (moment.index() >= wanted.index()) {
                return moment.isSameEntry(wanted) ? new Place(wanted, at) : null;
            }
        }
        return null;
    }

    @Override
    public boolean contains(Moment entry) {
        return find(entry) != null;
    }

    @Override
    public synchronized boolean contradicts(Moment entry) {
        Neighbors around = neighbors(entry.index());
        Moment before = around.before();
        Moment after = around.after();
        if (before != null && before.index() == entry.index()) {
            return !before.isSameEntry(entry);
        }
        // Between two adjacent entries, the log has only those that no journal records.
        return around.areAdjacent()
                || (before != null && before.revision() > entry.revision())
                || (after != null && after.revision() < entry.revision());
    }

    @Override
    public synchronized long revisionAt(long index) {
        Neighbors around = neighbors(index);
        Moment before = around.before();
        return before != null && (before.index() == index || around.areAdjacent())
                ? before.revision()
                : 0;
    }

    /**
     * The journal's entries around an index.
     *
     * @param before the last entry up to the index; null if there is none
     * @param after the first later entry; null if there is none
     * @param areAdjacent whether both exist, and no changes are missing between them
     */
    private record Neighbors(
            @Nullable Moment before, @Nullable Moment after, boolean areAdjacent) {}

    private Neighbors neighbors(long index) {
        Moment before = null;
        boolean followsHole = false;
        for (long at = oldestPosition; at < ring.end(); ) {
            at = loadHeaderAndSkip(at);
            Moment moment = RecordFormat.moment(header, 0);
            boolean isHole = header.getInt(0) == HOLE;
            if (moment.index() > index) {
                return new Neighbors(before, moment, before != null && !isHole && !followsHole);
            }
            // The hole for a leader's snapshot has no moment.
            followsHole = moment.index() == 0;
            before = followsHole ? before : moment;
        }
        return new Neighbors(before, /* after= */ null, /* areAdjacent= */ false);
    }

    /** Whether the journal has all changes since a place. */
    synchronized boolean hasAllAfter(Place place) {
        return place.position() >= oldestPosition && place.position() > lastHolePosition;
    }

    synchronized long bytesAfter(Place place) {
        return ring.end() - place.position();
    }

    /** Whether the entries after a place should be read now, because more may overwrite them. */
    boolean needsEarlyUpload(Place place, int batchBytes) {
        return bytesAfter(place) >= Math.min(batchBytes, ring.capacity() / ENTRY_SIZE_DIVISOR);
    }

    /**
     * Reads the entries after a place. There must be at least one.
     *
     * @param bytesMax how many bytes to read at most; this limit must fall on a boundary between
     *     entries
     * @param buffer receives as many entries as fit. If even the first one does not fit, a new
     *     array is used instead
     * @return null if the next change is not in the journal
     */
    @Nullable Batch read(Place from, long bytesMax, byte[] buffer) {
        int firstEntryBytes;
        synchronized (this) {
            if (from.position() < oldestPosition) {
                return null;
            }
            loadHeaderAndSkip(from.position());
            firstEntryBytes = header.getInt(0);
        }
        if (firstEntryBytes == HOLE) {
            return null;
        }
        byte[] target = firstEntryBytes > buffer.length ? new byte[firstEntryBytes] : buffer;
        int length = (int) Math.min(bytesMax, target.length);
        if (!copy(from.position(), target, length)) {
            return null;
        }
        ByteBuffer content = ByteBuffer.wrap(target);
        int lastEntryStart = 0;
        int end = firstEntryBytes;
        // Take whole entries up to the first hole. Each header begins with the entry's size.
        while (length - end >= RecordFormat.ENTRY_HEADER_BYTES
                && content.getInt(end) != HOLE
                && content.getInt(end) <= length - end) {
            lastEntryStart = end;
            end += content.getInt(end);
        }
        return new Batch(
                new Chunk(target, end),
                new Place(RecordFormat.moment(content, lastEntryStart), from.position() + end));
    }
}
