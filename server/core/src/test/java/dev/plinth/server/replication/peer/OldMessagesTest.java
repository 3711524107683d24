package dev.plinth.server.replication.peer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.WireForm;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.outbound.Connector;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.outbound.Sockets;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.codec.StreamKind;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.replication.peer.http.PeerTimeouts;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Messages that waited too long between two members must not reach raft. */
final class OldMessagesTest {
    private static final long LOCAL = 1;
    private static final long PEER = 2;
    private static final long PAUSE_NANOS = MessageReceiver.PROPOSAL_WAIT_NANOS_MAX;
    private static final String HEAD = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    private static final Log QUIET = QuietLog.create();

    private PeerTimeouts timeouts = PeerTimeouts.DEFAULT;
    private final AtomicLong clock = new AtomicLong();
    private final BlockingQueue<Message> received = new LinkedBlockingQueue<>();

    private static Message proposal() {
        return Message.of(MessageType.PROP)
                .from(PEER)
                .to(LOCAL)
                .entries(List.of(Entry.proposal(new byte[8])))
                .build();
    }

    private static Message heartbeat() {
        return Message.of(MessageType.HEARTBEAT).from(PEER).to(LOCAL).term(3).build();
    }

    @Test
    void staleProposalIsNotSent() {
        MessageQueue queue = new MessageQueue(TestClock.ofNanos(clock::get));
        queue.offer(proposal());
        queue.offer(heartbeat());
        clock.addAndGet(PAUSE_NANOS);
        queue.offer(proposal());
        assertThat(queue.poll()).extracting(Message::type).isEqualTo(MessageType.HEARTBEAT);
        assertThat(queue.poll()).extracting(Message::type).isEqualTo(MessageType.PROP);
        assertThat(queue.poll()).isNull();
        assertThat(queue.bytes()).isZero();
    }

    @Test
    void staleProposalsFreeTheirMemoryWhileNothingCanBeSent() {
        MessageQueue queue = new MessageQueue(TestClock.ofNanos(clock::get));
        queue.offer(proposal());
        queue.offer(proposal());
        clock.addAndGet(PAUSE_NANOS);
        queue.offer(proposal());
        assertThat(queue.size()).isEqualTo(1);
    }

    /** The process was paused while the socket filled up. */
    @Test
    void messagesReadAfterAPauseAreDroppedWithTheConnection() throws Exception {
        EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
        try (ServerSocket peer = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
            peer.setSoTimeout((int) TimeUnit.SECONDS.toMillis(30));
            StreamReader reader = reader(loops, peer.getLocalPort());
            reader.start();
            try (Socket first = accept(peer)) {
                write(first, heartbeat());
                assertThat(next().type()).isEqualTo(MessageType.HEARTBEAT);
                clock.addAndGet(PAUSE_NANOS);
                write(first, proposal());
                try (Socket second = accept(peer)) {
                    write(second, heartbeat());
                    assertThat(next().type()).isEqualTo(MessageType.HEARTBEAT);
                }
            } finally {
                reader.stop();
            }
        } finally {
            var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
        }
    }

    /** A high raft-read-timeout keeps a silent stream open, but old proposals are still dropped. */
    @Test
    void higherReadTimeoutKeepsTheConnectionButDropsOldProposals() throws Exception {
        EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
        timeouts = new PeerTimeouts(3 * PAUSE_NANOS, 0);
        try (ServerSocket peer = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
            peer.setSoTimeout((int) TimeUnit.SECONDS.toMillis(30));
            StreamReader reader = reader(loops, peer.getLocalPort());
            reader.start();
            try (Socket connection = accept(peer)) {
                write(connection, heartbeat());
                assertThat(next().type()).isEqualTo(MessageType.HEARTBEAT);
                clock.addAndGet(2 * PAUSE_NANOS);
                write(connection, proposal());
                write(connection, heartbeat());
                assertThat(next().type()).isEqualTo(MessageType.HEARTBEAT);
                clock.addAndGet(PAUSE_NANOS / 2);
                write(connection, heartbeat());
                assertThat(next().type()).isEqualTo(MessageType.HEARTBEAT);
                write(connection, proposal());
                assertThat(next().type()).isEqualTo(MessageType.PROP);
            } finally {
                reader.stop();
            }
        } finally {
            var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
        }
    }

    @Test
    void messageThatComesWithTheHeadArrivesAndSilenceEndsTheConnection() throws Exception {
        EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
        timeouts = new PeerTimeouts(TimeUnit.MILLISECONDS.toNanos(10), 0);
        try (ServerSocket peer = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
            peer.setSoTimeout((int) TimeUnit.SECONDS.toMillis(30));
            StreamReader reader = reader(loops, peer.getLocalPort());
            reader.start();
            try (Socket connection = peer.accept()) {
                connection.setSoTimeout(peer.getSoTimeout());
                OutputStream together = new BufferedOutputStream(connection.getOutputStream());
                together.write(HEAD.getBytes(StandardCharsets.US_ASCII));
                write(together, heartbeat());
                together.flush();
                assertThat(next().type()).isEqualTo(MessageType.HEARTBEAT);
                clock.addAndGet(timeouts.readNanos());
                assertThat(connection.getInputStream().readAllBytes()).asString().startsWith("GET");
            } finally {
                reader.stop();
            }
        } finally {
            var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
        }
    }

