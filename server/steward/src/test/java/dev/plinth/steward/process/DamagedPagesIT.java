package dev.plinth.steward.process;

import static dev.plinth.steward.process.ApiServerLoad.bytes;
import static dev.plinth.steward.process.ApiServerLoad.succeeds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.HashRequest;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.Http;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthCheckResponse;
import io.grpc.health.v1.HealthGrpc;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * One byte changes in the leader's database. The test is also its supervisor, and starts it again
 * whenever it ends. {@code -Dplinth.damage.cases=REGEX} selects cases by names such as {@code
 * OLD_LEAF/3/true}.
 */
class DamagedPagesIT {
    private static final String WAITS = "waiting instead of ending again";
    private static final String STOPS_WRITING = "this member takes no more writes";
    private static final String INDEX_SAVED = "the next start will not read the damaged page";
    private static final String REPAIRED = "the repaired member has its vote again";
    private static final List<String> SHORT_LOG =
            List.of("--snapshot-count=25", "--snapshot-catchup-entries=10");
    private static final int ATTEMPTS_MAX = 6;

    /** It needs the value on every member. */
    private static final TxnRequest NEEDS_THE_PAGE =
            TxnRequest.newBuilder()
                    .addCompare(
                            Compare.newBuilder()
                                    .setKey(bytes("/registry/current"))
                                    .setTarget(Compare.CompareTarget.VALUE)
                                    .setResult(Compare.CompareResult.NOT_EQUAL)
                                    .setValue(bytes("")))
                    .addSuccess(
                            RequestOp.newBuilder()
                                    .setRequestPut(
                                            PutRequest.newBuilder().setKey(bytes("decided"))))
                    .build();

    @TempDir Path dir;
    private final List<ClusterNode> members = new ArrayList<>();
    private final ApiServerLoad load = new ApiServerLoad();
    private int ends;

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    static Stream<Arguments> cases() {
        String wanted = System.getProperty("plinth.damage.cases", ".*");
        return Stream.of(DamagedPageKind.values())
                .flatMap(kind ->
                        Stream.of(1, 3)
                                .flatMap(count ->
                                        Stream.of(false, true)
                                                .filter(repairs ->
                                                        (kind + "/" + count + "/" + repairs)
                                                                .matches(wanted))
                                                .map(repairs ->
                                                        Arguments.of(kind, count, repairs))));
    }

    @ParameterizedTest(name = "{0}, {1} members, --auto-repair={2}")
    @MethodSource("cases")
    void noPageCausesACrashLoop(DamagedPageKind kind, int count, boolean repairs)
            throws IOException {
        ClusterNode victim = filled(count, List.of("--auto-repair=" + repairs));
        if (kind.needsStop) {
            victim.process().stop();
        }
        damage(kind, victim);
        if (kind.needsStop) {
            restart(victim);
        }

        work(victim, kind);
        if (count == 3
                && repairs
                && kind != DamagedPageKind.META
                && kind != DamagedPageKind.FREELIST) {
            victim.process().awaitStartLine(REPAIRED);
            ClusterNode.assertSameHash(members);
            assertThat(load.unreadable(victim)).isZero();
        } else {
            if (kind.keepsWrites && !kind.needsStop) {
                // Until this small database has a saved index, a start reads all of its pages.
                victim.process().awaitLine(INDEX_SAVED);
            }
            victim.process().kill();
            restart(victim);
            work(victim, kind);
        }

        assertThat(ends).as("starts that failed").isLessThanOrEqualTo(kind.keepsWrites ? 0 : 1);
        if (count == 3) {
            assertThat(load.unreadable(others(victim).getFirst())).isZero();
            ClusterNode.assertSameHash(others(victim));
        }
        if (isWaiting(victim)) {
            assertThat(Http.get(victim.endpoint(), "/livez")).contains("ok");
            assertThat(Http.get(victim.endpoint(), "/readyz")).contains("database is damaged");
        }
    }

