package dev.plinth.server.replication.peer;

import dev.plinth.raft.Message;
import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.MemberIds;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.HttpHeaderNames;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Sends each raft message as a separate HTTP request, while the receiving member has not opened its
 * streams. etcd calls this the pipeline. At most four requests are in progress and 64 messages are
 * waiting. Any thread.
 */
final class Pipeline {
    private static final int IN_FLIGHT_MAX = 4;
    private static final int WAITING_MAX = 64;
    private static final long TIMEOUT_NANOS = 10_000_000_000L;
    private static final int RESPONSE_BYTES_MAX = 64 << 10;

    private final long memberId;
    private final UrlPicker urls;
    private final PeerStatus status;
    private final PeerContext peerContext;
    private final PeerMetrics metrics;

    // Guarded by this.
    private final MessageQueue waiting;
    private int inFlight;
    private boolean isStopped;

    Pipeline(
            long memberId,
            UrlPicker urls,
            PeerStatus status,
            PeerContext peerContext,
            PeerMetrics metrics) {
        this.memberId = memberId;
        this.urls = urls;
        this.status = status;
        this.peerContext = peerContext;
        this.metrics = metrics;
        this.waiting = new MessageQueue(peerContext.clock());
    }

    /** Adds a message. Returns false if too many are waiting. */
    boolean offer(Message message) {
        synchronized (this) {
            if (isStopped || waiting.size() >= WAITING_MAX || !waiting.offer(message)) {
                return false;
            }
        }
        postNext();
        return true;
    }

    PeerMetrics metrics() {
        return metrics;
    }

    void stop() {
        synchronized (this) {
            isStopped = true;
            waiting.clear();
        }
    }

    /** Posts the next waiting message, unless too many requests are in progress. */
    private void postNext() {
        Message message;
        synchronized (this) {
            message = inFlight < IN_FLIGHT_MAX ? waiting.poll() : null;
            if (message == null) {
                return;
            }
            inFlight++;
        }
        post(message);
    }

    private void post(Message message) {
        PeerUrl url = urls.pick();
        // The form selects which etcd release's encoding to produce.
        byte[] body = message.toBytes(peerContext.self().wireForm());
        var _ =
                peerContext
                        .http()
                        .post(
                                url,
                                "/raft",
                                Unpooled.wrappedBuffer(body),
                                headers -> {
                                    headers.set(
                                            HttpHeaderNames.CONTENT_TYPE, "application/protobuf");
                                    PeerHeaders.addIdentity(headers, peerContext.self());
                                },
                                TIMEOUT_NANOS,
                                RESPONSE_BYTES_MAX)
                        .whenComplete((response, failure) -> {
                            synchronized (this) {
                                inFlight--;
                            }
                            onPostDone(url, body.length, response, failure);
                            postNext();
                        });
    }

    private void onPostDone(
            PeerUrl url,
            int bytes,
            PeerHttp.@Nullable Response response,
            @Nullable Throwable failure) {
        if (response != null && response.status() == 204) {
            status.activate();
            metrics.sent(bytes);
            return;
        }
        String reason =
                response == null
                        ? HandshakeErrors.ofConnection(failure)
                        : String.format(
                                Locale.ROOT,
                                "unexpected http status %d while posting to \"%s/raft\": %s",
                                response.status(),
                                url,
                                response.text());
        if (response != null && response.status() == 403) {
            // With this status, the member says that this one was removed from the cluster.
            peerContext.receiver().removalReportedBy(memberId);
        }
        urls.failed(url);
        metrics.sendFailed();
        status.deactivate("post", reason);
        peerContext.receiver().unreachable(memberId);
        peerContext
                .log()
                .debug(
                        "failed to post Raft message",
                        "remote-peer-id",
                        MemberIds.text(memberId),
                        "error",
                        reason);
    }
}
