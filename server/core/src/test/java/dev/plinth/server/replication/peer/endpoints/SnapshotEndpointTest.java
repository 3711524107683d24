package dev.plinth.server.replication.peer.endpoints;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.WireForm;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.NettyPeerTransport;
import dev.plinth.server.replication.peer.NetworkMetrics;
import dev.plinth.server.replication.peer.SnapshotTransferSettings;
import dev.plinth.server.replication.peer.http.PeerConnection;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpRequestEncoder;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Receives snapshots that fail halfway. */
class SnapshotEndpointTest {
    private static final PeerIdentity SELF =
            new PeerIdentity(1, 2, "3.7.1", WireForm.V3_7, List::of);
    private static final int PIECE_BYTES = 1000;

    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final Queue<Runnable> diskWork = new ArrayDeque<>();

    private static final class FullDisk implements SnapshotSink.IncomingDatabase {
        @Override
        public void write(ByteBuffer bytes) throws IOException {
            throw new IOException("no space left on device");
        }

        @Override
        public Snapshot persist(Snapshot announced) {
            throw new AssertionError("nothing was written");
        }

        @Override
        public void discard() {
            // There is no file.
        }
    }

    private static final class PartialFile implements SnapshotSink.IncomingDatabase {
        private boolean isDiscarded;

        @Override
        public void write(ByteBuffer bytes) {
            bytes.position(bytes.limit());
        }

        @Override
        public Snapshot persist(Snapshot announced) {
            throw new AssertionError("the snapshot is incomplete");
        }

        @Override
        public void discard() {
            isDiscarded = true;
        }
    }

    private static final class Deaf implements MessageReceiver {
        @Override
        public boolean receive(List<Message> messages, Runnable taken) {
            throw new AssertionError("the snapshot is incomplete");
        }

        @Override
        public void unreachable(long memberId) {
            // Nothing is sent.
        }

        @Override
        public void snapshotSent(long memberId, boolean isDelivered) {
            // Nothing is sent.
        }
    }

    @AfterEach
    void stop() {
        var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }

    @Test
    void failedWriteReleasesAllDataThatArrives() {
        EmbeddedChannel channel = new EmbeddedChannel(new PeerConnection(router(new FullDisk())));
        channel.writeInbound(request(HttpMethod.POST), new DefaultHttpContent(head()));
        ByteBuf written = piece();
        ByteBuf waiting = piece();
        ByteBuf late = piece();
        channel.writeInbound(new DefaultHttpContent(written), new DefaultHttpContent(waiting));
        runDiskWork();
        channel.writeInbound(new DefaultHttpContent(late));

        FullHttpResponse response = channel.readOutbound();
        assertThat(response.status().code()).isEqualTo(500);
        response.release();
        assertThat(List.of(written, waiting, late)).allMatch(piece -> piece.refCnt() == 0);
        assertThat(channel.isOpen()).isFalse();
    }

    /** If a chunk does not end where it should, its data may already have had foreign bytes. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void interruptedTransferCanResumeUnlessItWasMalformed(boolean isMalformed) {
        PartialFile file = new PartialFile();
        PeerRouter router = router(file);
        EmbeddedChannel sender = new EmbeddedChannel(new HttpRequestEncoder());
        HttpRequest post = request(HttpMethod.POST);
        HttpUtil.setTransferEncodingChunked(post, true);
        sender.writeOutbound(post, new DefaultHttpContent(head()));
        EmbeddedChannel upload =
                new EmbeddedChannel(new HttpServerCodec(), new PeerConnection(router));
        upload.writeInbound(sender.outboundMessages().toArray());
        String chunk = isMalformed ? "4\r\nabcdef\r\n" : "4\r\nab";
        upload.writeInbound(Unpooled.copiedBuffer(chunk, StandardCharsets.US_ASCII));
        upload.finishAndReleaseAll();
        runDiskWork();

        EmbeddedChannel progress = new EmbeddedChannel(new PeerConnection(router));
        progress.writeInbound(request(HttpMethod.GET), LastHttpContent.EMPTY_LAST_CONTENT);
        FullHttpResponse response = progress.readOutbound();
        assertThat(response.status().code()).isEqualTo(isMalformed ? 404 : 204);
        response.release();
        assertThat(file.isDiscarded).isEqualTo(isMalformed);
    }

    private void runDiskWork() {
        while (!diskWork.isEmpty()) {
            diskWork.remove().run();
        }
    }

    private static HttpRequest request(HttpMethod method) {
        var request = new DefaultHttpRequest(HttpVersion.HTTP_1_1, method, "/raft/snapshot");
        PeerHeaders.addIdentity(request.headers(), SELF);
        request.headers().set(PeerHeaders.TRANSFER, "a");
        return request;
    }

    private static ByteBuf head() {
        Snapshot snapshot =
                new Snapshot(Bytes.utf8("{}"), new SnapshotMetadata(ConfState.EMPTY, 5, 1));
        byte[] message =
                Message.of(MessageType.SNAP)
                        .from(3)
                        .to(1)
                        .snapshot(snapshot)
                        .build()
                        .toBytes(WireForm.V3_7);
        return Unpooled.buffer().writeLong(message.length).writeBytes(message);
    }

    private static ByteBuf piece() {
        return Unpooled.buffer().writeZero(PIECE_BYTES);
    }

    private PeerRouter router(SnapshotSink.IncomingDatabase file) {
        NettyPeerTransport transport =
                new NettyPeerTransport(
                        SELF,
                        new PeerDialer(loops, NioSocketChannel.class, 1000, null),
                        new Deaf(),
                        new SnapshotTransferSettings(
                                _ -> {
                                    throw new IOException("sends none");
                                },
                                0,
                                diskWork::add),
                        new NetworkMetrics(new Metrics()),
                        TestClock.STOPPED,
                        QuietLog.create());
        return new PeerRouter(
                transport,
                _ -> file,
                new MemberEndpoints(new FakeMember(), TestClock.STOPPED),
                null,
                null,
                null);
    }
}