    @Test
    void readerTriesTheNextUrlIfAnotherMemberAnswers() throws Exception {
        EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
        InetAddress loopback = InetAddress.getLoopbackAddress();
        try (ServerSocket other = new ServerSocket(0, 10, loopback);
                ServerSocket peer = new ServerSocket(0, 10, loopback)) {
            other.setSoTimeout((int) TimeUnit.SECONDS.toMillis(30));
            peer.setSoTimeout((int) TimeUnit.SECONDS.toMillis(30));
            StreamReader reader = reader(loops, other.getLocalPort(), peer.getLocalPort());
            reader.start();
            try (Socket refusing = other.accept()) {
                refusing.getOutputStream()
                        .write(
                                "HTTP/1.1 412 Precondition Failed\r\nContent-Length: 0\r\n\r\n"
                                        .getBytes(StandardCharsets.US_ASCII));
                try (Socket accepting = accept(peer)) {
                    write(accepting, heartbeat());
                    assertThat(next().type()).isEqualTo(MessageType.HEARTBEAT);
                }
                // A second attempt at the first URL would be waiting here.
                other.setSoTimeout(1);
                assertThatThrownBy(other::accept).isInstanceOf(SocketTimeoutException.class);
            } finally {
                reader.stop();
            }
        } finally {
            var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
        }
    }

    /** Tests raft-write-timeout. The connection writes a heartbeat every 1.7 seconds. */
    @Test
    void writeTimeoutCountsUnreadHeartbeats() {
        assertThat(StreamWriter.heartbeatsWithin(PeerTimeouts.DEFAULT.writeNanos())).isEqualTo(3);
        assertThat(StreamWriter.heartbeatsWithin(2 * PAUSE_NANOS)).isEqualTo(6);
    }

    /** The feature gate SetMemberLocalAddr sets the address for outgoing connections. */
    @Test
    void connectionsUseTheConfiguredLocalAddress() throws Exception {
        EventLoopGroup loops = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
        InetAddress source = InetAddress.ofLiteral("127.0.0.2");
        try (ServerSocket peer = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
            peer.setSoTimeout((int) TimeUnit.SECONDS.toMillis(30));
            var _ =
                    new PeerDialer(
                                    loops,
                                    new Connector(
                                            RouteResolver.DIRECT,
                                            new Sockets(
                                                    NioSocketChannel.class,
                                                    NioDomainSocketChannel.class,
                                                    10_000,
                                                    source),
                                            null),
                                    null,
                                    PeerTimeouts.DEFAULT)
                            .connect(
                                    PeerUrl.of("http://127.0.0.1:" + peer.getLocalPort()),
                                    loops.next(),
                                    new ChannelInboundHandlerAdapter());
            try (Socket connection = peer.accept()) {
                assertThat(connection.getInetAddress()).isEqualTo(source);
            }
        } finally {
            var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
        }
    }

    private Message next() throws InterruptedException {
        return Objects.requireNonNull(received.poll(30, TimeUnit.SECONDS), "nothing came");
    }

    /** Accepts the reader's connection and starts to answer its request. */
    private static Socket accept(ServerSocket peer) throws IOException {
        Socket connection = peer.accept();
        connection.getOutputStream().write(HEAD.getBytes(StandardCharsets.US_ASCII));
        return connection;
    }

    private static void write(Socket connection, Message message) throws IOException {
        // In one piece, because the reader may close the connection as soon as it has the message.
        ByteArrayOutputStream chunk = new ByteArrayOutputStream();
        write(chunk, message);
        chunk.writeTo(connection.getOutputStream());
    }

    private static void write(OutputStream out, Message message) throws IOException {
        ByteBuf frame = Unpooled.buffer();
        StreamKind.MESSAGE.newEncoder(WireForm.V3_7).encode(message, frame);
        String head = Integer.toHexString(frame.readableBytes()) + "\r\n";
        out.write(head.getBytes(StandardCharsets.US_ASCII));
        frame.readBytes(out, frame.readableBytes());
        out.write("\r\n".getBytes(StandardCharsets.US_ASCII));
    }

    private StreamReader reader(EventLoopGroup loops, Integer... ports) {
        PeerDialer dialer =
                new PeerDialer(
                        loops,
                        new Connector(RouteResolver.DIRECT, Sockets.forNio(10_000), null),
                        null,
                        timeouts);
        PeerContext peerContext =
                new PeerContext(
                        new PeerIdentity(
                                LOCAL,
                                9,
                                "3.7.1",
                                WireForm.V3_7,
                                () -> List.of("http://127.0.0.1:1")),
                        dialer,
                        new PeerHttp(dialer),
                        new Receiver(),
                        new SnapshotTransferSettings(
                                _ -> {
                                    throw new IOException("sends none");
                                },
                                0,
                                Runnable::run),
                        new NetworkMetrics(new Metrics()),
                        TestClock.ofNanos(clock::get),
                        QUIET);
        PeerMetrics metrics = new PeerMetrics(peerContext.metrics(), LOCAL, PEER);
        return new StreamReader(
                PEER,
                StreamKind.MESSAGE,
                new UrlPicker(Stream.of(ports).map(port -> "http://127.0.0.1:" + port).toList()),
                new PeerStatus(PEER, metrics, TestClock.ofNanos(clock::get), QUIET),
                peerContext,
                metrics,
                new MessageFilter(LOCAL, QUIET),
                loops.next(),
                () -> {});
    }

    private final class Receiver implements MessageReceiver {
        @Override
        public boolean receive(List<Message> messages, Runnable taken) {
            received.addAll(messages);
            taken.run();
            return true;
        }

        @Override
        public void unreachable(long memberId) {}

        @Override
        public void snapshotSent(long memberId, boolean isDelivered) {}
    }
}