    /** Uses every reader of pages, and checks what the member still has to do. */
    private void work(ClusterNode victim, DamagedPageKind kind) {
        boolean isRepairing =
                members.size() == 3
                        && victim.process().log().stream()
                                .anyMatch(line -> line.contains("--auto-repair=true"));
        if (!isWaiting(victim)) {
            ApiServerLoad.watch(victim);
            var _ =
                    succeeds(() ->
                            MaintenanceGrpc.newBlockingStub(victim.channel())
                                    .withDeadlineAfter(15, TimeUnit.SECONDS)
                                    .hash(HashRequest.getDefaultInstance()));
            var _ = succeeds(() -> load.round(victim));
            var _ = succeeds(() -> load.compact(victim));
            var _ = load.unreadable(victim);
        }
        others(victim).forEach(this::keepsWriting);
        if (kind.keepsWrites && !isRepairing) {
            keepsWriting(victim);
            assertThat(load.unreadable(victim)).isLessThanOrEqualTo(2);
        }
        assertThat(victim.process().handle().isAlive()).as("%s", victim.process().log()).isTrue();
    }

    @Test
    void singleMemberThatCannotApplyAWriteServesReadsAlsoAfterARestart() throws IOException {
        // A budget would measure the old value first, and fail the call before it is proposed.
        ClusterNode member = damagedAndFound(filled(1, List.of("--memory-budget-bytes=0")));
        PutRequest replace =
                PutRequest.newBuilder()
                        .setKey(bytes("/registry/current"))
                        .setIgnoreValue(true)
                        .build();

        assertThatThrownBy(() -> member.keys().put(replace))
                .hasMessageContaining("takes no writes");
        for (int start = 0; start < 2; start++) {
            member.process().awaitLine("reads remain linearizable");
            member.process().awaitLine("db.sums");
            assertThat(load.unreadable(member)).isBetween(1L, 2L);
            assertThatThrownBy(() -> load.round(member)).hasMessageContaining("Damaged files");
            assertThat(Http.get(member.endpoint(), "/health")).contains("\"false\"", "damaged");
            assertThat(Http.get(member.endpoint(), "/livez")).contains("ok");
            member.process().kill();
            restart(member);
        }
        assertThat(ends).isZero();
    }

    @Test
    void writeTakesEffectEverywhereIfOnlyItsResponseNeedsThePage() throws IOException {
        // A budget would measure the response first, and fail the call before it is proposed.
        ClusterNode victim = damagedAndFound(filled(3, List.of("--memory-budget-bytes=0")));
        PutRequest replace =
                PutRequest.newBuilder()
                        .setKey(bytes("/registry/current"))
                        .setValue(bytes("new"))
                        .setPrevKv(true)
                        .build();

        assertThatThrownBy(() -> victim.keys().put(replace))
                .hasMessageContaining("DATA_LOSS")
                .hasMessageContaining("was applied");
        for (ClusterNode member : members) {
            assertThat(
                            member.keys()
                                    .range(get("/registry/current"))
                                    .getKvs(0)
                                    .getValue()
                                    .toStringUtf8())
                    .isEqualTo("new");
        }
    }

    @Test
    void leaderThatCannotApplyAWriteHandsOverAndIsHealedByASnapshot() throws IOException {
        ClusterNode victim = damagedAndFound(filled(3, SHORT_LOG));
        ClusterNode other = others(victim).getFirst();

        var _ = succeeds(() -> other.keys().txn(NEEDS_THE_PAGE));
        victim.process().awaitLine(STOPS_WRITING);
        keepsWriting(other);
        assertThat(victim.isLeader()).isFalse();
        assertThatThrownBy(() -> victim.keys().range(get("decided")))
                .hasMessageContaining("UNAVAILABLE");
        assertThat(
                        MaintenanceGrpc.newBlockingStub(victim.channel())
                                .status(StatusRequest.getDefaultInstance())
                                .getErrorsList())
                .anyMatch(error -> error.contains("damaged page"));
        Iterator<HealthCheckResponse> health =
                HealthGrpc.newBlockingStub(victim.channel())
                        .withDeadlineAfter(30, TimeUnit.SECONDS)
                        .watch(HealthCheckRequest.getDefaultInstance());
        while (health.next().getStatus() != HealthCheckResponse.ServingStatus.NOT_SERVING) {
            // The member looks once a second.
        }

        victim.process().kill();
        outrunTheLog(other);
        restart(victim);
        victim.process().awaitStartLine("taking over the database of a leader's snapshot");
        victim.process().awaitLine("ready to serve client requests", 1);
        ClusterNode.assertSameHash(members);
    }

