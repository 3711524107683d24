package dev.plinth.server.boot.formation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberJson;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which id a new member gets if some of the others have an old list of members. */
@Timeout(60)
class JoinedClusterTest {
    private static final String OWN_URL = "http://127.0.0.1:1";
    private static final String VERSIONS = "{\"etcdserver\":\"3.7.1\",\"etcdcluster\":\"3.7.0\"}";

    private final MultiThreadIoEventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final List<HttpServer> others = new ArrayList<>();

    private final String first = start();
    private final String second = start();

    private final ClusterMember removed = member(7, "old", OWN_URL);
    private final ClusterMember added = member(9, "", OWN_URL);

    @AfterEach
    void stop() throws InterruptedException {
        others.forEach(server -> server.stop(0));
        loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).await();
    }

    private String start() {
        try {
            HttpServer server =
                    HttpServer.create(
                            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
            others.add(server);
            answer(server, "/version", VERSIONS);
            answer(server, "/downgrade/enabled", "false");
            server.start();
            return "http://127.0.0.1:" + server.getAddress().getPort();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    private static void answer(HttpServer server, String path, String text) {
        server.createContext(
                path,
                exchange -> {
                    byte[] body = text.getBytes(StandardCharsets.UTF_8);
                    exchange.getResponseHeaders().set("X-Etcd-Cluster-ID", "5");
                    exchange.sendResponseHeaders(200, body.length);
                    exchange.getResponseBody().write(body);
                    exchange.close();
                });
    }

    private static ClusterMember member(long id, String name, String url) {
        return new ClusterMember(id, name, List.of(url), List.of(), false);
    }

    /** Sets the members that a server lists, in addition to itself and the other server. */
    private void list(int server, ClusterMember... more) {
        List<ClusterMember> members =
                new ArrayList<>(List.of(member(1, "a", first), member(2, "b", second)));
        members.addAll(List.of(more));
        answer(others.get(server), "/members", MemberJson.writeList(members));
    }

    private ClusterPlan plan() throws StartException {
        ServerConfig config =
                WholeMember.config(
                        List.of(
                                "--name=new",
                                "--initial-advertise-peer-urls=" + OWN_URL,
                                "--initial-cluster-state=existing",
                                "--initial-cluster=a=%s,b=%s,new=%s"
                                        .formatted(first, second, OWN_URL)));
        PeerDialer dialer = new PeerDialer(loops, NioSocketChannel.class, 10_000, null);
        return new JoinedCluster(config).plan(new RemoteCluster(new PeerHttp(dialer)));
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void doesNotTakeTheIdOfARemovedMemberWithTheSameUrls(int upToDate) throws Exception {
        list(1 - upToDate, removed);
        list(upToDate, added);
        assertThat(plan().identity().memberId()).isEqualTo(added.id());
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void asksTheNextMemberIfItIsNotListedYet(int upToDate) throws Exception {
        list(1 - upToDate);
        list(upToDate, added);
        assertThat(plan().identity().memberId()).isEqualTo(added.id());
    }

    /** Its data was deleted, but the cluster was not changed. */
    @Test
    void keepsItsIdIfAllMembersListIt() throws Exception {
        list(0, removed);
        list(1, removed);
        assertThat(plan().identity().memberId()).isEqualTo(removed.id());
    }

    @Test
    void failsIfNoMemberListsIt() {
        list(0);
        list(1);
        assertThatThrownBy(this::plan)
                .isInstanceOf(StartException.class)
                .hasMessageContaining("member count is unequal");
    }
}
