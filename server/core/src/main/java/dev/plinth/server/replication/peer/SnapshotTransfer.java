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
 * another snapshot. Only for one thread, except for {@link #receiverReturned}.
 */
final class SnapshotTransfer {
    /**
     * How many times to ask the receiver for its progress before giving up, about a second apart.
     */
    private static final int QUESTIONS_MAX = 20;

    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long RESPONSE_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final int RESPONSE_BYTES_MAX = 4096;

    // The receiver's HTTP statuses when it is asked for its progress.
    private static final int FOUND = 204;
    private static final int NOT_FOUND = 404;
    private static final int BUSY = 503;

    private final long memberId;
    private final UrlPicker urls;
    private final PeerContext peerContext;
    private final PinnedSnapshot pinned;

    /** Identifies this transfer to the receiver, across connections. */
    private final String name;

    private volatile @Nullable SnapshotUpload underWay;

    SnapshotTransfer(
            long memberId, UrlPicker urls, PeerContext peerContext, PinnedSnapshot pinned) {
        this.memberId = memberId;
        this.urls = urls;
        this.peerContext = peerContext;
        this.pinned = pinned;
        // The time makes names unique within this process. After a restart, the clock can repeat a
        // value, but hardly for a database of the same size.
        this.name =
                "%s-%s-%x-%x"
                        .formatted(
                                MemberIds.text(peerContext.self().memberId()),
                                MemberIds.text(memberId),
                                pinned.databaseBytes(),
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
            try (SnapshotUpload upload = SnapshotUpload.open(url, peerContext, name, offset)) {
                underWay = upload;
                failure = sendFrom(offset, upload);
            } catch (IOException e) {
                urls.failed(url);
                throw e;
            }
            if (failure == null) {
                return;
            }
            urls.failed(url);
            long arrived = askForProgress(failure);
            if (arrived <= offset) {
                // The question may have overtaken the data, which came on another connection.
                pause();
                arrived = askForProgress(failure);
            }
            // Without any progress since the last attempt, another one would hardly help.
            if (arrived <= offset || arrived > pinned.databaseBytes()) {
                throw failure;
            }
            offset = arrived;
            peerContext
                    .log()
                    .info(
                            "resuming database snapshot",
                            "remote-peer-id",
                            MemberIds.text(memberId),
                            "offset",
                            offset,
                            "bytes",
                            pinned.databaseBytes(),
                            "error",
                            String.valueOf(failure.getMessage()));
        }
    }

    /**
     * Call this when the receiver has reconnected. If only its final response is missing, the
     * transfer stops waiting for that and asks for the receiver's progress.
     */
    void receiverReturned() {
        SnapshotUpload open = underWay;
        if (open != null) {
            open.receiverReturned();
        }
    }

    /**
     * Sends raft's message, and the database from {@code offset} on. Returns the error that ended
     * the connection; null if the receiver has everything.
     */
    private @Nullable IOException sendFrom(long offset, SnapshotUpload upload)
            throws SnapshotUpload.RefusedException {
        try {
            upload.writeHead(pinned.message().toBytes(peerContext.self().form()));
            pinned.writeTo(upload, offset);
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
        for (int question = 0; question < QUESTIONS_MAX; question++) {
            PeerHttp.Response response = ask();
            if (response != null && response.status() == FOUND) {
                try {
                    return PeerHeaders.offset(response.headers());
                } catch (NumberFormatException e) {
                    failure.addSuppressed(e);
                    throw failure;
                }
            }
            if (response != null && response.status() == NOT_FOUND) {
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
    private PeerHttp.@Nullable Response ask() throws IOException {
        PeerUrl url = urls.pick();
        try {
            return peerContext
                    .http()
                    .get(
                            url,
                            "/raft/snapshot",
                            headers -> {
                                PeerHeaders.introduce(headers, peerContext.self());
                                headers.set(PeerHeaders.TRANSFER, name);
                            },
                            RESPONSE_NANOS,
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
