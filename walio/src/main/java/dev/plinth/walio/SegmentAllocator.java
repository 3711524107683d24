package dev.plinth.walio;

import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Prepares the next segment of the write-ahead log in advance: a durable file full of zeros. A
 * commit then only overwrites blocks and changes no metadata.
 *
 * <p>Reserving space with fallocate is not enough: each block must be marked as written on first
 * use, so nearly every sync would commit the file system's journal. The zeros are written in small
 * pieces, each just after a commit ({@link FillPace}). If the log needs the segment before it is
 * finished, the rest is only reserved.
 *
 * <p>Each segment is a new file. Reusing a purged file would save nothing: it would need zeros too,
 * because only zeros let a reader tell a torn write from damage. Also, another program may still
 * have it open or linked.
 *
 * <p>An <em>elastic</em> log adapts the size of its segments to its write rate ({@link
 * SegmentSizes}).
 *
 * <p>The <em>filler</em> is the background work of this class: it writes the zeros, and frees the
 * purged files ({@link PurgedSegments}). It runs on the log's filler thread, if there is one.
 * Otherwise a <em>driver</em>, which is an outside caller, runs it through {@link #step}, and the
 * log writer finishes it in {@link #take}. Only one thread at a time does this work. Any thread may
 * call the other methods.
 */
final class SegmentAllocator implements AutoCloseable {
    private static final System.Logger LOG = System.getLogger("dev.plinth.walio");

    private static final long FULL_DISK_RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The segments of an elastic log may be this many times larger than its write rate needs. */
    private static final int OVERSIZE_FACTOR_MAX = 4;

    /** A segment takes at most the log's size limit divided by this number. */
    static final int LIMIT_DIVISOR = 8;

    /** The next segment, locked and still under its temporary name. */
    record PreparedSegment(Path path, SegmentFile file, long bytes) {}

    /** A small task for the filler, such as writing one piece of zeros or running a purge. */
    interface Task {
        void run() throws IOException;
    }

    private final Disk disk;
    private final Clock clock;
    private final Path directory;
    private final WalOptions options;
    private final WritePathChoice writePathChoice;
    private final SegmentSizes sizes;
    private final FillPace pace;
    private final PurgedSegments purged;

    /** Held during each piece of work if there is no filler thread. Taken before {@link #lock}. */
    private final ReentrantLock workLock = new ReentrantLock();

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private final Deque<Task> tasks = new ArrayDeque<>();

    /** The next segment while it is being zeroed; otherwise null. */
    private volatile @Nullable SegmentDraft draft;

    /** The next segment once it is finished, until the log takes it; otherwise null. */
    private @Nullable PreparedSegment readySegment;

    private @Nullable Throwable failure;

    /** Whether the log takes the next segment even if it is not fully zeroed. */
    private boolean acceptsPartlyZeroed;

    /** Whether the log is blocked until the next segment is ready. */
    private boolean isLogWaiting;

    private boolean isOutOfSpace;
    private boolean isClosed;

    /** How many segments have been finished. It selects the next temporary name. */
    private int finishedSegments;

    /**
     * The largest size for the next segment. It is only limited during {@link #takeSmaller}.
     * Guarded by {@link #workLock}.
     */
    private long nextBytesMax = Long.MAX_VALUE;

    private long lastShrinkNanos;
    private long outOfSpaceSinceNanos;

    /**
     * Whether the device itself has produced the zeros of the last piece, so that they did not have
     * to be written.
     */
    private boolean wasZeroedByDevice;

    private @Nullable Thread thread;

    /** Wakes the driver; null if there is none. */
    private volatile @Nullable Runnable driverWakeUp;

    /** Gives the size limit for all files of an elastic log, in bytes. */
    private volatile LongSupplier sizeLimit = () -> Long.MAX_VALUE;

    private volatile LongConsumer onWorkBegin = _ -> {};
    private volatile LongConsumer onWorkEnd = _ -> {};

    SegmentAllocator(
            Disk disk,
            Clock clock,
            Path directory,
            WalOptions options,
            WritePathChoice writePathChoice) {
        this.disk = disk;
        this.clock = clock;
        this.directory = directory;
        this.options = options;
        this.writePathChoice = writePathChoice;
        this.sizes = new SegmentSizes(options, clock.monotonicNanos());
        this.pace = new FillPace(sizes.currentBytes(), options.isElastic());
        this.purged = new PurgedSegments(options.segmentBytes());
        this.lastShrinkNanos = clock.monotonicNanos();
    }

    /**
     * Starts the filler thread if the options ask for one.
     *
     * @param logPosition where the log is in its current segment
     * @param fileBytes the size of that segment
     */
    void start(long logPosition, long fileBytes) {
        sizes.recordOpened(fileBytes, logPosition);
        pace.setSegmentSizes(sizes.currentBytes(), sizes.currentBytes());
        pace.begin(logPosition);
        if (options.backgroundFiller()) {
            thread = Thread.ofPlatform().name("wal-filler").daemon().start(this::run);
        }
    }

    /**
     * Declares that an outside caller runs {@link #step}. {@code wakeUp} tells it that there is
     * work.
     */
    void setDriver(Runnable wakeUp) {
        if (options.backgroundFiller()) {
            throw new IllegalStateException("the log has a filler thread");
        }
        driverWakeUp = wakeUp;
    }

    /** Whether the work runs in the background: on the filler thread, or by a driver. */
    private boolean worksInBackground() {
        return options.backgroundFiller() || driverWakeUp != null;
    }

    /** Tells the driver, if there is one, that there may be work. Call this without the lock. */
    private void wakeDriver() {
        Runnable wakeUp = driverWakeUp;
        if (wakeUp != null) {
            wakeUp.run();
        }
    }

    void setSizeLimit(LongSupplier bytes) {
        sizeLimit = bytes;
    }

    /**
     * The level for messages about new and purged segments. It is low for elastic logs: their small
     * segments come and go many times a second, and a process may have a thousand such logs.
     */
    System.Logger.Level segmentLogLevel() {
        return options.isElastic() ? System.Logger.Level.DEBUG : System.Logger.Level.INFO;
    }

    long limitBytes() {
        return sizeLimit.getAsLong();
    }

    SegmentSizes sizes() {
        return sizes;
    }

    /**
     * Sets the listeners that get the time at which each piece of the filler's work begins and
     * ends.
     */
    void setWorkListeners(LongConsumer begin, LongConsumer end) {
        onWorkEnd = end;
        onWorkBegin = begin;
    }

    private void run() {
        try {
            for (Task work = awaitWork(); work != null; work = awaitWork()) {
                runObserved(work);
            }
        } catch (IOException | RuntimeException | Error e) {
            fail(e);
        }
    }

    private void runObserved(Task work) throws IOException {
        onWorkBegin.accept(clock.monotonicNanos());
        work.run();
        onWorkEnd.accept(clock.monotonicNanos());
    }

    private void fail(Throwable cause) {
        lock.lock();
        try {
            failure = cause;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Waits until the filler thread has work, and returns it. Returns null when the log is closed.
     */
    private @Nullable Task awaitWork() {
        lock.lock();
        try {
            while (!isClosed) {
                Task work = dueWork();
                if (work != null) {
                    return work;
                }
                if (isOutOfSpace) {
                    // Nothing signals that space has become free, so check again periodically.
                    if (changed.awaitNanos(FULL_DISK_RETRY_NANOS) <= 0) {
                        isOutOfSpace = false;
                    }
                } else if (!purged.isEmpty()) {
                    var _ = changed.awaitNanos(PurgedSegments.PAUSE_NANOS);
                } else if (readySegment == null) {
                    var _ = changed.awaitNanos(FillPace.IDLE_NANOS);
                } else {
                    changed.await();
                }
            }
            return null;
        } catch (InterruptedException e) {
            return null;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Returns the filler's next piece of work, or null if none is due. Queued tasks come first,
     * unless the log is waiting for the next segment. Needs the lock.
     */
    private @Nullable Task dueWork() {
        boolean isNextWanted = readySegment == null && !isOutOfSpace;
        if (isNextWanted && isLogWaiting) {
            boolean finishesNow = acceptsPartlyZeroed;
            return () -> advanceDraft(finishesNow, FillPace.LARGE_PIECE_BYTES);
        }
        if (!tasks.isEmpty()) {
            return tasks.poll();
        }
        long now = clock.monotonicNanos();
        if (!purged.isEmpty() && now - lastShrinkNanos >= PurgedSegments.PAUSE_NANOS) {
            return this::shrinkPurged;
        }
        return isNextWanted ? dueZeroingWork(now) : null;
    }

    private @Nullable Task dueZeroingWork(long now) {
        SegmentDraft current = draft;
        long zeroedTo = current == null ? 0 : current.zeroedTo();
        if (pace.shouldStopZeroing(zeroedTo)) {
            return () -> advanceDraft(/* finishesNow= */ true, FillPace.LARGE_PIECE_BYTES);
        }
        int pieceBytes = pace.takePiece(zeroedTo, now);
        return pieceBytes > 0 ? () -> advanceDraft(/* finishesNow= */ false, pieceBytes) : null;
    }

    /** Does one piece of the filler's work. Returns false if none is due. */
    boolean step() throws IOException {
        if (!workLock.tryLock()) {
            return false; // The log writer is in take(), and wakes the driver when it is done.
        }
        try {
            Task work = nextStep();
            if (work != null) {
                runObserved(work);
            }
            return work != null;
        } catch (IOException | RuntimeException | Error e) {
            fail(e);
            throw e;
        } finally {
            workLock.unlock();
        }
    }

    private @Nullable Task nextStep() {
        lock.lock();
        try {
            // After the retry interval, assume that there is space again.
            isOutOfSpace &= clock.monotonicNanos() - outOfSpaceSinceNanos < FULL_DISK_RETRY_NANOS;
            return isClosed || failure != null ? null : dueWork();
        } finally {
            lock.unlock();
        }
    }

    /** How long the caller of {@link #step} may sleep after a step without work. */
    long idleNanosMax() {
        lock.lock();
        try {
            if (!purged.isEmpty()) {
                return PurgedSegments.PAUSE_NANOS;
            }
            if (isOutOfSpace) {
                return FULL_DISK_RETRY_NANOS;
            }
            return readySegment == null && !options.isElastic()
                    ? FillPace.IDLE_NANOS
                    : Long.MAX_VALUE;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Wakes the filler if a piece of zeros is due. Call this after each commit, with the offset at
     * which it has ended.
     */
    void onCommit(long logPosition) {
        if (pace.advanceTo(logPosition)) {
            lock.lock();
            try {
                changed.signalAll();
            } finally {
                lock.unlock();
            }
            wakeDriver();
        }
    }

    private void shrinkPurged() {
        purged.shrink();
        lastShrinkNanos = clock.monotonicNanos();
    }

    /**
     * Zeroes one more piece of the next segment, and makes the segment ready once it is complete.
     *
     * @param finishesNow whether to finish the segment now, and leave the rest of it only reserved
     */
    private void advanceDraft(boolean finishesNow, int pieceBytes) throws IOException {
        try {
            if (draft == null) {
                draft = openDraft(chooseNextSegmentBytes());
            }
            SegmentDraft current = draft;
            // Skip the remaining zeros if the options want none, or if the segment must be finished
            // now. In the second case, still zero the first piece, because the next commits go
            // there.
            if (!options.zeroAhead()
                    || (finishesNow && worksInBackground() && current.zeroedTo() > 0)) {
                if (options.zeroAhead()) {
                    options.observer().fellBackToReservedSpace();
                }
            } else {
                wasZeroedByDevice = current.zeroPiece(pieceBytes, wasZeroedByDevice);
                if (current.zeroedTo() < current.bytes()) {
                    return;
                }
            }
            makeReady(current.finish());
        } catch (PosixException e) {
            abandonIfDiskFull(e);
        }
    }

    /** Chooses the size of the next segment. */
    private long chooseNextSegmentBytes() throws IOException {
        if (!options.isElastic()) {
            return options.segmentBytes();
        }
        long bytes = sizes.nextSegmentBytes(pace.position(), freeBytes(), clock.monotonicNanos());
        long allowed =
                Math.max(
                        options.smallestSegmentBytes(),
                        Long.highestOneBit(limitBytes() / LIMIT_DIVISOR));
        return Math.min(Math.min(bytes, allowed), nextBytesMax);
    }

    private SegmentDraft openDraft(long bytes) throws IOException {
        lock.lock();
        try {
            pace.setSegmentSizes(sizes.currentBytes(), bytes);
        } finally {
            lock.unlock();
        }
        // Alternate between two names, because the log may not have renamed the segment that it
        // took last. Only finished segments count, so that a retry uses the same name.
        Path name = TemporaryFiles.emptySegment(directory, finishedSegments);
        SegmentFile file = SegmentFile.create(disk, name, writePathChoice.path(), options.sync());
        try {
            return new SegmentDraft(name, file, bytes);
        } catch (IOException | RuntimeException e) {
            file.close();
            disk.unlink(name);
            throw e;
        }
    }

    private void makeReady(PreparedSegment prepared) {
        lock.lock();
        try {
            draft = null;
            readySegment = prepared;
            finishedSegments++;
            pace.end();
            acceptsPartlyZeroed = false;
            isOutOfSpace = false;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Abandons the draft if the disk is full, and throws any other error. */
    private void abandonIfDiskFull(PosixException reason) throws IOException {
        if (reason.errno() != Errno.ENOSPC && reason.errno() != Errno.EDQUOT) {
            throw reason;
        }
        PreparedSegment abandoned = draft == null ? null : draft.asPrepared();
        draft = null;
        if (abandoned != null) {
            abandoned.file().close();
            disk.unlink(abandoned.path());
        }
        if (purged.freeAll()) {
            return; // The next attempt has their space.
        }
        LOG.log(
                System.Logger.Level.WARNING,
                "failed to preallocate space when creating a new WAL: size={0}, error={1}",
                Long.toString(abandoned == null ? sizes.currentBytes() : abandoned.bytes()),
                reason.getMessage());
        lock.lock();
        try {
            isOutOfSpace = true;
            outOfSpaceSinceNanos = clock.monotonicNanos();
            pace.end();
        } finally {
            lock.unlock();
        }
        options.observer().ranOutOfSpace(); // before the thread waiting for the segment fails
        lock.lock();
        try {
            if (isLogWaiting) {
                failure = reason;
            }
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    WritePathChoice writePathChoice() {
        return writePathChoice;
    }

    /**
     * Returns the next segment as soon as possible. If the filler has not zeroed all of it yet, the
     * rest is only reserved. Without a filler thread or a driver, this call zeroes the whole
     * segment.
     */
    PreparedSegment take() throws IOException {
        return take(/* allowsPartlyZeroed= */ true);
    }

    /** Returns the next segment once it is fully zeroed. */
    PreparedSegment takeFullyZeroed() throws IOException {
        return take(/* allowsPartlyZeroed= */ false);
    }

    /**
     * Returns a segment that is no larger than the size that {@link #measureSuitableSize} has last
     * found. Call this only for an elastic log.
     */
    PreparedSegment takeSmaller() throws IOException {
        workLock.lock();
        try {
            nextBytesMax = sizes.suitableBytes();
            if (preparedBytes() > nextBytesMax) {
                discard(closeNextSegment().orElseThrow());
            }
            return take(/* allowsPartlyZeroed= */ true);
        } finally {
            nextBytesMax = Long.MAX_VALUE;
            workLock.unlock();
            wakeDriver();
        }
    }

    /** Deletes a segment that has only zeros. Like a purged one, it is freed in steps. */
    private void discard(Path unused) throws IOException {
        DiskFile file = disk.open(unused, /* mode= */ 0, OpenFlag.WRITE);
        try {
            disk.unlink(unused);
        } catch (IOException | RuntimeException e) {
            LogDirectory.closeAll(List.of(file), e);
            throw e;
        }
        free(file);
    }

    /** The size of the next segment, finished or not; 0 if none has been begun. */
    private long preparedBytes() {
        lock.lock();
        try {
            SegmentDraft unfinished = draft;
            return readySegment != null
                    ? readySegment.bytes()
                    : unfinished == null ? 0 : unfinished.bytes();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Measures the log's write rate since the last call, to find the segment size that suits it.
     */
    void measureSuitableSize() {
        sizes.review(pace.position(), clock.monotonicNanos());
    }

    /**
     * Whether the current or the next segment is much larger than the size that {@link
     * #measureSuitableSize} has last found.
     */
    boolean isTooLarge() {
        return Math.max(sizes.currentBytes(), preparedBytes())
                > OVERSIZE_FACTOR_MAX * sizes.suitableBytes();
    }

    private PreparedSegment take(boolean allowsPartlyZeroed) throws IOException {
        if (options.backgroundFiller()) {
            return awaitReady(allowsPartlyZeroed);
        }
        workLock.lock();
        try {
            lock.lock();
            try {
                isLogWaiting = true;
            } finally {
                lock.unlock();
            }
            while (readySegment == null && failure == null) {
                advanceDraft(allowsPartlyZeroed && worksInBackground(), FillPace.LARGE_PIECE_BYTES);
            }
            return awaitReady(allowsPartlyZeroed);
        } finally {
            workLock.unlock();
            wakeDriver();
        }
    }

    private PreparedSegment awaitReady(boolean allowsPartlyZeroed) throws IOException {
        lock.lock();
        try {
            acceptsPartlyZeroed = allowsPartlyZeroed && readySegment == null;
            isLogWaiting = true;
            isOutOfSpace = false; // so that the filler tries again immediately
            changed.signalAll();
            while (readySegment == null) {
                if (failure != null) {
                    throw new IOException("no space or file for the next segment", failure);
                }
                if (isClosed) {
                    throw new IllegalStateException("the log is closed");
                }
                changed.awaitUninterruptibly();
            }
            isLogWaiting = false;
            PreparedSegment taken = readySegment;
            readySegment = null;
            sizes.recordNewSegment(taken.bytes(), pace.position(), clock.monotonicNanos());
            pace.setSegmentSizes(taken.bytes(), taken.bytes());
            pace.begin(/* logPosition= */ 0);
            changed.signalAll();
            return taken;
        } finally {
            lock.unlock();
        }
    }

    /** Queues a task for the filler. Without a filler thread or a driver, runs the task at once. */
    void submit(Task task) throws IOException {
        if (!worksInBackground()) {
            task.run();
            return;
        }
        lock.lock();
        try {
            tasks.add(task);
            changed.signalAll();
        } finally {
            lock.unlock();
        }
        wakeDriver();
    }

    /**
     * Sets how many deleted files may wait to be freed, depending on the disk's free space. Call
     * this before each purge, even if that finds nothing.
     */
    void beginPurge() throws IOException {
        purged.beginPurge(isOutOfSpace() ? 0 : freeBytes() / options.segmentBytes());
    }

    /** The free space of the disk, or 0 if it is unknown. */
    private long freeBytes() throws IOException {
        try {
            return disk.fileSystem(directory).availableBytes();
        } catch (PosixException _) {
            return 0; // The log works without this figure.
        }
    }

    /** Frees the space of a deleted segment, see {@link PurgedSegments#add}. */
    void free(DiskFile file) {
        purged.add(file);
        while (!worksInBackground() && purged.shrink()) {
            // Free all of it now, because no background work would do it later.
        }
        lock.lock();
        try {
            isOutOfSpace = false;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
        wakeDriver();
    }

    /** Whether there was no space to create the next segment, so the disk is about to be full. */
    boolean isOutOfSpace() {
        lock.lock();
        try {
            return isOutOfSpace;
        } finally {
            lock.unlock();
        }
    }

    @Override
    public void close() throws IOException {
        lock.lock();
        try {
            isClosed = true;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
        joinThread();
        workLock.lock();
        try {
            purged.close();
            Optional<Path> unused = closeNextSegment();
            if (unused.isPresent()) {
                disk.unlink(unused.get());
            }
            for (Task task : tasks) {
                task.run();
            }
        } finally {
            workLock.unlock();
        }
    }

    /** Gives up the next segment, finished or not. Returns its file, if there is one. */
    private Optional<Path> closeNextSegment() throws IOException {
        SegmentDraft unfinished = draft;
        PreparedSegment unused;
        lock.lock();
        try {
            unused = unfinished == null ? readySegment : unfinished.asPrepared();
            draft = null;
            readySegment = null;
        } finally {
            lock.unlock();
        }
        if (unused == null) {
            return Optional.empty();
        }
        unused.file.close();
        return Optional.of(unused.path);
    }

    private void joinThread() {
        Thread filler = thread;
        if (filler != null) {
            boolean interrupted = false;
            while (filler.isAlive()) {
                try {
                    filler.join();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