    @Test
    void leaderThatCannotSendItsDatabaseHandsOver() throws IOException {
        ClusterNode leader = filled(3, SHORT_LOG);
        ClusterNode away = others(leader).getFirst();
        away.process().stop();
        outrunTheLog(leader);
        damage(DamagedPageKind.CURRENT_LEAF, leader);

        away.startAgain();
        leader.process().awaitLine("a damaged page keeps this member from leading");
        away.process().awaitReady();
        assertThat(load.unreadable(away)).isZero();
        assertThat(leader.process().log())
                .filteredOn(line -> line.contains("failed to send database snapshot"))
                .hasSizeBetween(1, 3);
    }

    private void outrunTheLog(ClusterNode node) {
        // The log in memory is trimmed once in a thousand entries.
        try (ExecutorService clients = Executors.newFixedThreadPool(100)) {
            for (int i = 0; i < 2100; i++) {
                clients.execute(() -> node.putPatiently(bytes("later"), bytes("value")));
            }
        }
    }

    private static RangeRequest get(String key) {
        return RangeRequest.newBuilder().setKey(bytes(key)).build();
    }

    /** Starts the members and returns the leader. */
    private ClusterNode filled(int count, List<String> flags) {
        for (int i = 0; i < count; i++) {
            members.add(ClusterNode.plinth("m" + i, dir));
        }
        members.forEach(node -> node.start(ClusterNode.cluster(members), "new", flags));
        members.forEach(node -> node.process().awaitReady());
        load.fill(members.getFirst());
        ClusterNode leader = members.stream().filter(ClusterNode::isLeader).findAny().orElseThrow();
        ApiServerLoad.checkpoint(leader);
        return leader;
    }

    private void damage(DamagedPageKind kind, ClusterNode node) throws IOException {
        kind.damage(dir.resolve(node.name()).resolve("member/snap/db"), dir.resolve("scratch"));
    }

    /** Damages a current value, and waits until the member has saved its index because of that. */
    private ClusterNode damagedAndFound(ClusterNode node) throws IOException {
        damage(DamagedPageKind.CURRENT_LEAF, node);
        assertThatThrownBy(() -> node.keys().range(get("/registry/current")))
                .hasMessageContaining("checksum mismatch");
        node.process().awaitLine(INDEX_SAVED);
        return node;
    }

    private List<ClusterNode> others(ClusterNode victim) {
        return members.stream().filter(node -> !node.equals(victim)).toList();
    }

    private void keepsWriting(ClusterNode node) {
        for (int attempt = 1; attempt < ATTEMPTS_MAX; attempt++) {
            if (succeeds(
                    () -> {
                        var _ = node.revision();
                        load.round(node);
                    })) {
                return;
            }
        }
        load.round(node);
    }

    /** Starts the member until it serves clients or probes. */
    private void restart(ClusterNode node) {
        while (true) {
            try {
                node.startAgain().process().awaitStartLine("client traffic");
                if (!isWaiting(node)) {
                    // This reconnects without a pause.
                    var _ = succeeds(node::revision);
                }
                return;
            } catch (AssertionError ended) {
                if (++ends > 1) {
                    throw new AssertionError("a crash loop", ended);
                }
                assertThat(node.process().awaitExit()).isOne();
            }
        }
    }

    private static boolean isWaiting(ClusterNode node) {
        return node.process().log().stream().anyMatch(line -> line.contains(WAITS));
    }
}
