package dev.plinth.walio;

import dev.plinth.walio.io.AllocateMode;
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
import org.jspecify.annotations.Nullable;

/**
 * Prepares the next segment in advance: a durable file full of zeros. A commit then only overwrites
 * blocks and changes no metadata.
 *
 * <p>Reserving space with fallocate is not enough: each block must be marked as written on first
 * use, so nearly every sync would commit the file system's journal. The zeros are written in small
 * pieces that wait while a commit is running. If the log needs the segment before it is finished,
 * the rest is only reserved. Released segments are recycled. Their blocks stay allocated, so the
 * log keeps its space even when the disk fills up.
 *
 * <p>{@link #step} does one piece of work. One thread calls it: the log's filler thread, or the
 * caller of {@link #take} if there is no filler. Any thread may call the other methods.
 */
final class SegmentAllocator implements AutoCloseable {
    private static final System.Logger LOG = System.getLogger("dev.plinth.walio");
    private static final int PIECE_BYTES = 256 * 1024;

    /** A device that zeroes a range itself only changes its tables. */
    private static final int DEVICE_PIECE_BYTES = 4 << 20;

    /** How long a piece waits for a running commit before it goes ahead anyway. */
    private static final long YIELD_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(2);

    private static final long YIELD_POLL_NANOS = TimeUnit.MICROSECONDS.toNanos(50);
    private static final long FULL_DISK_RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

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
    private interface Chore {
        void run() throws IOException;
    }

    private final Disk disk;
    private final Path directory;
    private final WalOptions options;
    private final WritePathChoice choice;
    private final BooleanSupplier isCommitRunning;
    private final MemorySegment zeros = Arena.ofAuto().allocate(PIECE_BYTES, 4096);

    private final ReentrantLock lock = new ReentrantLock();
    private final Condition changed = lock.newCondition();
    private final Deque<Path> recyclable = new ArrayDeque<>();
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

    /** Whether the device has zeroed the last piece. */
    private boolean doesDeviceZero;

    private @Nullable Thread thread;

    SegmentAllocator(
            Disk disk,
            Path directory,
            WalOptions options,
            WritePathChoice choice,
            BooleanSupplier isCommitRunning) {
        this.disk = disk;
        this.directory = directory;
        this.options = options;
        this.choice = choice;
        this.isCommitRunning = isCommitRunning;
    }

    /**
     * Each released segment gets a unique name, because the filler may still be recycling one when
     * the next arrives.
     */
    static String recycledName(Path segment) {
        return "recycled-" + segment.getFileName() + ".tmp";
    }

    /** Removes temporary files that a crashed process left behind. */
    void removeLeftovers() throws IOException {
        for (String name : disk.list(directory)) {
            if (name.matches("[01]\\.tmp|(recycled|probe)-.*\\.tmp")) {
                disk.unlink(directory.resolve(name));
            }
        }
    }

    /** Starts the filler thread if the options ask for one. */
    void start() {
        if (options.backgroundFiller()) {
            thread = Thread.ofPlatform().name("wal-filler").daemon().start(this::run);
        }
    }

    private void run() {
        try {
            while (awaitWork()) {
                step();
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

    private boolean awaitWork() {
        lock.lock();
        try {
            while (!isClosed && (isOutOfSpace || !hasWork())) {
                if (isOutOfSpace) {
                    // Nothing signals that space has become free, so check again periodically.
                    if (changed.awaitNanos(FULL_DISK_RETRY_NANOS) <= 0) {
                        isOutOfSpace = false;
                    }
                } else {
                    changed.await();
                }
            }
            return !isClosed;
        } catch (InterruptedException e) {
            return false;
        } finally {
            lock.unlock();
        }
    }

    private boolean hasWork() {
        return ready == null || !chores.isEmpty();
    }

    /** Does the next piece of work. Returns false if there is none. */
    boolean step() throws IOException {
        Chore chore;
        boolean isNextWanted;
        boolean isHurriedNow;
        lock.lock();
        try {
            isNextWanted = ready == null;
            isHurriedNow = isHurried;
            // Chores come first, unless the log is waiting for the next segment.
            chore = isNextWanted && isHurriedNow ? null : chores.poll();
        } finally {
            lock.unlock();
        }
        if (chore != null) {
            chore.run();
        } else if (isNextWanted) {
            prepare(isHurriedNow);
        } else {
            return false;
        }
        return true;
    }

    private void prepare(boolean hurried) throws IOException {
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
            } else if (current.zeroedTo < options.segmentBytes()) {
                zeroPiece(current, hurried);
                return;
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
        Path reused;
        lock.lock();
        try {
            reused = recyclable.poll();
        } finally {
            lock.unlock();
        }
        // Two names take turns: the log may not have renamed the segment that it took last. So a
        // failed attempt must not use up a name.
        Path name = directory.resolve(published % 2 + ".tmp");
        if (reused != null) {
            disk.rename(reused, name);
        }
        SegmentFile file = SegmentFile.create(disk, name, choice.path(), options.sync());
        try {
            DiskFile writer = file.writer();
            if (reused == null) {
                // A leftover file of a crashed process may still contain a segment's head.
                writer.ftruncate(0);
            } else if (writer.size() > options.segmentBytes()) {
                writer.ftruncate(options.segmentBytes());
            }
            reserve(writer);
            return new Draft(name, file, reused != null);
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

    private void zeroPiece(Draft current, boolean hurried) throws IOException {
        if (!hurried && options.backgroundFiller()) {
            yieldToCommits();
        }
        DiskFile writer = current.file.writer();
        long rest = options.segmentBytes() - current.zeroedTo;
        long length = Math.min(DEVICE_PIECE_BYTES, rest);
        if (!zeroOnDevice(current, length)) {
            length = Math.min(PIECE_BYTES, rest);
            writer.pwrite(zeros.asSlice(0, length), current.zeroedTo);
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
                step();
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

    private void add(Chore chore) throws IOException {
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

    boolean wantsRecycled() {
        lock.lock();
        try {
            return !isClosed && options.zeroAhead() && recyclable.isEmpty();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Accepts a released segment for recycling.
     *
     * @param segment must already be renamed, durably, so that it no longer has a segment's name.
     *     It is overwritten piece by piece, and a crash would otherwise leave a log with holes
     * @return false if one is already waiting, so the caller should delete this file
     */
    boolean recycle(Path segment) {
        lock.lock();
        try {
            if (isClosed || !options.zeroAhead() || !recyclable.isEmpty()) {
                return false;
            }
            recyclable.add(segment);
            isOutOfSpace = false;
            changed.signalAll();
            return true;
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
        for (Path segment : recyclable) {
            disk.unlink(segment);
        }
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
