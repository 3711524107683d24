package dev.plinth.walio;

import dev.plinth.walio.io.AllocateMode;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Prepares the next segment in advance: a durable file full of zeros. A commit then only overwrites
 * blocks and changes no metadata.
 *
 * <p>Reserving space with fallocate is not enough: each block must be marked as written on first
 * use, so nearly every sync would commit the file system's journal. The zeros are written in small
 * pieces, each just after a commit ({@link FillPace}). If the log needs the segment before it is
 * finished, the rest is only reserved. Purged segments are recycled ({@link SpareSegments}). Their
 * blocks stay allocated, so the log keeps its space even when the disk fills up. They need zeros
 * too: only by these can a reader tell a torn write from damage.
 *
 * <p>One thread prepares the segments: the log's filler thread, or the caller of {@link #take} if
 * there is no filler. Any thread may call the other methods.
 */
final class SegmentAllocator implements AutoCloseable {
    private static final System.Logger LOG = System.getLogger("dev.plinth.walio");

    /** A device that zeroes a range itself only changes its tables. */
    private static final int DEVICE_PIECE_BYTES = 4 << 20;

    /** How long a piece waits for a running commit before it goes ahead anyway. */
    private static final long YIELD_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(2);

    private static final long YIELD_POLL_NANOS = TimeUnit.MICROSECONDS.toNanos(50);
    private static final long FULL_DISK_RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The pause between two steps that shrink a spare file. */
    static final long SHRINK_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** An unfinished segment. */
    private static final class Draft {
        final Path path;
        final SegmentFile file;
        final boolean isRecycled;
        long zeroedTo;

        Draft(Path path, SegmentFile file, boolean isRecycled) {
            this.isRecycled = isRecycled;
            this.path = path;
            this.file = file;
        }
    }

    /** The next segment, locked and still under its temporary name. */
    record Prepared(Path path, SegmentFile file) {}

    /** A small job for the filler thread. */
    interface Chore {
        void run() throws IOException;
    }

    private final Disk disk;
    private final Clock clock;
    private final Path directory;
    private final WalOptions options;
    private final WritePathChoice choice;
    private final BooleanSupplier isCommitRunning;
    private final MemorySegment zeros = Arena.ofAuto().allocate(FillPace.LARGE_PIECE_BYTES, 4096);
    private final FillPace pace;
    private final SpareSegments spares;

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private final Deque<Chore> chores = new ArrayDeque<>();
    private @Nullable Draft draft;
    private @Nullable Prepared ready;
    private @Nullable Throwable failure;

    /** Whether the log takes the next segment even if it is not fully zeroed. */
    private boolean isHurried;

    /** Whether the log is blocked until the next segment is ready. */
    private boolean isAwaited;

    private boolean isOutOfSpace;
    private boolean isClosed;
    private int published;
    private long shrunkNanos;

    /** Whether the device has zeroed the last piece. */
    private boolean doesDeviceZero;

    private @Nullable Thread thread;
    private volatile LongConsumer onBegin = _ -> {};
    private volatile LongConsumer onEnd = _ -> {};

    SegmentAllocator(
            Disk disk,
            Clock clock,
            Path directory,
            WalOptions options,
            WritePathChoice choice,
            BooleanSupplier isCommitRunning) {
        this.disk = disk;
        this.clock = clock;
        this.directory = directory;
        this.options = options;
        this.choice = choice;
        this.isCommitRunning = isCommitRunning;
        this.pace = new FillPace(options.segmentBytes());
        this.spares = new SpareSegments(disk);
        this.shrunkNanos = clock.monotonicNanos();
    }

    /** Removes temporary files that a crashed process left behind. */
    static void removeLeftovers(Disk disk, Path directory) throws IOException {
        for (String name : disk.list(directory)) {
            if (name.matches("[01]\\.tmp|(recycled|probe)-.*\\.tmp")) {
                disk.unlink(directory.resolve(name));
            }
        }
    }

