package dev.plinth.server.limits;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Entry;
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
import dev.plinth.server.replication.peer.codec.StreamKind;
import dev.plinth.server.replication.peer.endpoints.MemberEndpoints;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.http.PeerConnection;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpVersion;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The limits of the transport between members. */
final class PeerLimitsTest {
    private static final long LOCAL = 1;
    private static final long PEER = 2;
    private static final int STREAMS = StreamKind.values().length;
    private static final List<String> URLS = List.of("http://127.0.0.1:1");
    private static final PeerIdentity SELF =
            new PeerIdentity(LOCAL, 9, "3.7.1", WireForm.V3_7, List::of);

    private final ManualNetwork network = new ManualNetwork();
    private final List<Runnable> waitingForRaft = new ArrayList<>();
    private final List<Long> unreachable = new ArrayList<>();
    private final NettyPeerTransport transport =
            new NettyPeerTransport(
                    SELF,
                    network.dialer,
                    new BusyRaft(),
                    new SnapshotTransferSettings(
                            _ -> {
                                throw new IOException("sends none");
                            },
                            0,
                            // The disk never gets to its work.
                            _ -> {}),
                    new NetworkMetrics(new Metrics()),
                    network.clock,
                    QuietLog.create());

    private final class BusyRaft implements MessageReceiver {
        @Override
        public boolean receive(List<Message> messages, Runnable taken) {
            waitingForRaft.add(taken);
            return true;
        }

        @Override
        public void unreachable(long memberId) {
            unreachable.add(memberId);
        }

        @Override
        public void snapshotSent(long memberId, boolean isDelivered) {}
    }

    private void send(long to, int count) {
        Message heartbeat = Message.of(MessageType.HEARTBEAT).from(LOCAL).to(to).build();
        transport.send(Collections.nCopies(count, heartbeat));
        network.settle();
    }

    private void setPeer(boolean isRemoved) {
        TreeMap<Long, ClusterMember> members = new TreeMap<>();
        for (long id : isRemoved ? List.of(LOCAL) : List.of(LOCAL, PEER)) {
            members.put(id, new ClusterMember(id, "m" + id, URLS, List.of(), false));
        }
        transport.setMembers(
                new ClusterView(members, isRemoved ? Set.of(PEER) : Set.of(), null, null));
        network.settle();
    }

    @ParameterizedTest
    @CsvSource({"4, 4", "5, 5", "68, 68", "69, 68"})
    void fourMessagesArePostedAtOnceAndSixtyFourWait(int sent, int posted) {
        transport.addRemote(PEER, URLS);
        send(PEER, sent);
        assertThat(network.dials).hasSize(4);
        for (int i = 0; i < network.dials.size(); i++) {
            network.dials.get(i).fail();
            network.settle();
        }
        assertThat(network.dials).hasSize(posted);
    }

    @Test
    void postedMessageWaitsTenSecondsForItsResponse() {
        transport.addRemote(PEER, URLS);
        send(PEER, 1);
        network.passAlmost(Duration.ofSeconds(10));
        assertThat(unreachable).isEmpty();
        network.pass(1);
        assertThat(unreachable).containsExactly(PEER);
    }

    @Test
    void sixtyFourUnknownSendersGetResponses() {
        for (long id = PEER; id < PEER + 65; id++) {
            transport.addRemote(id, URLS);
            send(id, 1);
        }
        assertThat(network.dials).hasSize(64);
    }

    @Test
    void brokenStreamIsOpenedAgainAfterATenthOfASecond() {
        setPeer(/* isRemoved= */ false);
        List.copyOf(network.dials).forEach(ManualNetwork.Dial::fail);
        network.passAlmost(Duration.ofMillis(100));
        assertThat(network.dials).hasSize(STREAMS);
        network.pass(1);
        assertThat(network.dials).hasSize(2 * STREAMS);
    }

    @Test
    void memberIsProbedEveryFourSeconds() {
        setPeer(/* isRemoved= */ false);
        for (int probes = 0; probes < 3; probes++) {
            network.passAlmost(Duration.ofSeconds(4));
            assertThat(network.dials).hasSize(STREAMS + probes);
            network.pass(1);
            assertThat(network.dials).hasSize(STREAMS + probes + 1);
        }
    }

