package dev.plinth.server.replication.peer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Message;
import dev.plinth.raft.WireForm;
import dev.plinth.server.lifecycle.WarmUpState;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.codec.StreamKind;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.http.HttpServerCodec;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The test carries the bytes that one transport writes to the stream that another one reads. */
@Timeout(120)
final class WarmthNoticeTest {
    private static final long WRITER = 1;
    private static final long READER = 2;

    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());

    @AfterEach
    void stop() {
        var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }

    @Test
    void memberIsColdFromItsNoticeUntilItIsWarmOrAnotherProcessResponds() throws Exception {
        WarmUpState warmUpState = WarmUpState.cold();
        try (ServerSocket silent = listen();
                ServerSocket address = listen();
                NettyPeerTransport writer = transport(WRITER, warmUpState, READER, silent);
                NettyPeerTransport reader =
                        transport(READER, WarmUpState.warm(), WRITER, address)) {
            EmbeddedChannel written = new EmbeddedChannel(new HttpServerCodec());
            written.freezeTime();
            writer.attach(READER, StreamKind.MESSAGE, written);
            byte[] cold = take(written);
            assertThat(writer.isCold(WRITER)).isTrue();
            warmUpState.markWarm();
            byte[] warm = take(written);
            assertThat(writer.isCold(WRITER)).isFalse();

            try (Socket stream = acceptMessageStream(address)) {
                stream.getOutputStream().write(cold);
                awaitCold(reader, true);
                stream.getOutputStream().write(warm);
                awaitCold(reader, false);
                stream.getOutputStream().write(cold);
                awaitCold(reader, true);
            }
            // Like an etcd, this one says nothing.
            try (Socket _ = acceptMessageStream(address)) {
                awaitCold(reader, false);
            }
        }
    }

    private static ServerSocket listen() throws IOException {
        return new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    }

    private static byte[] take(EmbeddedChannel channel) {
        channel.runPendingTasks();
        ByteBuf chunk = channel.readOutbound();
        byte[] bytes = ByteBufUtil.getBytes(chunk);
        chunk.release();
        return bytes;
    }

    private static void awaitCold(NettyPeerTransport reader, boolean isCold)
            throws InterruptedException {
        while (reader.isCold(WRITER) != isCold) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            LockSupport.parkNanos(1_000_000);
        }
    }

    private static Socket acceptMessageStream(ServerSocket address) throws IOException {
        while (true) {
            Socket socket = address.accept();
            StringBuilder head = new StringBuilder();
            for (int next = 0; next >= 0 && head.indexOf("\r\n\r\n") < 0; ) {
                next = socket.getInputStream().read();
                head.append((char) next);
            }
            if (head.indexOf("GET /raft/stream/message/") == 0) {
                socket.getOutputStream()
                        .write(
                                "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
                                        .getBytes(StandardCharsets.US_ASCII));
                return socket;
            }
            socket.close();
        }
    }

    private NettyPeerTransport transport(
            long id, WarmUpState warmUpState, long otherId, ServerSocket other) {
        NettyPeerTransport made =
                new NettyPeerTransport(
                        new PeerIdentity(id, 9, "3.7.1", WireForm.V3_7, List::of),
                        new PeerDialer(loops, NioSocketChannel.class, 60_000, null),
                        new Deaf(),
                        new SnapshotTransferSettings(
                                _ -> {
                                    throw new IOException("sends none");
                                },
                                0,
                                Runnable::run),
                        new NetworkMetrics(new Metrics()),
                        // The reader would close a stream that a slow test leaves silent.
                        TestClock.STOPPED,
                        QuietLog.create());
        made.announceWarmUp(warmUpState);
        List<String> urls = List.of("http://127.0.0.1:" + other.getLocalPort());
        made.join(List.of(new ClusterMember(otherId, "m", urls, List.of(), false)));
        return made;
    }

    private static final class Deaf implements MessageReceiver {
        @Override
        public boolean receive(List<Message> messages, Runnable taken) {
            throw new AssertionError("a notice is not for raft");
        }

        @Override
        public void unreachable(long memberId) {}

        @Override
        public void snapshotSent(long memberId, boolean isDelivered) {}
    }
}
