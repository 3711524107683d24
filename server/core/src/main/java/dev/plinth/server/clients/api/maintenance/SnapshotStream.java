package dev.plinth.server.clients.api.maintenance;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.SnapshotResponse;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendSnapshot;
import dev.plinth.server.clients.api.shared.EarlyCommits;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.Measurements;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.StreamMemory;
import dev.plinth.server.clients.call.StreamSender;
import dev.plinth.server.clients.call.UnaryScheduler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.WritableByteChannel;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import java.util.zip.Checksum;
import org.jspecify.annotations.Nullable;

/**
 * Serves the gRPC call {@code Snapshot}: it sends the database file as it was at one moment, in
 * these messages:
 *
 * <pre>
 *  blob of 32 KiB, remaining = rest | … | last blob, remaining 0 | SHA-256 of all, remaining 0
 * </pre>
 *
 * <p>It reads a pinned version of the file as fast as the receiver accepts it. The scheduler treats
 * it like a long read: it sends a few blobs in each <em>turn</em>, which is a permission to run.
 * While clients write, it leaves them processor time; see {@link BackgroundThrottle}.
 */
public final class SnapshotStream implements ServerStreamHandler.Method<SnapshotRequest> {
    private static final int BLOB_BYTES = 32 << 10;

    /**
     * The memory of one stream: the 1 MiB into which the file is read, a burst that waits for the
     * receiver, and buffers.
     */
    private static final int STREAM_BYTES =
            (1 << 20) + BackgroundThrottle.BURST_BYTES + 4 * BLOB_BYTES;

    private final LocalMember member;
    private final Supplier<Backend> backend;
    private final AuthStore auth;
    private final Clock clock;
    private final Histogram durationHistogram;
    private final Log log;
    private final UnaryScheduler scheduler;

    /**
     * The budget that pays for the stream's buffers; null for a store that does not charge them,
     * such as the main store.
     */
    private final @Nullable MemoryBudget memory;

    public SnapshotStream(ServiceContext context) {
        this(context, context);
    }

    /**
     * @param sourceStore the store whose database is sent
     * @param callerStore the store whose client has made the call, and pays for it
     */
    private SnapshotStream(ServiceContext sourceStore, ServiceContext callerStore) {
        MemberState state = sourceStore.state();
        Measurements measurements = sourceStore.measurements();
        this.memory = callerStore.state().policy().chargesBuffers() ? callerStore.memory() : null;
        this.scheduler = callerStore.scheduler();
        this.clock = measurements.clock();
        this.durationHistogram =
                measurements
                        .metrics()
                        .histogram(
                                "etcd_disk_backend_snapshot_duration_seconds",
                                "The latency distribution of backend snapshots.",
                                Buckets.doubling(0.01, 17));
        this.log = measurements.log();
        this.auth = state.auth();
        this.member = state.member();
        this.backend = state.backend();
    }

    /**
     * Sends a keyspace's snapshot to a client of the main store. An extra blob at the end has the
     * big-endian CRC-32C of all other blobs. A short-lived JVM, such as the command-line tool,
     * checks that much faster than a SHA-256. The caller must have checked the user's permission.
     */
    public static void sendKeyspaceSnapshot(
            ServiceContext keyspace, ServiceContext main, StreamSender sender)
            throws RefusedException, InterruptedException {
        new SnapshotStream(keyspace, main).stream(sender, new CRC32C());
    }

    @Override
    public void run(SnapshotRequest request, Caller caller, StreamSender sender)
            throws RefusedException, InterruptedException {
        auth.checkAdmin(caller);
        if (memory == null) {
            stream(sender, /* crc= */ null);
            return;
        }
        try (StreamMemory held = new StreamMemory(memory, sender)) {
            if (held.reserve(STREAM_BYTES)) {
                stream(sender, /* crc= */ null);
            }
        }
    }