    @Test
    void streamToARemovedMemberStaysOpenForASecond() {
        setPeer(/* isRemoved= */ false);
        EmbeddedChannel stream = new EmbeddedChannel(new HttpServerCodec());
        assertThat(transport.attach(PEER, StreamKind.MESSAGE, stream)).isTrue();
        setPeer(/* isRemoved= */ true);
        network.passAlmost(Duration.ofSeconds(1));
        stream.runPendingTasks();
        assertThat(stream.isOpen()).isTrue();
        network.pass(1);
        stream.runPendingTasks();
        assertThat(stream.isOpen()).isFalse();
        stream.finishAndReleaseAll();
    }

    @Test
    void streamIsNotReadWhileRaftHasTooManyOfItsBytes() throws Exception {
        setPeer(/* isRemoved= */ false);
        EmbeddedChannel stream = acceptMessageStream();
        stream.writeInbound(ascii("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"));
        for (int i = 0; i < 32; i++) {
            receiveProposal(stream, (1 << 20) - 100);
        }
        assertThat(stream.config().isAutoRead()).isTrue();
        receiveProposal(stream, 32 * 100);
        assertThat(stream.config().isAutoRead()).isFalse();
        waitingForRaft.forEach(Runnable::run);
        assertThat(stream.config().isAutoRead()).isTrue();
        stream.finishAndReleaseAll();
    }

    private EmbeddedChannel acceptMessageStream() throws Exception {
        for (ManualNetwork.Dial dial : network.dials) {
            EmbeddedChannel stream = dial.accept();
            ByteBuf request = stream.readOutbound();
            String text = request.toString(US_ASCII);
            request.release();
            if (text.contains("/" + StreamKind.MESSAGE.path() + "/")) {
                return stream;
            }
        }
        throw new AssertionError("the member has not asked for the stream");
    }

    private static void receiveProposal(EmbeddedChannel stream, int bytes) {
        Message proposal =
                Message.of(MessageType.PROP)
                        .from(PEER)
                        .to(LOCAL)
                        .entries(List.of(Entry.proposal(new byte[bytes])))
                        .build();
        ByteBuf frame = Unpooled.buffer();
        StreamKind.MESSAGE.newEncoder(WireForm.V3_7).encode(proposal, frame);
        ByteBuf head = ascii(Integer.toHexString(frame.readableBytes()) + "\r\n");
        stream.writeInbound(Unpooled.wrappedBuffer(head, frame, ascii("\r\n")));
    }

    private static ByteBuf ascii(String text) {
        return Unpooled.copiedBuffer(text, US_ASCII);
    }

    @Test
    void messageInFrontOfASnapshotHasALimit() {
        assertThat(postSnapshot(Unpooled.buffer().writeLong(64 << 20)).isOpen()).isTrue();
        EmbeddedChannel refused = postSnapshot(Unpooled.buffer().writeLong((64 << 20) + 1));
        FullHttpResponse response = refused.readOutbound();
        assertThat(response.status().code()).isEqualTo(400);
        response.release();
        assertThat(refused.isOpen()).isFalse();
    }

    @Test
    void snapshotIsNotReadWhileTooMuchWaitsForTheDisk() {
        Snapshot snapshot =
                new Snapshot(Bytes.utf8("{}"), new SnapshotMetadata(ConfState.EMPTY, 5, 1));
        byte[] message =
                Message.of(MessageType.SNAP)
                        .from(PEER)
                        .to(LOCAL)
                        .snapshot(snapshot)
                        .build()
                        .toBytes(WireForm.V3_7);
        EmbeddedChannel upload =
                postSnapshot(Unpooled.buffer().writeLong(message.length).writeBytes(message));
        upload.writeInbound(new DefaultHttpContent(Unpooled.wrappedBuffer(new byte[4 << 20])));
        assertThat(upload.config().isAutoRead()).isTrue();
        upload.writeInbound(new DefaultHttpContent(Unpooled.wrappedBuffer(new byte[1])));
        assertThat(upload.config().isAutoRead()).isFalse();
    }

    private EmbeddedChannel postSnapshot(ByteBuf beginning) {
        PeerRouter router =
                new PeerRouter(
                        transport,
                        _ -> {
                            throw new AssertionError("nothing reaches the disk");
                        },
                        new MemberEndpoints(new FakeMember(), network.clock),
                        null,
                        null,
                        null);
        var request =
                new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.POST, "/raft/snapshot");
        PeerHeaders.addIdentity(request.headers(), SELF);
        EmbeddedChannel upload = new EmbeddedChannel(new PeerConnection(router));
        upload.writeInbound(request, new DefaultHttpContent(beginning));
        return upload;
    }
}
