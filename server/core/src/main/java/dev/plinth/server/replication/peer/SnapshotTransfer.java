package dev.plinth.server.replication.peer;

import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.snapshot.SnapshotSource.PinnedSnapshot;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends one snapshot of the database to another member, over as many connections as that takes. If
 * the connection is lost, it asks the receiver how much has arrived and continues from there. A
 * receiver that does not keep incomplete snapshots, such as etcd, cannot resume; raft then requests
 * another snapshot. Only for one thread, except for {@link #receiverReconnected}.
 */
final class SnapshotTransfer {
    /**
     * How many times to ask the receiver for its progress before giving up. The requests are about
     * a second apart.
     */
    private static final int PROGRESS_REQUESTS_MAX = 20;

    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long RESPONSE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final int RESPONSE_BYTES_MAX = 4096;

    // The receiver's HTTP statuses when it is asked for its progress.
    private static final int TRANSFER_FOUND = 204;
    private static final int TRANSFER_NOT_FOUND = 404;
    private static final int BUSY = 503;

    private final long memberId;
    private final UrlPicker urls;
    private final PeerContext peerContext;
    private final PinnedSnapshot snapshot;

    /** Identifies this transfer to the receiver, across connections. */
    private final String transferName;

    private volatile @Nullable SnapshotUpload currentUpload;

    SnapshotTransfer(
            long memberId, UrlPicker urls, PeerContext peerContext, PinnedSnapshot snapshot) {
        this.memberId = memberId;
        this.urls = urls;
        this.peerContext = peerContext;
        this.snapshot = snapshot;
        // The time makes the name unique within this process. After a restart, the clock can repeat
        // a value, but the database is then unlikely to have the same size too.
        this.transferName =
                "%s-%s-%x-%x"
                        .formatted(
                                MemberIds.text(peerContext.self().memberId()),
                                MemberIds.text(memberId),
                                snapshot.databaseBytes(),
                                peerContext.clock().monotonicNanos());
    }

    /**
     * Sends the snapshot, and blocks until the receiver has all of it on its disk.
     *
     * @throws IOException if the receiver rejects it or is unreachable
     */
    void send() throws IOException {
        long offset = 0;
        while (true) {
            PeerUrl url = urls.pick();
            IOException failure;
            try (SnapshotUpload upload =
                    SnapshotUpload.open(url, peerContext, transferName, offset)) {
                currentUpload = upload;
                failure = sendFrom(offset, upload);
            } catch (IOException e) {
                urls.failed(url);
                throw e;
            }
            if (failure == null) {
                return;
            }
            urls.failed(url);
            long arrivedBytes = askForProgress(failure);
            if (arrivedBytes <= offset) {
                // The request for the progress may have overtaken the data, which travels on
                // another connection.
                pause();
                arrivedBytes = askForProgress(failure);
            }
            // Without any progress since the last attempt, another one would hardly help.
            if (arrivedBytes <= offset || arrivedBytes > snapshot.databaseBytes()) {
                throw failure;
            }
            offset = arrivedBytes;
            peerContext
                    .log()
                    .info(
                            "resuming database snapshot",
                            "remote-peer-id",
                            MemberIds.text(memberId),
                            "offset",
                            offset,
                            "bytes",
                            snapshot.databaseBytes(),
                            "error",
                            String.valueOf(failure.getMessage()));
        }
    }

    /**
     * Call this when the receiver has reconnected. If only its final response is missing, the
     * transfer stops waiting for that and asks for the receiver's progress.
     */
    void receiverReconnected() {
        SnapshotUpload upload = currentUpload;
        if (upload != null) {
            upload.receiverReconnected();
        }
    }

    /**
     * Sends raft's message, and the database from {@code offset} on. Returns the error that ended
     * the connection; null if the receiver has everything.
     */
    private @Nullable IOException sendFrom(long offset, SnapshotUpload upload)
            throws SnapshotUpload.RefusedException {
        try {
            upload.writeRaftMessage(snapshot.message().toBytes(peerContext.self().wireForm()));
            snapshot.writeTo(upload, offset);
            upload.finish();
            return null;
        } catch (SnapshotUpload.RefusedException e) {
            throw e;
        } catch (IOException e) {
            return e;
        }
    }

    /**
     * Asks the receiver how many bytes of the database it has.
     *
     * @param failure the error that ended the last connection; it is thrown if the receiver gives
     *     no usable answer
     */
    private long askForProgress(IOException failure) throws IOException {
        for (int attempt = 0; attempt < PROGRESS_REQUESTS_MAX; attempt++) {
            PeerHttp.Response response = requestProgressOnce();
            if (response != null && response.status() == TRANSFER_FOUND) {
                try {
                    return PeerHeaders.offset(response.headers());
                } catch (NumberFormatException e) {
                    failure.addSuppressed(e);
                    throw failure;
                }
            }
            if (response != null && response.status() == TRANSFER_NOT_FOUND) {
                return 0;
            }
            if (response != null && response.status() != BUSY) {
                throw failure;
            }
            pause();
        }
        throw failure;
    }

    /** Asks once. Returns null if the request fails. */
    private PeerHttp.@Nullable Response requestProgressOnce() throws IOException {
        PeerUrl url = urls.pick();
        try {
            return peerContext
                    .http()
                    .get(
                            url,
                            "/raft/snapshot",
                            headers -> {
                                PeerHeaders.addIdentity(headers, peerContext.self());
                                headers.set(PeerHeaders.TRANSFER, transferName);
                            },
                            RESPONSE_TIMEOUT_NANOS,
                            RESPONSE_BYTES_MAX)
                    .get();
        } catch (ExecutionException _) {
            urls.failed(url);
            return null;
        } catch (InterruptedException e) {
            throw stopped(e);
        }
    }

    /**
     * Waits for a second. It uses an event loop's timer, so that stopping the loops ends the wait.
     */
    private void pause() throws IOException {
        try {
            peerContext
                    .dialer()
                    .nextLoop()
                    .schedule(() -> {}, PAUSE_NANOS, TimeUnit.NANOSECONDS)
                    .get();
        } catch (InterruptedException e) {
            throw stopped(e);
        } catch (ExecutionException | CancellationException | RejectedExecutionException e) {
            throw new IOException("stopped", e);
        }
    }

    private static IOException stopped(InterruptedException cause) {
        Thread.currentThread().interrupt();
        IOException stopped = new InterruptedIOException("stopped");
        stopped.initCause(cause);
        return stopped;
    }
}