    /**
     * Starts the filler thread if the options ask for one.
     *
     * @param logPosition where the log is in its current segment
     */
    void start(long logPosition) {
        pace.begin(logPosition);
        if (options.backgroundFiller()) {
            thread = Thread.ofPlatform().name("wal-filler").daemon().start(this::run);
        }
    }

    /** See {@link WriteAheadLog#observeFiller}. */
    void observe(LongConsumer begin, LongConsumer end) {
        onEnd = end;
        onBegin = begin;
    }

    private void run() {
        try {
            for (Chore work = awaitWork(); work != null; work = awaitWork()) {
                onBegin.accept(clock.monotonicNanos());
                work.run();
                onEnd.accept(clock.monotonicNanos());
            }
        } catch (IOException | RuntimeException | Error e) {
            lock.lock();
            try {
                failure = e;
                changed.signalAll();
            } finally {
                lock.unlock();
            }
        }
    }

    /** Returns null when the log is closed. */
    private @Nullable Chore awaitWork() {
        lock.lock();
        try {
            while (!isClosed) {
                Chore work = dueWork();
                if (work != null) {
                    return work;
                }
                if (isOutOfSpace) {
                    // Nothing signals that space has become free, so check again periodically.
                    if (changed.awaitNanos(FULL_DISK_RETRY_NANOS) <= 0) {
                        isOutOfSpace = false;
                    }
                } else if (spares.hasSurplus()) {
                    var _ = changed.awaitNanos(SHRINK_PAUSE_NANOS);
                } else if (ready == null) {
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

    /** Chores come first, unless the log is waiting for the next segment. Needs the lock. */
    private @Nullable Chore dueWork() {
        boolean isNextWanted = ready == null && !isOutOfSpace;
        if (isNextWanted && isAwaited) {
            boolean hurried = isHurried;
            return () -> prepare(hurried, FillPace.LARGE_PIECE_BYTES);
        }
        if (!chores.isEmpty()) {
            return chores.poll();
        }
        long now = clock.monotonicNanos();
        if (spares.hasSurplus() && now - shrunkNanos >= SHRINK_PAUSE_NANOS) {
            return this::shrinkSpare;
        }
        int pieceBytes = isNextWanted ? pace.takePiece(draft == null ? 0 : draft.zeroedTo, now) : 0;
        return pieceBytes == 0 ? null : () -> prepare(false, pieceBytes);
    }

    /** Does one piece of the filler's work, for tests. Returns false if none is due. */
    boolean step() throws IOException {
        Chore work;
        lock.lock();
        try {
            work = dueWork();
        } finally {
            lock.unlock();
        }
        if (work != null) {
            work.run();
        }
        return work != null;
    }

    /** Call this after each commit, with the offset at which it has ended. */
    void committed(long logPosition) {
        if (pace.advanceTo(logPosition)) {
            lock.lock();
            try {
                changed.signalAll();
            } finally {
                lock.unlock();
            }
        }
    }

    private void shrinkSpare() throws IOException {
        yieldToCommits();
        spares.shrink();
        shrunkNanos = clock.monotonicNanos();
    }

    private void prepare(boolean hurried, int pieceBytes) throws IOException {
        try {
            if (draft == null) {
                draft = openDraft();
            }
            Draft current = draft;
            // The first piece is zeroed even in a hurry, because the next commits go there.
            if (hurried && options.backgroundFiller() && current.zeroedTo > 0) {
                reserveRest(current);
            } else if (!options.zeroAhead()) {
                reserveRest(current);
            } else {
                zeroPiece(current, hurried, pieceBytes);
                if (current.zeroedTo < options.segmentBytes()) {
                    return;
                }
            }
            current.file.writer().fsync();
            publish(new Prepared(current.path, current.file));
        } catch (PosixException e) {
            if (e.errno() != Errno.ENOSPC && e.errno() != Errno.EDQUOT) {
                throw e;
            }
            giveUp(e);
        }
    }

    private Draft openDraft() throws IOException {
        // Two names take turns: the log may not have renamed the segment that it took last. So a
        // failed attempt must not use up a name.
        Path name = directory.resolve(published % 2 + ".tmp");
        boolean isRecycled = spares.takeAs(name);
        SegmentFile file = SegmentFile.create(disk, name, choice.path(), options.sync());
        try {
            DiskFile writer = file.writer();
            if (!isRecycled) {
                // A leftover file of a crashed process may still contain a segment's head.
                writer.ftruncate(0);
            } else if (writer.size() > options.segmentBytes()) {
                writer.ftruncate(options.segmentBytes());
            }
            reserve(writer);
            return new Draft(name, file, isRecycled);
        } catch (IOException | RuntimeException e) {
            file.close();
            disk.unlink(name);
            throw e;
        }
    }

    private void reserve(DiskFile writer) throws IOException {
        try {
            writer.fallocate(AllocateMode.EXTEND, 0, options.segmentBytes());
        } catch (PosixException e) {
            if (e.errno() != Errno.EOPNOTSUPP) {
                throw e;
            }
            writer.ftruncate(options.segmentBytes());
        }
    }

    private void zeroPiece(Draft current, boolean hurried, int pieceBytes) throws IOException {
        if (!hurried && options.backgroundFiller()) {
            yieldToCommits();
        }
        DiskFile writer = current.file.writer();
        long rest = options.segmentBytes() - current.zeroedTo;
        long length = Math.min(DEVICE_PIECE_BYTES, rest);
        if (!zeroOnDevice(current, length)) {
            length = Math.min(pieceBytes, rest);
            writer.pwrite(zeros.asSlice(0, length), current.zeroedTo);
            if (!current.file.path().isDirect()) {
                // Otherwise, the last sync would send the whole segment to the device at once.
                writer.startWriteback(current.zeroedTo, length);
                writer.awaitWriteback(current.zeroedTo, length);
            }
        }
        current.zeroedTo += length;
    }

    /** Returns false if we must write the zeros ourselves. Each new file tries it again. */
    private boolean zeroOnDevice(Draft current, long length) throws IOException {
        if (!doesDeviceZero && (current.isRecycled || current.zeroedTo > 0)) {
            return false;
        }
        DiskFile writer = current.file.writer();
        if (current.isRecycled) {
            // Old records must not survive if a file system skips blocks that count as written.
            writer.fallocate(AllocateMode.ZERO_RANGE, current.zeroedTo, length);
        }
        doesDeviceZero = writer.writeZeroes(current.zeroedTo, length);
        return doesDeviceZero;
    }

    /**
     * Waits for a running commit, so that it does not queue behind our write. The wait is bounded,
     * so that the filler makes progress under load.
     */
    private void yieldToCommits() {
        for (long waited = 0;
                waited < YIELD_NANOS_MAX && isCommitRunning.getAsBoolean();
                waited += YIELD_POLL_NANOS) {
            LockSupport.parkNanos(YIELD_POLL_NANOS);
        }
    }

    /**
     * Reserves the part that is not zeroed yet. Truncates it first, because a recycled segment
     * still has old records there.
     */
    private void reserveRest(Draft current) throws IOException {
        current.file.writer().ftruncate(current.zeroedTo);
        reserve(current.file.writer());
        if (options.zeroAhead()) {
            options.observer().fellBackToReservedSpace();
        }
    }

    private void publish(Prepared prepared) {
        lock.lock();
        try {
            draft = null;
            ready = prepared;
            published++;
            pace.end();
            isHurried = false;
            isOutOfSpace = false;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    private void giveUp(PosixException reason) throws IOException {
        Draft abandoned = draft;
        draft = null;
        if (abandoned != null) {
            abandoned.file.close();
            disk.unlink(abandoned.path);
        }
        LOG.log(
                System.Logger.Level.WARNING,
                "failed to preallocate space when creating a new WAL: size={0}, error={1}",
                Long.toString(options.segmentBytes()),
                reason.getMessage());
        lock.lock();
        try {
            isOutOfSpace = true;
            pace.end();
        } finally {
            lock.unlock();
        }
        options.observer().ranOutOfSpace(); // before the thread waiting for the segment fails
        lock.lock();
        try {
            if (isAwaited || !options.backgroundFiller()) {
                failure = reason;
            }
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    WritePathChoice writePath() {
        return choice;
    }

    /**
     * Returns the next segment immediately. If it is not fully zeroed yet, the rest is only
     * reserved.
     */
    Prepared take() throws IOException {
        return take(true);
    }

    /** Returns the next segment once it is fully zeroed. */
    Prepared takeComplete() throws IOException {
        return take(false);
    }

    private Prepared take(boolean hurry) throws IOException {
        if (!options.backgroundFiller()) {
            while (ready == null && failure == null) {
                prepare(false, FillPace.LARGE_PIECE_BYTES);
            }
        }
        lock.lock();
        try {
            isHurried = hurry && ready == null;
            isAwaited = true;
            isOutOfSpace = false; // so that the filler tries again immediately
            changed.signalAll();
            while (ready == null) {
                if (failure != null) {
                    throw new IOException("no space or file for the next segment", failure);
                }
                if (isClosed) {
                    throw new IllegalStateException("the log is closed");
                }
                changed.awaitUninterruptibly();
            }
            isAwaited = false;
            Prepared taken = ready;
            ready = null;
            pace.begin(0);
            changed.signalAll();
            return taken;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Schedules truncation of a complete segment to the end of its last record, as etcd leaves it.
     * Not urgent: readers accept zeros after the last record.
     */
    void trim(SegmentFile file, long exactSize) throws IOException {
        add(() -> file.writer().ftruncate(exactSize));
    }

    /** Closes a segment after all jobs scheduled for it. */
    void release(SegmentFile file) throws IOException {
        add(file::close);
    }

    /** Leaves work to the filler thread, if there is one. */
    void add(Chore chore) throws IOException {
        if (!options.backgroundFiller()) {
            chore.run();
            return;
        }
        lock.lock();
        try {
            chores.add(chore);
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** Whether the next purged segment should go to {@link #recycle}. */
    boolean wantsRecycled() {
        return options.zeroAhead() && spares.hasRoom();
    }

    /** Call this before each purge, even if it finds nothing. */
    void beginPurge() throws IOException {
        spares.beginPurge(isOutOfSpace() || !hasSpaceForSpares());
        sparesChanged(false);
    }

    private boolean hasSpaceForSpares() throws IOException {
        try {
            return disk.fileSystem(directory).availableBytes()
                    >= SpareSegments.FILES_MAX * options.segmentBytes();
        } catch (PosixException _) {
            return false; // The purge works without this figure.
        }
    }

    /** Reuses or deletes a purged segment, see {@link SpareSegments#offer}. */
    void recycle(Path file) throws IOException {
        if (!spares.offer(file)) {
            disk.unlink(file);
        }
        sparesChanged(true);
    }

    private void sparesChanged(boolean hasNewSpace) throws IOException {
        while (!options.backgroundFiller() && spares.shrink()) {
            // Nobody else would do it.
        }
        lock.lock();
        try {
            isOutOfSpace &= !hasNewSpace;
            changed.signalAll();
        } finally {
            lock.unlock();
        }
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
        Draft unfinished = draft;
        Prepared unused = ready;
        draft = null;
        ready = null;
        if (unfinished != null) {
            unfinished.file.close();
            disk.unlink(unfinished.path);
        }
        if (unused != null) {
            unused.file.close();
            disk.unlink(unused.path);
        }
        spares.close();
        for (Chore chore : chores) {
            chore.run();
        }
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
