package dev.plinth.tools.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.server.diagnostics.latency.SlowCallReport;
import dev.plinth.server.harness.ClusterNode;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Delays puts by stopping processes, and reads what the leader says about them. */
class SlowCallsIT {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    @TempDir private Path dir = Path.of("");

    private final List<ClusterNode> members = new ArrayList<>();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    @Test
    void logAndDoctorNameThePlantedCauses() throws Exception {
        Stream.of("m1", "m2").forEach(name -> members.add(ClusterNode.plinth(name, dir)));
        members.forEach(member ->
                member.start(
                        ClusterNode.cluster(members), "new", List.of("--election-timeout=2500")));
        members.forEach(member -> member.process().awaitReady());
        members.forEach(member -> member.putPatiently(KEY, KEY));
        ClusterNode leader = members.stream().filter(ClusterNode::isLeader).findAny().orElseThrow();
        ClusterNode follower = members.get(1 - members.indexOf(leader));

        follower.process().pause();
        Future<PutResponse> put = put(leader);
        Thread.sleep(1000);
        follower.process().resume();
        var _ = put.get(20, TimeUnit.SECONDS);
        leader.process().awaitLine("\"breakdown\":\"waiting for other members ");

        follower.process().pause();
        put = put(leader);
        Thread.sleep(300);
        leader.process().pause();
        Thread.sleep(2000);
        leader.process().resume();
        follower.process().resume();
        var _ = put.get(20, TimeUnit.SECONDS);
        leader.process().awaitLine("\"breakdown\":\"the member did not run: waiting for other ");

        List<String> ctl = List.of("--endpoints=" + follower.endpoint());
        assertThat(Ctl.run(ctl, "doctor", "--slow-calls").text())
                .contains("m1: ", "m2: ", "SHARE", "  the member did not run", "late timers");
        SlowCallTables tables =
                Ctl.run(ctl, "doctor", "--slow-calls", "-w", "json").json(SlowCallTables.class);
        SlowCallReport report =
                Objects.requireNonNull(tables.members().get(members.indexOf(leader)).slowCalls());
        assertThat(report.causes()).hasSize(1);
        assertThat(report.causes().getFirst().callMillis()).isGreaterThan(2000);
    }

    private static Future<PutResponse> put(ClusterNode member) {
        return KVGrpc.newFutureStub(member.channel())
                .put(PutRequest.newBuilder().setKey(KEY).build());
    }
}
