package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.DefragmentRequest;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthCheckResponse;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Iterator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Compares with the real etcd what flags for sockets, the database and elections change. */
@Timeout(600)
class FlagsBesideEtcdIT {
    private static final String IN_USE = "address already in use";
    private static final int MEBIBYTE = 1 << 20;
    private static final int VALUES = 6;
    private static final Pattern DATABASE_SIZE = Pattern.compile("\"dbSize\":\"(\\d+)\"");
    private static final Pattern DEFRAGMENTATION =
            Pattern.compile("\"msg\":\"([^\"]*defragment[^\"]*)\"");

    @TempDir Path dir;

    private interface Program {
        ServerProcess start(Path dataDir, String... flags);
    }

    @Test
    void onlySocketReusePortLetsAnotherServerListenOnThePort() {
        List<String> theirs = secondServers("etcd", ServerProcess::etcdStarting);
        assertThat(theirs).containsExactly(IN_USE, IN_USE, "serves");
        assertThat(secondServers("plinth", ServerProcess::plinthStarting)).isEqualTo(theirs);
    }

    /** What happens to a second server on the client port of the first one, with other flags. */
    private List<String> secondServers(String name, Program program) {
        String port = "--listen-client-urls=http://127.0.0.1:" + LoopbackPorts.free();
        List<String> endings = new ArrayList<>();
        try (ServerProcess first =
                program.start(
                        dir.resolve(name), port, "--socket-reuse-port", "--socket-reuse-address")) {
            first.awaitReady();
            for (String flag :
                    List.of(
                            "--socket-reuse-port=false",
                            "--socket-reuse-address",
                            "--socket-reuse-port")) {
                Path data = dir.resolve(name + endings.size());
                try (ServerProcess second = program.start(data, port, flag)) {
                    endings.add(
                            flag.equals("--socket-reuse-port") ? serves(second) : refuses(second));
                }
            }
        }
        return endings;
    }

    private static String serves(ServerProcess server) {
        server.awaitReady();
        return "serves";
    }

    private static String refuses(ServerProcess server) {
        server.awaitStartLine(IN_USE);
        assertThat(server.awaitExit()).isEqualTo(1);
        return IN_USE;
    }

    @Test
    void databaseIsDefragmentedAtStartIfThatFreesEnough() throws IOException {
        Path used = dir.resolve("used");
        try (ServerProcess etcd = ServerProcess.etcd(used)) {
            leaveFreeSpace(etcd);
            etcd.stop();
        }
        List<String> theirs = startsOn(used, ServerProcess::etcdStarting);
        assertThat(theirs)
                .containsExactly(
                        "Skipping defragmentation",
                        "still large",
                        "defragmenting",
                        "finished defragmenting directory",
                        "small");
        assertThat(startsOn(used, ServerProcess::plinthStarting)).isEqualTo(theirs);
    }

    private static void leaveFreeSpace(ServerProcess server) {
        String value = Base64.getEncoder().encodeToString(new byte[MEBIBYTE]);
        for (int i = 0; i < VALUES; i++) {
            assertThat(
                            Http.post(
                                    server,
                                    "/v3/kv/put",
                                    "{\"key\":\"YQ==\",\"value\":\"" + value + "\"}"))
                    .contains("revision");
        }
        assertThat(Http.post(server, "/v3/kv/deleterange", "{\"key\":\"YQ==\"}"))
                .contains("\"deleted\":\"1\"");
        assertThat(
                        Http.post(
                                server,
                                "/v3/kv/compaction",
                                "{\"revision\":\"%d\",\"physical\":true}".formatted(VALUES + 2)))
                .contains("revision");
    }

    /** The messages about defragmentation, and the size after a start with each threshold. */
    private List<String> startsOn(Path used, Program program) throws IOException {
        Path data = Files.createTempDirectory(dir, "copy");
        CommandRun.of("cp", "-a", used + "/.", data.toString()).succeeded();
        List<String> seen = new ArrayList<>();
        for (int threshold : List.of(1000, VALUES / 2)) {
            String flag = "--experimental-bootstrap-defrag-threshold-megabytes=" + threshold;
            try (ServerProcess server = program.start(data, flag)) {
                server.awaitReady();
                server.log().stream()
                        .map(DEFRAGMENTATION::matcher)
                        .filter(Matcher::find)
                        .forEach(found -> seen.add(found.group(1)));
                Matcher size =
                        DATABASE_SIZE.matcher(Http.post(server, "/v3/maintenance/status", "{}"));
                assertThat(size.find()).isTrue();
                seen.add(Long.parseLong(size.group(1)) < MEBIBYTE ? "small" : "still large");
                server.stop();
            }
        }
        return seen;
    }

