package dev.plinth.server.replication.peer;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.lifecycle.WarmUpState;
import dev.plinth.server.replication.peer.codec.StreamKind;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.origin.Origin;
import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The connections to another member: two streams in each direction, single HTTP requests as a
 * fallback (the {@link Pipeline}), a sender of snapshots, and a prober that checks the member's
 * health and clock.
 *
 * <p>Appends use the append stream. If it is down, they use the message stream, and if that is down
 * too, single requests. All other messages use the message stream or single requests. A snapshot
 * always has its own request. Any thread.
 */
public final class Peer {
    private final long memberId;
    private final PeerContext peerContext;
    private final UrlPicker urls;
    private final PeerStatus status;
    private final MessageFilter filter;
    private final PeerMetrics metrics;
    private final StreamWriter messageWriter;
    private final StreamWriter appendWriter;
    private final StreamReader messageReader;
    private final StreamReader appendReader;
    private final Pipeline pipeline;
    private final SnapshotSender snapshots;
    private final Prober prober;
    private final EventLoop loop;
    private volatile List<String> urlTexts;

    /**
     * @param warmUpState whether this process has finished its warm-up, which is announced to the
     *     other member
     */
    Peer(
            long memberId,
            List<String> peerUrls,
            PeerContext peerContext,
            MessageFilter filter,
            WarmUpState warmUpState) {
        this.memberId = memberId;
        this.peerContext = peerContext;
        this.filter = filter;
        this.urlTexts = peerUrls;
        urls = new UrlPicker(peerUrls);
        metrics = new PeerMetrics(peerContext.metrics(), peerContext.self().memberId(), memberId);
        status = new PeerStatus(memberId, metrics, peerContext.clock(), peerContext.log());
        loop = peerContext.dialer().nextLoop();
        messageWriter =
                new StreamWriter(
                        memberId,
                        StreamKind.MESSAGE,
                        status,
                        peerContext,
                        metrics,
                        () -> !warmUpState.isWarm());
        // Only the message stream announces the warm-up.
        appendWriter =
                new StreamWriter(
                        memberId,
                        StreamKind.APPEND,
                        status,
                        peerContext,
                        metrics,
                        /* isCold= */ () -> false);
        messageReader = reader(StreamKind.MESSAGE);
        appendReader = reader(StreamKind.APPEND);
        pipeline = new Pipeline(memberId, urls, status, peerContext, metrics);
        snapshots = new SnapshotSender(memberId, urls, status, peerContext, metrics);
        prober = new Prober(memberId, urls, peerContext, metrics);
    }

    private StreamReader reader(StreamKind kind) {
        return new StreamReader(
                memberId,
                kind,
                urls,
                status,
                peerContext,
                metrics,
                filter,
                loop,
                this::onConnectionRefused);
    }

    /**
     * Handles a refused connection, which means that no one listens at the member's address. If
     * there is no open stream either, the member's process has ended.
     */
    private void onConnectionRefused() {
        if (!messageWriter.isOpen()
                && !appendWriter.isOpen()
                && !messageReader.isOpen()
                && !appendReader.isOpen()) {
            peerContext.receiver().processEnded(memberId);
        }
    }

    long memberId() {
        return memberId;
    }

    void start() {
        messageReader.start();
        appendReader.start();
        prober.start(loop);
        peerContext.log().info("started remote peer", "remote-peer-id", MemberIds.text(memberId));
    }

    /**
     * Sends a message over the best available channel. If there is none, tells raft that it is
     * lost.
     */
    void send(Message message) {
        // Members that run etcd or Plinth up to 0.4.0 may have to be kept out.
        if (status.runsOlderRelease() && filter.refusesOlderMembers()) {
            reportLost(message);
            return;
        }
        boolean isAccepted =
                switch (message.type()) {
                    case SNAP -> isResponding() && snapshots.offer(message);
                    case APP -> appendWriter.offer(message) || sendWithoutAppendStream(message);
                    default -> sendWithoutAppendStream(message);
                };
        if (!isAccepted) {
            reportLost(message);
        }
    }

    /**
     * Whether the member itself responds at its address, and not just a proxy in front of it.
     * Successful requests count as well as an open stream, because a member that has just joined
     * may not know this one yet, and then opens no stream.
     */
    private boolean isResponding() {
        return messageWriter.isOpen() || status.activeSinceNanos().isPresent();
    }

    /**
     * Sends a message over the message stream, or as a single request. Returns false if it is
     * dropped. If the append stream is open but full, an append must be dropped. Over another
     * channel, it would overtake earlier ones.
     */
    private boolean sendWithoutAppendStream(Message message) {
        if (message.type() == MessageType.APP && appendWriter.isOpen()) {
            return false;
        }
        return messageWriter.isOpen() ? messageWriter.offer(message) : pipeline.offer(message);
    }

    private void reportLost(Message message) {
        metrics.sendFailed();
        peerContext
                .log()
                .debug(
                        "dropped internal Raft message since sending buffer is full",
                        "message-type",
                        message.type().toString(),
                        "remote-peer-id",
                        MemberIds.text(memberId));
        peerContext.receiver().unreachable(memberId);
        if (message.type() == MessageType.SNAP) {
            peerContext.receiver().snapshotSent(memberId, /* isDelivered= */ false);
        }
    }

    /** Handles a stream that the member has opened to read from this one. */
    void attach(StreamKind kind, Channel channel) {
        (kind == StreamKind.MESSAGE ? messageWriter : appendWriter).attach(channel);
        if (kind == StreamKind.MESSAGE) {
            snapshots.receiverReconnected();
            peerContext.receiver().connected(memberId);
        }
    }

    /** Replaces the member's peer URLs, if they have changed. */
    void updateUrls(List<String> newUrls) {
        if (!newUrls.equals(urlTexts)) {
            urlTexts = newUrls;
            urls.update(newUrls);
            peerContext
                    .log()
                    .info(
                            "updated remote peer",
                            "local-member-id",
                            MemberIds.text(peerContext.self().memberId()),
                            "updated-remote-peer-id",
                            MemberIds.text(memberId),
                            "updated-remote-peer-urls",
                            newUrls);
        }
    }

    OptionalLong activeSinceNanos() {
        return status.activeSinceNanos();
    }

    /** Whether the member's process is still warming up. */
    boolean isCold() {
        return status.isCold();
    }

    /** Whether the member has opened its message stream, which begins with its origin. */
    boolean isHeard() {
        return messageReader.isAccepted();
    }

    @Nullable Origin origin() {
        return status.origin();
    }

    /** Tells the member that this process has finished its warm-up. */
    void sendWarmUpState() {
        messageWriter.sendWarmUpState();
    }

    PeerMetrics metrics() {
        return metrics;
    }

    /** Runs an action after a delay, on the event loop of these connections. */
    void schedule(long nanos, Runnable action) {
        var _ = loop.schedule(action, nanos, TimeUnit.NANOSECONDS);
    }

    void stop() {
        prober.stop();
        messageReader.stop();
        appendReader.stop();
        messageWriter.stop();
        appendWriter.stop();
        pipeline.stop();
        status.forget();
        peerContext.log().info("stopped remote peer", "remote-peer-id", MemberIds.text(memberId));
    }
}
