package dev.plinth.keyspaces.admin;

import dev.plinth.mvcc.backend.BackendSnapshot;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * The download of a replica's snapshot by an operator. A thread reads a pinned version of the
 * database, one piece ahead of the caller, so this needs no file and little memory. Thread-safe.
 */
final class Download implements Transfers.OpenTransfer {
    /**
     * How often a waiting download checks whether its replica has stopped. The replica cannot close
     * its database until the download has released it.
     */
    private static final long CHECK_MILLIS = 100;

    /**
     * An empty piece in the queue, which tells {@link #read} that the download has failed. {@link
     * #failure} has the reason.
     */
    private static final byte[] FAILED = {};

    private final BlockingQueue<byte[]> pieces = new ArrayBlockingQueue<>(1);
    private final CompletableFuture<Long> size = new CompletableFuture<>();
    private final BooleanSupplier isReplicaRunning;
    private final int pieceBytes;
    private volatile boolean isClosed;
    private volatile String failure = "";
    private long takenBytes;

    private Download(BooleanSupplier isReplicaRunning, int pieceBytes) {
        this.isReplicaRunning = isReplicaRunning;
        this.pieceBytes = pieceBytes;
    }

    /** Starts a download on one of {@code threads}, and waits until its snapshot is taken. */
    static Download start(
            Supplier<BackendSnapshot> source,
            BooleanSupplier isReplicaRunning,
            int pieceBytes,
            Executor threads)
            throws IOException {
        Download download = new Download(isReplicaRunning, pieceBytes);
        threads.execute(() -> download.readSnapshot(source));
        try {
            var _ = download.size.get();
            return download;
        } catch (ExecutionException e) {
            throw new IOException(download.failure, e);
        } catch (InterruptedException _) {
            download.close();
            throw interrupted();
        }
    }

    private static InterruptedIOException interrupted() {
        Thread.currentThread().interrupt();
        return new InterruptedIOException("the member stops");
    }

    private void readSnapshot(Supplier<BackendSnapshot> source) {
        try (BackendSnapshot snapshot = source.get()) {
            size.complete(snapshot.sizeBytes() + SnapshotDigest.CHECKSUM_BYTES);
            PieceCutter cutter = new PieceCutter();
            snapshot.writeTo(cutter);
            cutter.finish();
        } catch (IOException | RuntimeException | Error e) {
            failure = String.valueOf(e.getMessage());
            size.completeExceptionally(e);
            pieces.clear();
            pieces.add(FAILED);
        }
    }

    @Override
    public long totalBytes() {
        return size.join();
    }

    /**
     * Waits for the next piece. {@code offset} must be the number of bytes that were read so far.
     */
    synchronized byte[] read(long offset) throws IOException {
        if (offset != takenBytes || takenBytes == totalBytes()) {
            throw new IOException("expected offset " + takenBytes + ", not " + offset);
        }
        try {
            byte[] piece = pieces.take();
            if (piece.length == 0) {
                pieces.add(FAILED); // so that later reads fail too
                throw new IOException(failure);
            }
            takenBytes += piece.length;
            return piece;
        } catch (InterruptedException _) {
            throw interrupted();
        }
    }

    @Override
    public void close() {
        isClosed = true;
    }

    private void queuePiece(byte[] piece) throws IOException {
        try {
            do {
                if (isClosed || !isReplicaRunning.getAsBoolean()) {
                    throw new IOException(
                            isClosed ? "the download has ended" : "the replica has stopped");
                }
            } while (!pieces.offer(piece, CHECK_MILLIS, TimeUnit.MILLISECONDS));
        } catch (InterruptedException _) {
            throw interrupted();
        }
    }

    /** Cuts the snapshot into pieces, and adds its SHA-256 as the last piece. */
    private final class PieceCutter implements WritableByteChannel {
        private final MessageDigest digest = SavedSnapshot.sha256();
        private byte[] piece = new byte[pieceBytes];
        private int filled;

        @Override
        public int write(ByteBuffer source) throws IOException {
            int length = source.remaining();
            while (source.hasRemaining()) {
                int part = Math.min(source.remaining(), pieceBytes - filled);
                source.get(piece, filled, part);
                digest.update(piece, filled, part);
                filled += part;
                if (filled == pieceBytes) {
                    queuePiece(piece);
                    piece = new byte[pieceBytes];
                    filled = 0;
                }
            }
            return length;
        }

        void finish() throws IOException {
            if (filled > 0) {
                queuePiece(Arrays.copyOf(piece, filled));
            }
            queuePiece(digest.digest());
        }

        @Override
        public boolean isOpen() {
            return true;
        }

        @Override
        public void close() {}
    }
}