    @Test
    void memoryMlockLocksTheDatabaseFile() throws IOException {
        for (Program program :
                List.<Program>of(ServerProcess::etcdStarting, ServerProcess::plinthStarting)) {
            Path data = Files.createTempDirectory(dir, "data");
            try (ServerProcess server = program.start(data, "--experimental-memory-mlock")) {
                server.awaitReady();
                assertThat(lockedBytes(server))
                        .isGreaterThanOrEqualTo(Files.size(data.resolve("member/snap/db")));
            }
            try (ServerProcess server = program.start(data)) {
                server.awaitReady();
                assertThat(lockedBytes(server)).isZero();
            }
        }
    }

    private static long lockedBytes(ServerProcess server) throws IOException {
        Path status = Path.of("/proc/" + server.handle().pid() + "/status");
        return Files.readAllLines(status).stream()
                .filter(line -> line.startsWith("VmLck:"))
                .mapToLong(line -> Long.parseLong(line.replaceAll("[^0-9]", "")) << 10)
                .findFirst()
                .orElseThrow();
    }

    /** Clients that watch gRPC's health service leave a member while it defragments. */
    @Test
    void stopGrpcServiceOnDefragTellsTheHealthService() {
        for (Program program :
                List.<Program>of(ServerProcess::etcdStarting, ServerProcess::plinthStarting)) {
            assertThat(statesAroundADefragmentation(program, true))
                    .containsExactly(
                            ServingStatus.SERVING,
                            ServingStatus.NOT_SERVING,
                            ServingStatus.SERVING);
            assertThat(statesAroundADefragmentation(program, false))
                    .containsExactly(ServingStatus.SERVING);
        }
    }

    private List<ServingStatus> statesAroundADefragmentation(Program program, boolean isTold) {
        List<ServingStatus> states = new ArrayList<>();
        Path data = dir.resolve("defragmented" + LoopbackPorts.free());
        try (ServerProcess server =
                program.start(data, "--experimental-stop-grpc-service-on-defrag=" + isTold)) {
            server.awaitReady();
            ManagedChannel channel =
                    NettyChannelBuilder.forTarget(server.endpoint()).usePlaintext().build();
            try {
                Iterator<HealthCheckResponse> watched =
                        HealthGrpc.newBlockingStub(channel)
                                .watch(HealthCheckRequest.getDefaultInstance());
                states.add(watched.next().getStatus());
                var _ =
                        MaintenanceGrpc.newBlockingStub(channel)
                                .defragment(DefragmentRequest.getDefaultInstance());
                server.kill();
                // What was sent before the end is still delivered.
                assertThatThrownBy(() ->
                                watched.forEachRemaining(
                                        changed -> states.add(changed.getStatus())))
                        .isInstanceOf(StatusRuntimeException.class);
            } finally {
                channel.shutdownNow();
            }
        }
        return states;
    }

    /** A member whose peers are not running says at once whether it will shorten the wait. */
    @Test
    void initialElectionTickAdvanceDecidesAboutTheFirstElection() {
        for (Program program :
                List.<Program>of(ServerProcess::etcdStarting, ServerProcess::plinthStarting)) {
            for (boolean isAdvanced : List.of(true, false)) {
                String own = "http://127.0.0.1:" + LoopbackPorts.free();
                try (ServerProcess server =
                        program.start(
                                dir.resolve("alone" + LoopbackPorts.free()),
                                "--listen-peer-urls=" + own,
                                "--initial-advertise-peer-urls=" + own,
                                "--initial-cluster=one=%s,two=http://127.0.0.1:%d,three=http://127.0.0.1:%d"
                                        .formatted(own, LoopbackPorts.free(), LoopbackPorts.free()),
                                "--initial-election-tick-advance=" + isAdvanced)) {
                    server.awaitStartLine(
                            (isAdvanced ? "starting" : "skipping")
                                    + " initial election tick advance");
                }
            }
        }
    }

    /** The directory decides about the cluster, and the flags about the name. */
    @Test
    void directoryOfAnotherClusterIsServedAsItIs() throws IOException {
        Path data = dir.resolve("of-one");
        try (ServerProcess server = ServerProcess.etcd(data)) {
            server.stop();
        }
        List<String> members = new ArrayList<>();
        for (Program program :
                List.<Program>of(ServerProcess::etcdStarting, ServerProcess::plinthStarting)) {
            Path copy = Files.createTempDirectory(dir, "copy");
            CommandRun.of("cp", "-a", data + "/.", copy.toString()).succeeded();
            String peer = "http://127.0.0.1:" + LoopbackPorts.free();
            try (ServerProcess server =
                    program.start(
                            copy,
                            "--name=other",
                            "--initial-advertise-peer-urls=" + peer,
                            "--initial-cluster=other=" + peer,
                            "--initial-cluster-token=other")) {
                server.awaitReady();
                // etcd 3.5 puts blanks between the fields.
                members.add(Http.post(server, "/v3/cluster/member/list", "{}").replace(", ", ","));
            }
        }
        assertThat(members.getFirst()).contains("\"name\":\"other\"", "http://127.0.0.1:23800");
        assertThat(members.getLast()).isEqualTo(members.getFirst());
    }
}
