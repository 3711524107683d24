package dev.plinth.server.replication.peer.endpoints;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.HashResult;
import dev.plinth.raft.Message;
import dev.plinth.raft.WireForm;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.peer.NettyPeerTransport;
import dev.plinth.server.replication.peer.NetworkMetrics;
import dev.plinth.server.replication.peer.SnapshotTransferSettings;
import dev.plinth.server.replication.peer.http.PeerConnection;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerIdentity;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.DefaultLastHttpContent;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpVersion;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Checks how each path of the peer port answers a request without headers or body. */
@SuppressWarnings("NullAway") // no request here gets as far as a membership change
class PeerRouterTest {
    private static final String NOTHING = "404 404 page not found";

    /** Path, answer to GET, answer to POST. */
    private static final List<List<String>> RESPONSES =
            List.of(
                    List.of("/raft", "405 POST", "412 incompatible version"),
                    List.of("/raft/", NOTHING, NOTHING),
                    List.of("/rafts", NOTHING, NOTHING),
                    List.of("/raft/snapshot", "405 POST", "412 incompatible version"),
                    List.of("/raft/stream/message/1", "412 incompatible version", "405 GET"),
                    List.of("/raft/stream", NOTHING, NOTHING),
                    List.of("/raft/probing", "200 {\"OK\":true", "200 {\"OK\":true"),
                    List.of("/members", "200 [{\"id\":1", "405 GET"),
                    List.of("/members/", NOTHING, NOTHING),
                    List.of("/members/hashkv", "400 error unmarshalling request", "405 GET"),
                    List.of("/members/hashkv/1", NOTHING, NOTHING),
                    List.of("/members/promote/7", "405 POST", "500 {\"message\""),
                    List.of("/members/promote", NOTHING, NOTHING),
                    List.of("/version", "200 {\"etcdserver\"", "405 GET"),
                    List.of("/downgrade/enabled", "200 false", "405 GET"),
                    List.of("/downgrade", NOTHING, NOTHING),
                    List.of("/leases", "405 Method Not Allowed", "404 lease not found"),
                    List.of("/leases/internal", "405 Method Not Allowed", "404 lease not found"),
                    List.of("/leases/", NOTHING, NOTHING),
                    List.of("/plinth/members/rejoin", NOTHING, NOTHING),
                    List.of("/plinth/state", NOTHING, NOTHING),
                    List.of("/plinth/autopilot", NOTHING, NOTHING),
                    List.of("/plinth/pod", NOTHING, NOTHING),
                    List.of("/", NOTHING, NOTHING));

    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());

    private boolean refusesOlderMembers;

    private static final class Deaf implements MessageReceiver {
        @Override
        public boolean receive(List<Message> messages, Runnable taken) {
            throw new AssertionError("nobody may send");
        }

        @Override
        public void unreachable(long memberId) {
            // There are no peers.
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
    void everyPathFollowsItsRoute() {
        PeerRouter router = router();
        List<String> wrong = new ArrayList<>();
        for (List<String> expected : RESPONSES) {
            check(router, HttpMethod.GET, expected.get(0), expected.get(1), wrong);
            check(router, HttpMethod.POST, expected.get(0), expected.get(2), wrong);
        }
        assertThat(wrong).isEmpty();
    }

    @Test
    void jsonWithValuesOfOtherTypesIsRejected() {
        String rejected = "400 error unmarshalling request\n";
        assertThat(answer(router(), HttpMethod.GET, HashEndpoint.PATH, "{\"revision\":{}}"))
                .isEqualTo(rejected);
    }

    @Test
    void olderMembersAreRefusedOnlyWhileTheClusterSaysSo() {
        PeerRouter router = router();
        HttpHeaders current = new DefaultHttpHeaders();
        PeerHeaders.addIdentity(current, new PeerIdentity(7, 2, "3.7.1", WireForm.V3_7, List::of));
        HttpHeaders older = current.copy().remove(PeerHeaders.ACCESS);
        String stream = "/raft/stream/message/7";
        String passed = "404 error sender not found\n";
        assertThat(answer(router, HttpMethod.GET, stream, older, "")).isEqualTo(passed);

        refusesOlderMembers = true;
        assertThat(answer(router, HttpMethod.GET, stream, current, "")).isEqualTo(passed);
        assertThat(answer(router, HttpMethod.GET, stream, older, "")).startsWith("412");
        assertThat(answer(router, HttpMethod.POST, "/raft", older, "")).startsWith("412");
        assertThat(answer(router, HttpMethod.POST, "/raft/snapshot", older, "")).startsWith("412");
    }

    private static void check(
            PeerRouter router,
            HttpMethod method,
            String path,
            String expected,
            List<String> wrong) {
        String found = answer(router, method, path, "");
        if (!found.startsWith(expected)) {
            wrong.add(method + " " + path + ": " + found);
        }
    }

    /** The status with the Allow header or, if there is none, the body. */
    private static String answer(
            PeerRouter router, HttpMethod method, String path, String requestBody) {
        return answer(router, method, path, new DefaultHttpHeaders(), requestBody);
    }

    private static String answer(
            PeerRouter router,
            HttpMethod method,
            String path,
            HttpHeaders headers,
            String requestBody) {
        EmbeddedChannel channel = new EmbeddedChannel(new PeerConnection(router));
        channel.writeInbound(new DefaultHttpRequest(HttpVersion.HTTP_1_1, method, path, headers));
        channel.writeInbound(
                new DefaultLastHttpContent(
                        Unpooled.copiedBuffer(requestBody, StandardCharsets.UTF_8)));
        channel.runPendingTasks();
        FullHttpResponse response = channel.readOutbound();
        String allowed = response.headers().get("Allow");
        String body = response.content().toString(StandardCharsets.UTF_8);
        response.release();
        channel.finishAndReleaseAll();
        return response.status().code() + " " + (allowed == null ? body : allowed);
    }

    private PeerRouter router() {
        FakeMember member = new FakeMember();
        PeerDialer dialer = new PeerDialer(loops, NioSocketChannel.class, 1000, null);
        NettyPeerTransport transport =
                new NettyPeerTransport(
                        new PeerIdentity(1, 2, "3.7.1", WireForm.V3_7, List::of),
                        dialer,
                        new Deaf(),
                        new SnapshotTransferSettings(
                                _ -> {
                                    throw new IOException("sends none");
                                },
                                0,
                                Runnable::run),
                        new NetworkMetrics(new Metrics()),
                        TestClock.STOPPED,
                        QuietLog.create());
        transport.refuseOlderMembersWhile(() -> refusesOlderMembers);
        return new PeerRouter(
                transport,
                _ -> {
                    throw new IOException("takes none");
                },
                new MemberEndpoints(member, TestClock.STOPPED),
                new LeaseEndpoint(member, new NoLeases()),
                new PromotionEndpoint(
                        member,
                        null,
                        _ -> {
                            throw RefusedException.of(EtcdError.USER_NAME_EMPTY);
                        }),
                new HashEndpoint(member, _ -> new HashResult(1, 0, 1, 1), Runnable::run));
    }
}
