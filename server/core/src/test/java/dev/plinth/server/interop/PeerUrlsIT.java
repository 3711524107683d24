package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Compares with etcd where members listen for peers and which URLs they advertise by default. */
@Timeout(180)
class PeerUrlsIT {
    @TempDir Path dir;

    private static final List<String> PLINTH = List.of(Launcher.program().toString(), "server");

    /**
     * Both programs name the socket file after the URL's host and port, in the working directory.
     */
    @Test
    void etcdAndPlinthConnectThroughUnixSockets() throws Exception {
        String cluster = "a=unix://a:1,b=unix://b:1,c=unix://c:1";
        List<ServerProcess> members = new ArrayList<>();
        try {
            for (String name : List.of("a", "b", "c")) {
                String url = "unix://" + name + ":1";
                members.add(
                        start(
                                name.equals("a") ? etcd() : PLINTH,
                                name,
                                "--listen-peer-urls=" + url,
                                "--initial-advertise-peer-urls=" + url,
                                "--initial-cluster=" + cluster,
                                name.equals("a") ? "--log-level=info" : "--compat-version=3.5"));
            }
            members.forEach(ServerProcess::awaitReady);
            assertThat(Http.post(members.getFirst(), "/v3/kv/put", "{\"key\":\"YQ==\"}"))
                    .contains("revision\":\"2\"");
            for (ServerProcess member : members) {
                assertThat(Http.post(member, "/v3/kv/range", "{\"key\":\"YQ==\"}"))
                        .contains("\"count\":\"1\"");
            }
            members.get(1).stop();
            assertThat(dir.resolve("b:1")).doesNotExist();
        } finally {
            members.forEach(ServerProcess::close);
        }
    }

    /** Containers often have such names, and Go accepts them. */
    @Test
    void membersWithUnderscoresInTheirNamesFindEachOther() throws Exception {
        List<String> names = List.of("member_1", "member_2", "member_3");
        Path hosts = dir.resolve("hosts");
        Files.writeString(hosts, "127.0.0.1 " + String.join(" ", names) + "\n");
        List<String> program =
                List.of(
                        "env",
                        "PLINTH_JAVA_OPTS=-Djdk.net.hosts.file=" + hosts,
                        Launcher.program().toString(),
                        "server");
        List<Integer> ports = names.stream().map(_ -> LoopbackPorts.free()).toList();
        List<String> urls = new ArrayList<>();
        for (int i = 0; i < names.size(); i++) {
            urls.add("http://" + names.get(i) + ":" + ports.get(i));
        }
        String cluster = "member_1=%s,member_2=%s,member_3=%s".formatted(urls.toArray());
        List<ServerProcess> members = new ArrayList<>();
        try {
            for (int i = 0; i < names.size(); i++) {
                members.add(
                        start(
                                program,
                                names.get(i),
                                "--listen-peer-urls=http://127.0.0.1:" + ports.get(i),
                                "--initial-advertise-peer-urls=" + urls.get(i),
                                "--initial-cluster=" + cluster));
            }
            members.forEach(ServerProcess::awaitReady);
            String id = firstMemberId(members.getLast());
            // Nobody checks this URL, so no member may fail because of it.
            for (String changed : List.of("[\"http://a b:x\"]", "[]")) {
                assertThat(
                                Http.post(
                                        members.getLast(),
                                        "/v3/cluster/member/update",
                                        "{\"ID\":\"%s\",\"peerURLs\":%s}".formatted(id, changed)))
                        .contains("members");
            }
            for (ServerProcess member : members) {
                assertThat(Http.post(member, "/v3/kv/put", "{\"key\":\"YQ==\"}"))
                        .contains("revision");
            }
        } finally {
            members.forEach(ServerProcess::close);
        }
    }

    private static String firstMemberId(ServerProcess server) {
        return Http.post(server, "/v3/cluster/member/list", "{}")
                .replaceAll("(?s).*?\"members\":\\[\\{\"ID\":\"(\\d+)\".*", "$1");
    }

    @Test
    void socketPathCanBeListenedOn() throws Exception {
        Path socket = dir.resolve("peers.sock");
        try (ServerProcess plinth = start(PLINTH, "p", "--listen-peer-urls=unix://" + socket)) {
            plinth.awaitReady();
            assertThat(Files.exists(socket)).isTrue();
        }
    }

    @Test
    void memberOnAllAddressesAdvertisesTheHostAddress() throws Exception {
        int port = LoopbackPorts.free();
        String listen = "--listen-peer-urls=http://0.0.0.0:" + port;
        String theirs;
        try (ServerProcess etcd = start(etcd(), "one", listen)) {
            theirs = advertised(etcd.awaitReady());
        }
        try (ServerProcess plinth = start(PLINTH, "two", listen)) {
            assertThat(advertised(plinth.awaitReady())).isEqualTo(theirs);
        }
    }

    private static String advertised(ServerProcess server) {
        return Http.post(server, "/v3/cluster/member/list", "{}")
                .replaceAll(".*\"peerURLs\":(\\[[^]]*]).*\\s*", "$1");
    }

    /** Skips the test if there is no etcd. */
    private static List<String> etcd() {
        return List.of(Peers.etcd().toString());
    }

    private ServerProcess start(List<String> program, String name, String... flags) {
        int port = LoopbackPorts.free();
        List<String> all =
                new ArrayList<>(
                        List.of(
                                "--name=" + name,
                                "--data-dir=" + dir.resolve("data-" + name),
                                "--listen-client-urls=http://127.0.0.1:" + port,
                                "--advertise-client-urls=http://127.0.0.1:" + port));
        all.addAll(List.of(flags));
        return ServerProcess.in(dir, program, port, all);
    }
}