    private void stream(StreamSender sender, @Nullable Checksum crc)
            throws RefusedException, InterruptedException {
        // A follower can learn of a commit first, and may have acknowledged writes to its clients
        // that this leader has not applied yet. Wait briefly for those writes.
        EarlyCommits.catchUpBestEffort(member).join();
        String version = Objects.requireNonNullElse(member.storageVersion(), "");
        long startNanos = clock.monotonicNanos();
        BackgroundThrottle throttle =
                new BackgroundThrottle(member::appliedIndex, clock, TimeUnit.NANOSECONDS::sleep);
        try (BackendSnapshot snapshot = backend.get().snapshot();
                BlobChannel channel =
                        new BlobChannel(
                                snapshot.sizeBytes(), version, sender, scheduler, throttle, crc)) {
            long bytes = snapshot.sizeBytes();
            String size = ByteSizes.text(bytes);
            log.info(
                    "sending database snapshot to client",
                    "total-bytes",
                    bytes,
                    "size",
                    size,
                    "storage-version",
                    version);
            snapshot.writeTo(channel);
            log.info(
                    "sending database sha256 checksum to client",
                    "total-bytes",
                    bytes,
                    "checksum-size",
                    channel.digest.getDigestLength());
            channel.finish();
            long nanos = clock.monotonicNanos() - startNanos;
            durationHistogram.observeNanos(nanos);
            log.info(
                    "successfully sent database snapshot to client",
                    "total-bytes",
                    bytes,
                    "size",
                    size,
                    "took",
                    GoDuration.format(nanos),
                    "storage-version",
                    version);
        } catch (ClosedChannelException receiverGone) {
            return;
        } catch (InterruptedIOException e) {
            throw new InterruptedException();
        } catch (IOException e) {
            throw RefusedException.withUnknownStatus(String.valueOf(e.getMessage()));
        }
    }

    /** Divides the output into blobs. */
    private static final class BlobChannel implements WritableByteChannel {
        private final StreamSender sender;
        private final UnaryScheduler scheduler;
        private final BackgroundThrottle throttle;
        private final String version;
        private final @Nullable Checksum crc;
        private final MessageDigest digest = sha256();
        private final byte[] blob = new byte[BLOB_BYTES];
        private int filled;
        private long remaining;

        /** Ends the current turn in the scheduler; null while the stream has none. */
        private @Nullable Runnable endTurn;

        private int turnBytes;

        BlobChannel(
                long sizeBytes,
                String version,
                StreamSender sender,
                UnaryScheduler scheduler,
                BackgroundThrottle throttle,
                @Nullable Checksum crc) {
            this.crc = crc;
            this.scheduler = scheduler;
            this.throttle = throttle;
            this.remaining = sizeBytes;
            this.version = version;
            this.sender = sender;
        }

        @Override
        public int write(ByteBuffer source) throws IOException {
            int taken = source.remaining();
            while (source.hasRemaining()) {
                int length = Math.min(source.remaining(), BLOB_BYTES - filled);
                source.get(blob, filled, length);
                filled += length;
                if (filled == BLOB_BYTES) {
                    flush();
                }
            }
            return taken;
        }

        private void flush() throws IOException {
            digest.update(blob, 0, filled);
            if (crc != null) {
                crc.update(blob, 0, filled);
            }
            remaining -= filled;
            // The array may be used again, because the message is encoded before send returns.
            send(UnsafeByteOperations.unsafeWrap(blob, 0, filled), remaining);
            filled = 0;
        }

        void finish() throws IOException {
            if (filled > 0) {
                flush();
            }
            byte[] hash = digest.digest();
            send(ByteString.copyFrom(hash), /* bytesRemaining= */ 0);
            if (crc != null) {
                crc.update(hash);
                ByteBuffer value = ByteBuffer.allocate(Integer.BYTES).putInt((int) crc.getValue());
                send(ByteString.copyFrom(value.flip()), /* bytesRemaining= */ 0);
            }
            endTurnIfAny();
        }

        private void send(ByteString bytes, long bytesRemaining) throws IOException {
            SnapshotResponse response =
                    SnapshotResponse.newBuilder()
                            .setRemainingBytes(bytesRemaining)
                            .setBlob(bytes)
                            .setVersion(version)
                            .build();
            try {
                if (endTurn == null) {
                    // Wait for the receiver before taking the turn, so that a slow receiver holds
                    // none.
                    if (!sender.awaitRoom()) {
                        throw new ClosedChannelException();
                    }
                    endTurn =
                            scheduler.awaitTurnForPiece(
                                    sender.call(), BackgroundThrottle.BURST_BYTES);
                    turnBytes = 0;
                }
                sender.sendAtOnce(EncodedResponse.withoutHeader(ResponseBody.of(response)));
                turnBytes += bytes.size();
                if (turnBytes >= BackgroundThrottle.BURST_BYTES) {
                    endTurnIfAny();
                    throttle.afterSending(turnBytes);
                }
            } catch (InterruptedException e) {
                throw new InterruptedIOException();
            }
        }

        private void endTurnIfAny() {
            if (endTurn != null) {
                endTurn.run();
                endTurn = null;
            }
        }

        private static MessageDigest sha256() {
            try {
                return MessageDigest.getInstance("SHA-256");
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException(e);
            }
        }

        @Override
        public boolean isOpen() {
            return true;
        }

        @Override
        public void close() {
            endTurnIfAny();
        }
    }
}
