package dev.plinth.steward.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.Http;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code --autopilot} with real members. The unit tests of its package have the rules. */
@Timeout(180)
class AutopilotIT {
    private static final long POLL_MILLIS = 50;
    private static final List<String> FLAGS =
            List.of("--autopilot", "--autopilot-interval=50ms", "--quota-backend-bytes=4194304");
    private static final ByteString VALUE = ByteString.copyFrom(new byte[30_000]);

    @TempDir Path dir;

    private final List<ClusterNode> members = new ArrayList<>();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    private static ByteString text(String text) {
        return ByteString.copyFromUtf8(text);
    }

    private static List<String> with(String... more) {
        List<String> flags = new ArrayList<>(FLAGS);
        flags.addAll(List.of(more));
        return flags;
    }

    @Test
    void clusterPlacesItsLeaderNamesTheHogAndRecoversFromNoSpace() throws InterruptedException {
        for (String name : List.of("m1", "m2", "m3")) {
            members.add(ClusterNode.plinth(name, dir));
        }
        String cluster = ClusterNode.cluster(members);
        ClusterNode first = members.getFirst().start(cluster, "new", FLAGS);
        members.get(1).start(cluster, "new", FLAGS);
        first.process().awaitReady();
        ClusterNode preferred = members.get(2).start(cluster, "new", with("--leader-priority=3"));
        while (!hasAnyLogged("m3 is the leader")) {
            Thread.sleep(POLL_MILLIS);
        }
        assertThat(hasAnyLogged("m3 has priority 3")).isTrue();
        assertThat(preferred.isLeader()).isTrue();

        first.putPatiently(text("/kept"), text("value"));
        fill(first);
        assertThat(hasAnyLogged("the database is close to its quota")).isTrue();
        assertThat(members.stream().flatMap(each -> each.process().log().stream()))
                .anyMatch(line ->
                        line.contains("of history") && line.contains("/registry/hogs/shop/"));

        long revision =
                first.keys()
                        .deleteRange(
                                DeleteRangeRequest.newBuilder()
                                        .setKey(text("/registry/"))
                                        .setRangeEnd(text("/registry0"))
                                        .build())
                        .getHeader()
                        .getRevision();
        var _ = first.keys().compact(CompactionRequest.newBuilder().setRevision(revision).build());
        // Any member may get the turn to lift the alarm.
        while (members.stream().anyMatch(each -> each.status().getDbSize() > 3_000_000)
                || !hasAnyLogged("lifted the alarm")
                || first.status().getErrorsCount() > 0) {
            Thread.sleep(POLL_MILLIS);
        }
        assertThat(members.stream().map(each -> Http.get(each.endpoint(), "/metrics")))
                .anyMatch(page ->
                        page.contains("plinth_autopilot_actions_total{action=\"defragment\"}")
                                && !page.contains(
                                        "plinth_autopilot_actions_total{action=\"lift-nospace\"} 0"));
        RangeRequest all =
                RangeRequest.newBuilder().setKey(text("\0")).setRangeEnd(text("\0")).build();
        assertThat(first.keys().range(all).getKvsList())
                .extracting(pair -> pair.getKey().toStringUtf8())
                .containsExactly("/kept");
        assertThat(first.revision()).as("the autopilot writes no keys").isEqualTo(revision);
        first.putPatiently(text("/after"), VALUE);
    }

    @Test
    void noSpaceEndsAlthoughTheDeletedKeysLayBetweenOthers() {
        ClusterNode member = ClusterNode.plinth("m1", dir);
        members.add(member);
        member.start(ClusterNode.cluster(members), "new", with("--quota-backend-bytes=33554432"))
                .process()
                .awaitReady();
        ByteString small = VALUE.substring(0, 700);
        int rounds = 0;
        try {
            for (; ; rounds++) {
                TxnRequest.Builder txn = TxnRequest.newBuilder();
                for (int i = 0; i < 126; i++) {
                    String key = (i % 3 == 0 ? "/hog/" : "/app/") + (1000 + rounds) + "-" + i;
                    txn.addSuccessBuilder()
                            .getRequestPutBuilder()
                            .setKey(text(key))
                            .setValue(small);
                }
                var _ = member.keys().txn(txn.build());
            }
        } catch (StatusRuntimeException e) {
            assertThat(e).hasMessageContaining("database space exceeded");
        }
        // One large compaction would let the file grow, and that alone starts a defragmentation.
        for (int end = 10; end < rounds; end += 10) {
            DeleteRangeRequest hogs =
                    DeleteRangeRequest.newBuilder()
                            .setKey(text("/hog/"))
                            .setRangeEnd(text("/hog/" + (1000 + end)))
                            .build();
            long revision = member.keys().deleteRange(hogs).getHeader().getRevision();
            var _ =
                    member.keys()
                            .compact(
                                    CompactionRequest.newBuilder()
                                            .setRevision(revision)
                                            .setPhysical(true)
                                            .build());
        }
        member.process().awaitLine("lifted the alarm");
    }

    /** Writes until a member has warned, and a write was refused. */
    private void fill(ClusterNode member) throws InterruptedException {
        boolean isRefused = false;
        for (int i = 0; !isRefused || !hasAnyLogged("of history"); i++) {
            try {
                member.putPatiently(text("/registry/hogs/shop/" + i), VALUE);
            } catch (StatusRuntimeException e) {
                assertThat(e).hasMessageContaining("database space exceeded");
                isRefused = true;
                Thread.sleep(POLL_MILLIS);
            }
        }
    }

    private boolean hasAnyLogged(String text) {
        return members.stream().anyMatch(each -> hasLogged(each, text));
    }

    private static boolean hasLogged(ClusterNode member, String text) {
        return member.process().log().stream().anyMatch(line -> line.contains(text));
    }

    @Test
    void learnerPromotesItselfUnderALeaderThatRunsEtcd() {
        ClusterNode etcd = ClusterNode.etcd("e1", dir);
        members.add(etcd);
        etcd.start(ClusterNode.cluster(members), "new", List.of()).process().awaitReady();
        etcd.putPatiently(text("before"), VALUE);
        ClusterNode learner = ClusterNode.plinth("m2", dir);
        members.add(learner);
        assertThat(
                        Http.post(
                                etcd.endpoint(),
                                "/v3/cluster/member/add",
                                "{\"peerURLs\":[\""
                                        + learner.peerUrl()
                                        + "\"],\"isLearner\":true}"))
                .contains("\"isLearner\":true");
        learner.start(
                ClusterNode.cluster(members),
                "existing",
                with("--become-voter", "--compat-version=3.5"));
        learner.process().awaitLine("this member is a voter");
        learner.putPatiently(text("after"), VALUE);
        assertThat(Http.post(etcd.endpoint(), "/v3/cluster/member/list", "{\"linearizable\":true}"))
                .contains("\"m2\"")
                .doesNotContain("isLearner");
        ClusterNode.assertSameHash(members);
    }
}
