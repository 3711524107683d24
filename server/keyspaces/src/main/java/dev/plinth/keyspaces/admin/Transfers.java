package dev.plinth.keyspaces.admin;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.memory.DiskReserve;
import dev.plinth.mvcc.backend.BackendSnapshot;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.FileSystemStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Keeps track of this member's uploads and downloads of snapshots. It ends a transfer that fails or
 * stays idle. Thread-safe; the methods block.
 */
final class Transfers implements AutoCloseable {
    static final int OPEN_MAX = 8;
    static final long IDLE_TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(1);

    /**
     * The least disk space that an upload leaves free for the logs and databases of the other
     * keyspaces.
     */
    static final long RESERVE_BYTES = 256L << 20;

    /**
     * Snapshots are transferred in pieces of this size. Even in Base64, a piece fits into a message
     * whatever {@code --max-request-bytes} says.
     */
    static final int PIECE_BYTES = 256 << 10;

    private static final int FOLDER_MODE = 0700;

    /** An upload or a download. */
    interface OpenTransfer extends AutoCloseable {
        long totalBytes();

        @Override
        void close() throws IOException;
    }

    private record TrackedTransfer(OpenTransfer transfer, long lastUseNanos) {}

    private final Disk disk;
    private final Path dataDir;
    private final Clock clock;
    private final RandomGenerator random;
    private final Executor delayedExecutor;
    private final Log log;
    private final Map<String, TrackedTransfer> openTransfers = new HashMap<>();
    private boolean isIdleCheckScheduled;

    /**
     * @param delayedExecutor runs a task after a fraction of {@link #IDLE_TIMEOUT_NANOS}
     */
    Transfers(
            Disk disk,
            Path dataDir,
            Clock clock,
            RandomGenerator random,
            Executor delayedExecutor,
            Log log) {
        this.disk = disk;
        this.dataDir = dataDir;
        this.clock = clock;
        this.random = random;
        this.delayedExecutor = delayedExecutor;
        this.log = log;
    }

    /**
     * Throws unless the disk has room for this many bytes, in addition to what the unfinished
     * uploads will need.
     */
    synchronized void requireRoom(long bytes) throws IOException, RefusedException {
        long pendingUploadBytes = 0;
        for (TrackedTransfer tracked : openTransfers.values()) {
            if (tracked.transfer() instanceof Upload upload) {
                // An upload still needs the rest of its file, and a second copy as the new
                // replica's database.
                pendingUploadBytes += upload.missingBytes() + upload.totalBytes();
            }
        }
        Path keyspaces = dataDir.resolve(KeyspaceAdmin.KEYSPACES_FOLDER);
        Path place = disk.exists(keyspaces) ? keyspaces : dataDir;
        FileSystemStatus status = disk.fileSystem(place);
        long free = Math.max(0, status.availableBytes() - pendingUploadBytes);
        long reserve = Math.max(RESERVE_BYTES, DiskReserve.reserveBytes(status));
        if (free - reserve < bytes) {
            throw RefusedException.withUnknownStatus(
                    "the snapshot needs %s in %s, and %s %s, but only %s are"
                            .formatted(
                                    Amounts.bytes((double) bytes),
                                    place,
                                    Amounts.bytes((double) reserve),
                                    KeyspaceCalls.NO_ROOM,
                                    Amounts.bytes((double) free)));
        }
    }

    synchronized Transfer.Progress beginUpload(long bytes) throws IOException, RefusedException {
        if (!SavedSnapshot.hasChecksum(bytes) || bytes > Long.MAX_VALUE / 2) {
            throw RefusedException.withUnknownStatus(
                    "no snapshot with a checksum has " + bytes + " bytes");
        }
        requireFreeSlot();
        // The new replica's database is a second copy.
        requireRoom(2 * bytes);
        Path folder = KeyspaceAdmin.uploadsFolder(dataDir);
        for (Path each : List.of(dataDir.resolve(KeyspaceAdmin.KEYSPACES_FOLDER), folder)) {
            if (!disk.exists(each)) {
                disk.createDirectory(each, FOLDER_MODE);
                // The folder "keyspaces" must be durable, because replicas may later put their
                // files into it.
                disk.syncDirectory(Objects.requireNonNull(each.getParent()));
            }
        }
        String id = newId();
        return add(id, new Upload(disk, folder.resolve(id), bytes));
    }

