package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.threads.ReplicaThreads;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.FileStatus;
import dev.plinth.walio.io.FileSystemStatus;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Frees the large files of keyspaces in small steps. If the file system discards (trims) freed
 * blocks, freeing stalls all writes for a millisecond per megabyte, including the writes of other
 * keyspaces.
 *
 * <p>A file is unlinked as usual, but this class holds an open descriptor, which keeps the file's
 * blocks allocated. It then truncates the file step by step. It does so only while its descriptor
 * is {@linkplain DiskFile#isLastReference the last reference}, so no reader sees the file shrink.
 *
 * <p>Once the descriptor is closed, the kernel frees all remaining blocks at once. This class
 * closes it early after any error and when space is short. The end of the process closes it too, so
 * a start finds nothing to clear up.
 *
 * <p>Any thread may call it. The agent has no turns while it holds no file.
 */
public final class IncrementalDeleter implements Agent, AutoCloseable {
    static final long STEP_BYTES = 512 << 10;
    static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /**
     * How many files are held at a time. Each takes a descriptor. Further files are freed at once.
     */
    static final int FILES_MAX = 128;

    /** How long to wait for the other users of a file. After that, the last of them frees it. */
    static final long OTHER_USERS_TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(1);

    // Files are freed at once while the free space is below a margin: a fifth of the disk, but at
    // most 4 GiB. That is twice the reserve below which keyspaces refuse puts.
    private static final int MARGIN_DIVISOR = 5;
    private static final long MARGIN_BYTES_MAX = 4L << 30;

    /**
     * The steps follow each other without a pause while the held files are larger than a quarter of
     * the free space beyond the margin.
     */
    private static final int BACKLOG_DIVISOR = 4;

    /** Unlinks a file, or renames another file over it. */
    interface Removal {
        void run() throws IOException;
    }

    /**
     * A file without a name, whose blocks have yet to be freed.
     *
     * @param sinceNanos when it lost its name
     * @param isTruncated whether a step has truncated it, and so has already made its removal
     *     durable
     */
    private record HeldFile(DiskFile file, long bytes, long sinceNanos, boolean isTruncated) {}

    private final Disk disk;
    private final List<Path> folders;
    private final Clock clock;
    private final Function<IncrementalDeleter, Runnable> startAgent;
    private final RunningParts parts;

    // Guarded by this. The file that a turn is working on is not in the queue.
    private final Deque<HeldFile> heldFiles = new ArrayDeque<>();
    private @Nullable Runnable wake;
    private boolean isClosed;

    /** When the next step is due. Only the agent's turns use this field. */
    private long dueNanos;

    /**
     * Creates a deleter whose agent does not run yet.
     *
     * @param folders a folder on each file system whose free space matters; they need not exist
     * @param startAgent starts the agent when the first file arrives, and returns the action that
     *     wakes it
     * @param parts stops the agent when it is closed
     */
    IncrementalDeleter(
            Disk disk,
            List<Path> folders,
            Clock clock,
            Function<IncrementalDeleter, Runnable> startAgent,
            RunningParts parts) {
        this.disk = disk;
        this.folders = folders;
        this.clock = clock;
        this.startAgent = startAgent;
        this.parts = parts;
        this.dueNanos = clock.monotonicNanos();
    }

    /** Creates a deleter whose agent runs on the replicas' shared threads. */
    static IncrementalDeleter onSharedThreads(
            ReplicaThreads threads, Disk disk, List<Path> folders, Clock clock, Log log) {
        RunningParts parts = new RunningParts(log);
        return new IncrementalDeleter(
                disk, folders, clock, deleter -> deleter.startOn(threads, log), parts);
    }

    private Runnable startOn(ReplicaThreads threads, Log log) {
        AgentRunner agents =
                threads.open(
                                parts,
                                (_, cause) -> {
                                    log.error("failed to free a deleted file in steps", cause);
                                    refuseMore();
                                    freeAll();
                                },
                                log)
                        .agents();
        AgentRunner.Driver driver = agents.newDriver(this, AgentRunner.Work.COMMIT);
        parts.onClose(name(), driver);
        driver.start();
        return driver::wake;
    }

    /** Runs the removal, and takes over the file that had this name, if there was a large one. */
    void remove(Path path, Removal removal) throws IOException {
        HeldFile item = hold(path);
        boolean isKept = false;
        try {
            removal.run();
            isKept = item != null && offer(item);
        } finally {
            if (item != null && !isKept) {
                free(item);
            }
        }
    }

    /** Opens a file so that its blocks outlive its name; null if it is to be freed at once. */
    private @Nullable HeldFile hold(Path path) {
        try {
            if (!disk.exists(path)) {
                return null;
            }
            FileStatus status = disk.status(path);
            if (!status.isRegular()
                    || status.allocatedBytes() <= STEP_BYTES
                    || freeBytesBeyondMargin() <= 0) {
                return null;
            }
            DiskFile file = disk.open(path, /* mode= */ 0, OpenFlag.WRITE);
            HeldFile item =
                    new HeldFile(
                            file,
                            status.sizeBytes(),
                            clock.monotonicNanos(),
                            /* isTruncated= */ false);
            if (canShrinkLater(file)) {
                return item;
            }
            free(item);
            return null;
        } catch (IOException _) {
            return null; // The removal needs no descriptor, and reports a broken disk.
        }
    }

    /**
     * Whether the file can be freed in steps, which needs a file system that can tell who uses a
     * file. NFS and FUSE are unsuitable for another reason too: they rename an open file instead of
     * removing it, so its folder could not be removed.
     */
    private static boolean canShrinkLater(DiskFile file) {
        try {
            var _ = file.isLastReference();
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    private synchronized boolean offer(HeldFile item) {
        if (isClosed || heldFiles.size() >= FILES_MAX) {
            return false;
        }
        if (wake == null) {
            wake = startAgent.apply(this);
        }
        heldFiles.addLast(item);
        wake.run();
        return true;
    }

    /** The free space beyond the margin, on the file system that has the least. */
    private long freeBytesBeyondMargin() {
        long room = Long.MAX_VALUE;
        try {
            for (Path folder : folders) {
                if (disk.exists(folder)) {
                    FileSystemStatus status = disk.fileSystem(folder);
                    long margin = Math.min(status.totalBytes() / MARGIN_DIVISOR, MARGIN_BYTES_MAX);
                    room = Math.min(room, status.availableBytes() - margin);
                }
            }
            return room;
        } catch (IOException _) {
            return 0;
        }
    }

    @Override
    public String name() {
        return "trash";
    }

    @Override
    public int doWork() {
        // There is no file, or the next step is not due yet.
        if (idleNanosMax() > 0) {
            return 0;
        }
        long room = freeBytesBeyondMargin();
        if (room <= 0) {
            freeAll();
            return 0;
        }
        HeldFile item = poll();
        boolean hasFreed = item != null && step(item);
        boolean isUrgent = hasFreed && backlogBytes() > room / BACKLOG_DIVISOR;
        dueNanos = clock.monotonicNanos() + (isUrgent ? 0 : PAUSE_NANOS);
        return isUrgent ? 1 : 0;
    }

    /** Frees the next piece of a file. Returns false if the file is still in use. */
    private boolean step(HeldFile item) {
        DiskFile file = item.file();
        boolean isKept = false;
        try {
            if (!file.isLastReference()) {
                isKept = clock.monotonicNanos() - item.sinceNanos() < OTHER_USERS_TIMEOUT_NANOS;
                if (isKept) {
                    putLast(item);
                }
                return false;
            }
            long rest = file.size() - STEP_BYTES;
            if (rest > 0) {
                if (!item.isTruncated()) {
                    makeRemovalDurable(file.path());
                }
                file.ftruncate(rest);
                putLast(new HeldFile(file, rest, item.sinceNanos(), /* isTruncated= */ true));
                isKept = true;
            }
            return true;
        } catch (IOException _) {
            return true; // The kernel frees the rest.
        } finally {
            if (!isKept) {
                free(item);
            }
        }
    }

    /**
     * Syncs the folder that had the file, or its nearest ancestor that still exists. Otherwise, a
     * loss of power could bring back the name with a part of the file.
     */
    private void makeRemovalDurable(Path name) throws IOException {
        Path folder = name.toAbsolutePath();
        do {
            folder = Objects.requireNonNull(folder.getParent());
        } while (!disk.exists(folder));
        disk.syncDirectory(folder);
    }

    @Override
    public synchronized long idleNanosMax() {
        return heldFiles.isEmpty()
                ? Long.MAX_VALUE
                : Math.max(0, dueNanos - clock.monotonicNanos());
    }

    private synchronized long backlogBytes() {
        return heldFiles.stream().mapToLong(HeldFile::bytes).sum();
    }

    private synchronized @Nullable HeldFile poll() {
        return heldFiles.pollFirst();
    }

    private synchronized void putLast(HeldFile item) {
        heldFiles.addLast(item);
    }

    private synchronized void refuseMore() {
        isClosed = true;
    }

    private void freeAll() {
        for (HeldFile item = poll(); item != null; item = poll()) {
            free(item);
        }
    }

    private static void free(HeldFile item) {
        try {
            item.file().close();
        } catch (IOException _) {
            // The descriptor is gone all the same, and it has written nothing.
        }
    }

    /** Frees all held files at once. Files that are removed later are freed at once too. */
    @Override
    public void close() {
        refuseMore();
        parts.close();
        freeAll();
    }
}
