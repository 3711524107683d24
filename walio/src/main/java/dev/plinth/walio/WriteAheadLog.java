package dev.plinth.walio;

import dev.plinth.walio.frame.Frame;
import dev.plinth.walio.frame.ReplayPoints;
import dev.plinth.walio.io.Check;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The write-ahead log, in etcd's format. It stores raft's entries and hard state, in a series of
 * files called segments. It also stores <em>snapshot marks</em>, after which a restart may begin
 * its replay.
 *
 * <p>One thread, the log writer, appends the records of a batch and then commits them. A commit is
 * a single write that returns once the data is on stable storage. Meanwhile, other threads queue
 * the entries that the log writer appends next. That is the whole group commit: it adds no delay on
 * an idle member. Nobody may acknowledge an appended record before {@link #commit} returns.
 *
 * <p><b>Layout of the tail.</b> There is no padding between batches, so a batch starts in the block
 * where the previous one ended:
 *
 * <pre>
 *   | block            | block            | block            |
 *   | durable ...  NNNN|NNNNNNNNNNNNNNNNNN|NNNN 000000000000 | zeros ...
 *                  ^ first byte of the new batch   ^ zeros up to the block's end
 * </pre>
 *
 * <p>A commit writes whole blocks, so it rewrites the durable bytes at the start of the first one.
 * <b>Why this cannot lose acknowledged data:</b> a disk writes a sector completely or not at all.
 * After a power loss, each sector of that block is either the old or the new version, and both
 * start with the same durable bytes. Only records of the unfinished commit can be torn. The reader
 * finds zeros there, or a record containing a sector of zeros, and stops at the last complete
 * record. This argument requires that only one write is in flight at a time.
 *
 * <p><b>Failure.</b> After a failed write or sync, nobody knows what is on the disk, and a retry
 * may report success for lost data. So the log fences itself: every later call throws {@link
 * WalFencedException}, and the process must exit.
 *
 * <p>A record costs one copy and one crc pass, with no allocation and no system call. A commit
 * costs one system call. A new segment (every 64 MB) costs another write and two syncs of the
 * directory. Background work, called the <em>filler</em>, fills it with zeros in advance.
 *
 * <p>An {@linkplain WalOptions#isElastic elastic} log has no fixed segment size: its segments grow
 * with its load. It becomes small again through {@link #review}, {@link #shrink} and {@link
 * #purge}.
 *
 * <p>Only one thread at a time may call {@code append…}, {@link #commit}, {@link #shrink} and
 * {@link #close}. The other methods document their own rules.
 */
public final class WriteAheadLog implements AutoCloseable {
    /**
     * An elastic log is oversized if its locked segments together take more than this many times
     * the segment size that suits its load.
     */
    private static final int OVERSIZE_FACTOR = 8;

    private final Clock clock;
    private final LogDirectory directory;
    private final WalOptions options;
    private final byte[] metadata;
    private @Nullable Replay replay;
    private final CommitTimer timer = new CommitTimer();
    private final SegmentAllocator allocator;
    private final HeldSegments heldSegments;
    private final TailWriter tail;
    private final SegmentRotation rotation;
    private final SegmentPurge purge;

    /** The first failure of a write or sync; null while the log is usable. */
    private final AtomicReference<@Nullable Throwable> fenceCause = new AtomicReference<>();

    /**
     * Index of the last entry or snapshot mark that was appended. The next segment is named after
     * the following index.
     */
    private long lastSavedIndex;

    private volatile SnapshotMark newestMark = SnapshotMark.START;

    /** Places in the current segment to which a later {@link #resume} may skip. */
    private final ReplayPoints replayPoints = new ReplayPoints();

    private volatile @Nullable ClosedLog closedLog;

    private volatile boolean isClosed;

    private WriteAheadLog(
            Disk disk,
            Clock clock,
            LogDirectory directory,
            WalOptions options,
            byte[] metadata,
            Replay replay,
            SegmentAllocator allocator,
            HeldSegments heldSegments) {
        this.clock = clock;
        this.directory = directory;
        this.options = options;
        this.metadata = metadata.clone();
        this.replay = replay;
        this.allocator = allocator;
        this.heldSegments = heldSegments;
        this.tail = new TailWriter(clock, timer, options, heldSegments.lastFile());
        this.rotation =
                new SegmentRotation(
                        disk,
                        clock,
                        directory,
                        options.observer(),
                        this.metadata,
                        allocator,
                        heldSegments,
                        tail);
        this.purge = new SegmentPurge(disk, directory, options, allocator, heldSegments);
    }

    // ---- creating and opening ----

    /** Whether a directory contains a log. */
    public static boolean exists(Disk disk, Path directory) throws IOException {
        return new LogDirectory(disk, directory).hasLog();
    }

    /**
     * Creates a log that contains the metadata and the snapshot mark of index 0. Durable on return.
     *
     * @param directory created if it does not exist; its parent must exist
     * @param metadata encoded etcdserverpb.Metadata
     * @throws WalException with kind ALREADY_EXISTS
     */
    public static WriteAheadLog create(
            Disk disk, Clock clock, Path directory, byte[] metadata, WalOptions options)
            throws IOException {
        WriteAheadLog log = createAtFirstCommit(disk, clock, directory, metadata, options);
        try {
            log.rotation.renameFirstSegment();
            return log;
        } catch (IOException | RuntimeException e) {
            log.fence(e); // so that close() does not write
            closeSuppressed(log, e);
            throw e;
        }
    }

    /**
     * Like {@link #create}, but the log only exists once the first records are committed. A crash
     * or {@link #close} before that leaves none. This is for a log that is useless without its
     * first records, such as the entries that add a new cluster's first members.
     */
    public static WriteAheadLog createAtFirstCommit(
            Disk disk, Clock clock, Path directory, byte[] metadata, WalOptions options)
            throws IOException {
        LogDirectory logDirectory = new LogDirectory(disk, directory);
        if (logDirectory.hasLog()) {
            throw WalException.in(
                    WalException.Kind.ALREADY_EXISTS,
                    directory,
                    WalException.Kind.ALREADY_EXISTS.text() + ": a log in " + directory);
        }
        if (!disk.exists(directory)) {
            disk.createDirectory(directory, Disk.OWNER_DIRECTORY);
        }
        TemporaryFiles.requireNoCreator(disk, directory);
        TemporaryFiles.removeLeftovers(disk, directory);
        WritePathChoice choice =
                WritePathChoice.choose(
                        disk, clock, directory, options, WritePathChoice.CREATE_LIMIT_NANOS);
        SegmentAllocator allocator = new SegmentAllocator(disk, clock, directory, options, choice);
        WriteAheadLog log = null;
        try {
            allocator.start(/* logPosition= */ 0, /* fileBytes= */ 0);
            SegmentAllocator.PreparedSegment first = allocator.takeFullyZeroed();
            HeldSegments held = new HeldSegments();
            held.add(new SegmentName(/* sequence= */ 0, /* firstIndex= */ 0), first.file());
            Replay emptyReplay = new Replay(SnapshotMark.START);
            log =
                    new WriteAheadLog(
                            disk,
                            clock,
                            logDirectory,
                            options,
                            metadata,
                            emptyReplay,
                            allocator,
                            held);
            log.writeInitialRecords(first.path());
            return log;
        } catch (IOException | RuntimeException e) {
            if (log != null) {
                log.fence(e); // so that close() does not write
            }
            closeSuppressed(log != null ? log : allocator, e);
            throw e;
        }
    }

    /**
     * Durably writes the first records of a new log. Its segment keeps the temporary name for now.
     */
    private void writeInitialRecords(Path temporary) throws IOException {
        rotation.putHead(SnapshotMark.START);
        writeBuffer();
        rotation.setTemporaryPath(temporary);
    }

    /**
     * Opens an existing log for appending. Replays it from a snapshot to the end and repairs a torn
     * tail; the next record goes after the last one.
     *
     * @param from where replay begins: a mark from {@link SnapshotMarks#valid}, or {@link
     *     SnapshotMark#START}
     * @param requiredIndex the last entry that the database has applied, which the log must
     *     contain; 0 for no requirement. If the log ends earlier, this call fails and leaves it
     *     unchanged
     * @throws WalException if anything is wrong with the log
     */
    public static WriteAheadLog open(
            Disk disk,
            Clock clock,
            Path directory,
            SnapshotMark from,
            long requiredIndex,
            WalOptions options)
            throws IOException {
        LogDirectory logDirectory = new LogDirectory(disk, directory);
        Recovery recovery = Recovery.run(disk, logDirectory, from, requiredIndex);
        return open(disk, clock, logDirectory, recovery, options);
    }

    /**
     * Opens a log that another process has just closed. This skips what only a crash or a failed
     * sync makes necessary, and does not notice damage before the entries that it needs.
     *
     * @param requiredIndex the last entry that the database has applied, which the log must
     *     contain; 0 for no requirement
     * @return empty if the log is not as described, or damaged. It is then unchanged, and the
     *     caller falls back to {@link #open}
     */
    public static Optional<WriteAheadLog> resume(
            Disk disk,
            Clock clock,
            Path directory,
            ClosedLog closed,
            long requiredIndex,
            WalOptions options)
            throws IOException {
        LogDirectory logDirectory = new LogDirectory(disk, directory);
        Recovery recovery = Recovery.resume(disk, logDirectory, closed, requiredIndex);
        if (recovery == null) {
            return Optional.empty();
        }

        return Optional.of(open(disk, clock, logDirectory, recovery, options));
    }

    private static WriteAheadLog open(
            Disk disk,
            Clock clock,
            LogDirectory logDirectory,
            Recovery recovery,
            WalOptions options)
            throws IOException {
        Path directory = logDirectory.path();
        HeldSegments held = new HeldSegments();
        SegmentAllocator allocator = null;
        WriteAheadLog log = null;
        try {
            TemporaryFiles.removeLeftovers(disk, directory); // first, in case the disk is full
            recovery.clearTail(options.smallestSegmentBytes());
            WritePathChoice choice =
                    WritePathChoice.choose(
                            disk, clock, directory, options, WritePathChoice.OPEN_LIMIT_NANOS);
            allocator = new SegmentAllocator(disk, clock, directory, options, choice);
            held.adopt(disk, recovery, allocator.writePathChoice().path(), options.sync());
            log =
                    new WriteAheadLog(
                            disk,
                            clock,
                            logDirectory,
                            options,
                            recovery.replay().requireMetadata(directory),
                            recovery.replay(),
                            allocator,
                            held);
            log.continueAfterRecovery(recovery, recovery.replay());
            allocator.start(log.position(), recovery.lastFile().size());
            return log;
        } catch (IOException | RuntimeException e) {
            if (log != null) {
                log.fence(e); // so that close() does not write
            }
            AutoCloseable opened = log != null ? log : allocator;
            if (opened != null) {
                closeSuppressed(opened, e);
            }
            LogDirectory.closeAll(recovery.files(), e);
            throw e;
        }
    }

    private static void closeSuppressed(AutoCloseable resource, Exception reason) {
        try {
            resource.close();
        } catch (Exception e) {
            reason.addSuppressed(e);
        }
    }

    /** Prepares a recovered log for appending after its last record. */
    private void continueAfterRecovery(Recovery recovery, Replay replayed) throws IOException {
        tail.continueAfter(recovery.lastFile(), recovery.endOffset(), recovery.crc());
        lastSavedIndex = replayed.lastSavedIndex();
        newestMark = replayed.snapshot();
        replayed.state().ifPresent(state -> rotation.rememberState(state.bytes()));
        if (recovery.endOffset() == 0) {
            // If syncs are off, a power loss can leave an empty segment. Without its first records
            // (the crc, the metadata and the hard state), no later start could read from it.
            rotation.putHead(/* mark= */ null);
        }
        replayPoints.recordPosition(position(), tail.crc(), lastSavedIndex);
    }

    /**
     * The log's content at the time it was opened; empty for a new log.
     *
     * @throws IllegalStateException after {@link #forgetReplay}
     */
    public Replay replay() {
        Replay found = replay;
        if (found == null) {
            throw new IllegalStateException("the replayed content is no longer in memory");
        }
        return found;
    }

    /** Releases the memory of {@link #replay}, which contains every entry. */
    public void forgetReplay() {
        replay = null;
    }

    /** The data of the metadata record. */
    public byte[] metadata() {
        return metadata.clone();
    }

    // ---- appending ----

    /**
     * Appends an entry.
     *
     * @param index its index in the raft log
     * @param entry contains the encoded raftpb.Entry, which is stored unchanged
     */
    public void appendEntry(long index, byte[] entry, int offset, int length) throws IOException {
        makeRoom(length);
        tail.put(Frame.TYPE_ENTRY, entry, offset, length);
        lastSavedIndex = index;
    }

    /**
     * Like {@link #appendEntry(long, byte[], int, int)}, for an entry in two pieces: the start of
     * {@code head}, followed by a part of {@code rest}.
     */
    public void appendEntry(
            long index, byte[] head, int headLength, byte[] rest, int offset, int length)
            throws IOException {
        makeRoom(Math.addExact(headLength, length));
        tail.put(Frame.TYPE_ENTRY, head, headLength, rest, offset, length);
        lastSavedIndex = index;
    }

    /** Like {@link #appendEntry(long, byte[], int, int)}, but from native memory. */
    public void appendEntry(long index, MemorySegment entry, long offset, int length)
            throws IOException {
        makeRoom(length);
        tail.put(Frame.TYPE_ENTRY, entry, offset, length);
        lastSavedIndex = index;
    }

    /**
     * Appends a hard state. If only its commit index changed, there is no need to call {@link
     * #commit} for it: the next batch will include it.
     *
     * @param state encoded raftpb.HardState, stored unchanged; the caller may reuse the array
     */
    public void appendState(byte[] state) throws IOException {
        makeRoom(state.length);
        replayPoints.recordHardStateAt(position());
        tail.put(Frame.TYPE_STATE, state, 0, state.length);
        rotation.rememberState(state);
    }

    /**
     * Appends a snapshot mark. The snapshot file must already be durable.
     *
     * @throws IllegalArgumentException if the mark is older than the newest one in the log. A later
     *     start would begin at the old mark, and miss entries that were released for the newer one
     */
    public void appendSnapshot(SnapshotMark mark) throws IOException {
        if (mark.index() != 0 && mark.confState() == null) {
            throw new IllegalArgumentException(
                    "Saved (not-initial) snapshot is missing ConfState: index " + mark.index());
        }
        if (Long.compareUnsigned(mark.index(), newestMark.index()) < 0) {
            throw new IllegalArgumentException(
                    String.format(
                            Locale.ROOT,
                            "snapshot mark at index %d is older than the newest one at index %d",
                            mark.index(),
                            newestMark.index()));
        }
        byte[] data = RecordCodec.encode(mark);
        makeRoom(data.length);
        tail.put(Frame.TYPE_SNAPSHOT, data, 0, data.length);
        newestMark = mark;
        if (Long.compareUnsigned(mark.index(), lastSavedIndex) > 0) {
            lastSavedIndex = mark.index();
        }
    }

    /** Makes all appended records durable. Does nothing if there are none. */
    public void commit() throws IOException {
        requireUsable();
        if (hasUncommitted()) {
            writeBuffer();
            try {
                rotation.renameFirstSegment();
            } catch (IOException | RuntimeException | Error e) {
                throw fence(e);
            }
        }
    }

    /** Whether there are records that the next commit will write. */
    public boolean hasUncommitted() {
        return tail.hasUncommitted();
    }

    /**
     * Starts a new segment if this one is full and all of it is durable. Writes the buffer early if
     * the record does not fit. No new segment starts while the first one still has its temporary
     * name ({@link #createAtFirstCommit}).
     */
    private void makeRoom(int dataBytes) throws IOException {
        requireUsable();
        if (!hasUncommitted()
                && rotation.hasFinalName()
                && position() >= allocator.sizes().currentBytes()) {
            startNewSegment(/* isShrinking= */ false, /* mark= */ null);
        }
        if (!tail.hasRoomFor(dataBytes) && hasUncommitted()) {
            writeBuffer();
        }
    }

    /** File offset of the next record in the current segment. */
    long position() {
        return tail.position();
    }

    private void writeBuffer() throws IOException {
        try {
            tail.commit();
        } catch (IOException | RuntimeException | Error e) {
            throw fence(e);
        }
        allocator.onCommit(position());
        replayPoints.recordPosition(position(), tail.crc(), lastSavedIndex);
    }

    /**
     * Starts a new segment.
     *
     * @param isShrinking whether an elastic log leaves its segment before it is full, to continue
     *     in a smaller one
     * @param mark null, or a snapshot mark that no entry follows. The new segment then repeats the
     *     mark, and has its index in its name, so that a start from there needs no older segment
     */
    private void startNewSegment(boolean isShrinking, @Nullable SnapshotMark mark)
            throws IOException {
        Check.that(!hasUncommitted(), "a segment ends with records that are not written");
        try {
            purge.purgeToLimit();
            replayPoints.clear();
            rotation.rotate(isShrinking, mark == null ? lastSavedIndex + 1 : mark.index(), mark);
        } catch (IOException | RuntimeException | Error e) {
            throw fence(e);
        }
    }

    // ---- shrinking ----

    /** What a {@link #review} has found. */
    public enum Load {
        /** The log is as large as its load needs, or that is not known yet. */
        BUSY,
        /** The log writes little, and its files are small. */
        QUIET,
        /** Its files are much larger than its load needs. */
        OVERSIZED
    }

    /**
     * Compares the log's size with what it has written since the last call. Call this about twice a
     * minute. Any thread except the log writer, because it may wait for the disk.
     */
    public Load review() throws IOException {
        if (!options.isElastic()) {
            return Load.BUSY;
        }
        allocator.measureSuitableSize();
        long suitableBytes = allocator.sizes().suitableBytes();
        if (allocator.isTooLarge()
                || (suitableBytes < options.segmentBytes()
                        && heldSegments.bytes() > OVERSIZE_FACTOR * suitableBytes)) {
            return Load.OVERSIZED;
        }
        return suitableBytes == options.quietSegmentBytes() ? Load.QUIET : Load.BUSY;
    }

    /**
     * Commits, and makes the buffer of an elastic log small. If its segment is too large, the log
     * continues in a smaller one. If the log ends with a snapshot mark at {@code durableIndex}, it
     * starts a new segment and releases all older ones. {@link #releaseTo} could release those only
     * after further entries.
     *
     * @param durableIndex the caller needs no entry up to here any more, and the log's hard state
     *     says that they are committed; 0 keeps all segments
     */
    public void shrink(long durableIndex) throws IOException {
        commit();
        if (!options.isElastic() || !rotation.hasFinalName()) {
            return;
        }
        SnapshotMark mark = newestMark;
        if (durableIndex != 0
                && mark.index() == durableIndex
                && lastSavedIndex == durableIndex
                && mark.confState() != null) {
            startNewSegment(/* isShrinking= */ true, mark);
            HeldSegments.closeFiles(heldSegments.releaseAllButLast());
        } else if (allocator.isTooLarge()) {
            startNewSegment(/* isShrinking= */ true, /* mark= */ null);
        }
        tail.shrink();
    }

    /**
     * Returns the <em>filler</em>, with which the caller prepares the next segment on its own
     * threads. Without a filler, the log prepares each segment when it needs it. Any thread.
     *
     * @param wakeUp runs on any thread when the filler has work
     * @throws IllegalStateException if the log has a filler thread
     */
    public SegmentFiller filler(Runnable wakeUp) {
        allocator.setDriver(wakeUp);
        return new SegmentFiller(allocator);
    }

    /** The size of the current segment. In an elastic log, it shows the load. Any thread. */
    public long segmentBytes() {
        return allocator.sizes().currentBytes();
    }

    // ---- failure ----

    private void requireUsable() throws WalFencedException {
        Throwable failed = fenceCause.get();
        if (failed != null) {
            throw new WalFencedException(failed);
        }
        if (isClosed) {
            throw new IllegalStateException("the log is closed");
        }
    }

    /** Makes all later writes fail. Returns the exception for the caller to throw. */
    private WalFencedException fence(Throwable failed) {
        fenceCause.compareAndSet(null, failed);
        return new WalFencedException(failed);
    }

    /** Whether a write has failed, so that the process must exit. Any thread. */
    public boolean isFenced() {
        return fenceCause.get() != null;
    }

    // ---- status and purge ----

    /**
     * How long the running commit has taken so far, in nanoseconds; 0 if none is running. Any
     * thread.
     */
    public long commitRunningNanos() {
        return timer.runningNanos(clock.monotonicNanos());
    }

    /**
     * The nanoseconds since the start of the last finished commit; {@link Long#MAX_VALUE} if none
     * has finished since the log was opened. Any thread.
     */
    public long lastCommitAgeNanos() {
        return timer.nanosSinceLastCommitStart(clock.monotonicNanos());
    }

    /**
     * Whether there is no space for the next segment, so the disk is about to be full. The current
     * segment still accepts writes until it is full. Any thread.
     */
    public boolean isOutOfSpace() {
        return allocator.isOutOfSpace();
    }

    /**
     * Reports when the filler's thread begins and ends each piece of work, in monotonic
     * nanoseconds. The first report may be an end. Any thread.
     */
    public void observeFiller(LongConsumer begin, LongConsumer end) {
        allocator.setWorkListeners(begin, end);
    }

    /** How the log writes its commits, and the measurements behind that choice. Any thread. */
    public WritePathChoice writePath() {
        return allocator.writePathChoice();
    }

    /**
     * Paths of the segments this process has locked, from the oldest to the current one. Any
     * thread.
     */
    public List<Path> segments() {
        return heldSegments.names().stream().map(directory::resolve).toList();
    }

    /**
     * Unlocks the segments that replay from {@code index} does not need, so that {@link #purge} can
     * delete them right away. The last segment that starts below the index stays locked. Any
     * thread.
     */
    public void releaseTo(long index) throws IOException {
        purge.releaseTo(index);
    }

    /**
     * Limits the files of an elastic log. A new segment takes at most an eighth of the limit. While
     * the files take more than half of it, released segments are deleted without waiting for a
     * {@link #purge}. So the log stays within the limit if the caller calls {@link #releaseTo} each
     * time it has written a quarter of the limit. Any thread.
     *
     * @param bytes gives the limit, which may change. Any thread may call it
     * @throws IllegalStateException if the log is not elastic
     */
    public void limitTo(LongSupplier bytes) {
        if (!options.isElastic()) {
            throw new IllegalStateException("only an elastic log has a limit");
        }
        allocator.setSizeLimit(bytes);
    }

    /**
     * Deletes the oldest segments until at most {@code segmentsMax} are left; 0 keeps all. Stops at
     * the first segment that this or another process has locked. The filler then frees their space
     * in steps. A file that somebody has hard-linked or opened keeps its content. Any thread except
     * the log writer, because it may wait for the disk.
     *
     * <p>An elastic log may keep fewer. If its last {@link #review} has found that a smaller
     * segment size is enough, the kept bytes are limited to {@code 2 * segmentsMax} times that
     * size.
     *
     * @return the deleted files
     */
    public List<Path> purge(int segmentsMax) throws IOException {
        return purge.run(segmentsMax);
    }

    /**
     * Commits pending records, stops the filler thread and closes the files. A log from {@link
     * #createAtFirstCommit} that has had no commit is deleted instead. Closing twice does nothing.
     */
    @Override
    public void close() throws IOException {
        if (isClosed) {
            return;
        }
        try {
            if (!isFenced()) {
                if (rotation.hasFinalName()) {
                    commit();
                    closedLog = options.sync() ? describeForResume() : null;
                } else {
                    rotation.removeIfTemporary();
                }
            }
        } finally {
            isClosed = true;
            purge.stopLimitPurges();
            tail.free();
            try {
                allocator.close();
            } finally {
                // If the switch to a new segment has failed, only the tail writer has that file.
                // Otherwise it is closed twice, which is harmless.
                try (SegmentFile _ = tail.file()) {
                    heldSegments.closeAll();
                }
            }
        }
    }

    /**
     * What a process knows about a log that it has closed after all its syncs had succeeded. With
     * it, {@link #resume} reads little more than the entries after the newest snapshot mark. It is
     * only valid until the machine restarts, so never store it.
     *
     * @param markIndex the index of the newest snapshot mark
     * @param markTerm its term
     * @param segment the file name of the last segment
     * @param replayOffset the offset in that segment to which a replay from the mark can skip, once
     *     it has read the metadata; 0 if none is known
     * @param replayCrc the running crc before that record
     * @param endOffset the end of the last record
     */
    public record ClosedLog(
            long markIndex,
            long markTerm,
            String segment,
            long replayOffset,
            int replayCrc,
            long endOffset) {}

    private ClosedLog describeForResume() {
        SnapshotMark mark = newestMark;
        ReplayPoints.Point point = replayPoints.forMark(mark.index());
        return new ClosedLog(
                mark.index(),
                mark.term(),
                rotation.tailName().fileName(),
                point.offset(),
                point.crc(),
                position());
    }

    /**
     * What {@link #resume} needs. Empty before {@link #close}, after a failed write, and if syncs
     * are off. Any thread.
     */
    public Optional<ClosedLog> closedLog() {
        return Optional.ofNullable(closedLog);
    }

    /** The index of the newest snapshot mark, which may not be durable yet. Any thread. */
    public long markIndex() {
        return newestMark.index();
    }

    @Override
    public String toString() {
        return directory.path()
                + " at "
                + rotation.tailName().fileName()
                + ":"
                + position()
                + " ("
                + tail.file().writePath().label()
                + (isFenced() ? ", fenced" : "")
                + ")";
    }
}