    /**
     * Takes a snapshot, and returns the ID with which the caller reads its pieces.
     *
     * @param isReplicaRunning whether the replica still runs
     */
    synchronized Transfer.Progress beginDownload(
            Supplier<BackendSnapshot> source, BooleanSupplier isReplicaRunning, Executor threads)
            throws IOException, RefusedException {
        requireFreeSlot();
        return add(newId(), Download.start(source, isReplicaRunning, PIECE_BYTES, threads));
    }

    private void requireFreeSlot() throws RefusedException {
        if (openTransfers.size() >= OPEN_MAX) {
            throw RefusedException.withUnknownStatus(
                    "this member already transfers " + OPEN_MAX + " snapshots; try again later");
        }
    }

    private String newId() {
        return Long.toHexString(random.nextLong());
    }

    private Transfer.Progress add(String id, OpenTransfer transfer) {
        openTransfers.put(id, new TrackedTransfer(transfer, clock.monotonicNanos()));
        if (!isIdleCheckScheduled) {
            isIdleCheckScheduled = true;
            delayedExecutor.execute(this::endIdleTransfers);
        }
        return new Transfer.Progress(id, transfer.totalBytes(), PIECE_BYTES, /* data= */ "");
    }

    Transfer.Progress write(String id, long offset, String data)
            throws IOException, RefusedException {
        Upload upload = findAndMarkUsed(id, Upload.class);
        try {
            upload.write(offset, Base64.getDecoder().decode(data));
        } catch (IOException | IllegalArgumentException e) {
            end(id);
            throw new IOException(e.getMessage(), e);
        }
        return new Transfer.Progress(id, upload.totalBytes(), PIECE_BYTES, /* data= */ "");
    }

    /**
     * Reads the next piece of a download, and returns it in an encoded {@link Transfer.Progress}.
     * The last piece or a failure ends the download.
     */
    StringValue read(String id, long offset) throws IOException, RefusedException {
        Download download = findAndMarkUsed(id, Download.class);
        boolean continues = false;
        try {
            byte[] piece = download.read(offset);
            continues = offset + piece.length < download.totalBytes();
            return ChunkJson.encodeWithData(
                    new Transfer.Progress(id, download.totalBytes(), PIECE_BYTES, /* data= */ ""),
                    ChunkJson.base64Of(piece));
        } finally {
            if (!continues) {
                end(id);
            }
        }
    }

    /** Hands over a complete upload. It no longer expires, and the caller must close it. */
    synchronized Upload take(String id) throws RefusedException {
        Upload upload = findAndMarkUsed(id, Upload.class);
        if (!upload.isVerified()) {
            end(id);
            throw RefusedException.withUnknownStatus("the upload is not complete");
        }
        openTransfers.remove(id);
        return upload;
    }

    private synchronized <T extends OpenTransfer> T findAndMarkUsed(String id, Class<T> kind)
            throws RefusedException {
        TrackedTransfer tracked = openTransfers.get(id);
        if (tracked == null || !kind.isInstance(tracked.transfer())) {
            throw RefusedException.withUnknownStatus(
                    "this member does not know the transfer. It was idle for a minute, the member has"
                            + " restarted, or a load balancer has chosen another member");
        }
        openTransfers.put(id, new TrackedTransfer(tracked.transfer(), clock.monotonicNanos()));
        return kind.cast(tracked.transfer());
    }

    /** Closes a transfer and forgets it, unless it has ended already. */
    synchronized void end(String id) {
        TrackedTransfer tracked = openTransfers.remove(id);
        discard(tracked == null ? null : tracked.transfer());
    }

    /** Closes a transfer, if there is one. A failure is only logged. */
    void discard(@Nullable OpenTransfer transfer) {
        try {
            if (transfer != null) {
                transfer.close();
            }
        } catch (IOException e) {
            log.error("failed to remove an uploaded snapshot", e);
        }
    }

    private synchronized void endIdleTransfers() {
        long now = clock.monotonicNanos();
        Map.copyOf(openTransfers)
                .forEach((id, tracked) -> {
                    if (now - tracked.lastUseNanos() >= IDLE_TIMEOUT_NANOS) {
                        end(id);
                    }
                });
        isIdleCheckScheduled = !openTransfers.isEmpty();
        if (isIdleCheckScheduled) {
            delayedExecutor.execute(this::endIdleTransfers);
        }
    }

    @Override
    public synchronized void close() {
        List.copyOf(openTransfers.keySet()).forEach(this::end);
    }
}
