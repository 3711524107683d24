package dev.plinth.server.replication.peer;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.lifecycle.Warmth;
import dev.plinth.server.replication.peer.codec.StreamKind;
import dev.plinth.server.state.cluster.MemberIds;
import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/**
 * The connections to another member: two streams in each direction, single requests as a fallback,
 * snapshots and a prober.
 *
 * <p>Appends use the append stream. If it is down, they use the message stream, and if that is down
 * too, single requests. All other messages use the message stream or single requests. A snapshot
 * always has its own request. Any thread.
 */
public final class Peer {
    private final long memberId;
    private final PeerSurroundings surroundings;
    private final UrlPicker urls;
    private final PeerStatus status;
    private final MessageGate gate;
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
     * @param warmth that of this process
     */
    Peer(
            long memberId,
            List<String> peerUrls,
            PeerSurroundings surroundings,
            MessageGate gate,
            Warmth warmth) {
        this.memberId = memberId;
        this.surroundings = surroundings;
        this.gate = gate;
        this.urlTexts = peerUrls;
        urls = new UrlPicker(peerUrls);
        metrics = new PeerMetrics(surroundings.metrics(), surroundings.self().memberId(), memberId);
        status = new PeerStatus(memberId, metrics, surroundings.clock(), surroundings.log());
        loop = surroundings.dialer().nextLoop();
        messageWriter =
                new StreamWriter(
                        memberId,
                        StreamKind.MESSAGE,
                        status,
                        surroundings,
                        metrics,
                        () -> !warmth.isWarm());
        appendWriter =
                new StreamWriter(
                        memberId, StreamKind.APPEND, status, surroundings, metrics, () -> false);
        messageReader = reader(StreamKind.MESSAGE);
        appendReader = reader(StreamKind.APPEND);
        pipeline = new Pipeline(memberId, urls, status, surroundings, metrics);
        snapshots = new SnapshotSender(memberId, urls, status, surroundings, metrics);
        prober = new Prober(memberId, urls, surroundings, metrics);
    }

    private StreamReader reader(StreamKind kind) {
        return new StreamReader(
                memberId, kind, urls, status, surroundings, metrics, gate, loop, this::refused);
    }

    /**
     * Called when no one listens at the member's address. If there is no open stream either, the
     * member's process has ended.
     */
    private void refused() {
        if (!messageWriter.isOpen()
                && !appendWriter.isOpen()
                && !messageReader.isOpen()
                && !appendReader.isOpen()) {
            surroundings.receiver().ended(memberId);
        }
    }

    long memberId() {
        return memberId;
    }

    void start() {
        messageReader.start();
        appendReader.start();
        prober.start(loop);
        surroundings.log().info("started remote peer", "remote-peer-id", MemberIds.text(memberId));
    }

    /**
     * Sends a message over the best available channel. If there is none, tells raft that it is
     * lost.
     */
    void send(Message message) {
        if (status.isOlder() && gate.refusesOlderMembers()) {
            lost(message);
            return;
        }
        boolean isTaken =
                switch (message.type()) {
                    case SNAP -> isReached() && snapshots.offer(message);
                    case APP -> appendWriter.offer(message) || sendAside(message);
                    default -> sendAside(message);
                };
        if (!isTaken) {
            lost(message);
        }
    }

    /**
     * Whether a process responds there, and not only something on the way, such as a proxy. A
     * member that has just joined may not know this one yet. It reads no stream, but responds to
     * requests.
     */
    private boolean isReached() {
        return messageWriter.isOpen() || status.activeSinceNanos().isPresent();
    }

    /**
     * If the append stream is open but full, the append must be dropped. Over another channel, it
     * would overtake earlier ones.
     */
    private boolean sendAside(Message message) {
        if (message.type() == MessageType.APP && appendWriter.isOpen()) {
            return false;
        }
        return messageWriter.isOpen() ? messageWriter.offer(message) : pipeline.offer(message);
    }

    private void lost(Message message) {
        metrics.sendFailed();
        surroundings
                .log()
                .debug(
                        "dropped internal Raft message since sending buffer is full",
                        "message-type",
                        message.type().toString(),
                        "remote-peer-id",
                        MemberIds.text(memberId));
        surroundings.receiver().unreachable(memberId);
        if (message.type() == MessageType.SNAP) {
            surroundings.receiver().snapshotSent(memberId, false);
        }
    }

    /** Handles a stream that the member has opened to read from this one. */
    void attach(StreamKind kind, Channel channel) {
        (kind == StreamKind.MESSAGE ? messageWriter : appendWriter).attach(channel);
        if (kind == StreamKind.MESSAGE) {
            snapshots.receiverReturned();
            surroundings.receiver().connected(memberId);
        }
    }

    void update(List<String> newUrls) {
        if (!newUrls.equals(urlTexts)) {
            urlTexts = newUrls;
            urls.update(newUrls);
            surroundings
                    .log()
                    .info(
                            "updated remote peer",
                            "local-member-id",
                            MemberIds.text(surroundings.self().memberId()),
                            "updated-remote-peer-id",
                            MemberIds.text(memberId),
                            "updated-remote-peer-urls",
                            newUrls);
        }
    }

    OptionalLong activeSinceNanos() {
        return status.activeSinceNanos();
    }

    boolean isCold() {
        return status.isCold();
    }

    /** Tells the member that this process has become warm. */
    void tellWarmth() {
        messageWriter.tellWarmth();
    }

    PeerMetrics metrics() {
        return metrics;
    }

    /** Runs an action after a delay, on the event loop of these connections. */
    void after(long nanos, Runnable action) {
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
        surroundings.log().info("stopped remote peer", "remote-peer-id", MemberIds.text(memberId));
    }
}
