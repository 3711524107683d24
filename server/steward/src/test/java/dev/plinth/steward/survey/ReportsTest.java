package dev.plinth.steward.survey;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.StewardRoutes;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Reports on the wire, between members of this release, of release 0.3.0, and etcd. */
class ReportsTest {
    private static final String URL = "http://db-1.db:2380";
    private static final ClusterMember MEMBER =
            new ClusterMember(-5, "db-1", List.of(URL), List.of(), false);
    private static final Report.Running RUNNING =
            new Report.Running(
                    -1,
                    -5,
                    -5,
                    9,
                    List.of(MEMBER),
                    Set.of(-3L),
                    10,
                    Set.of(Report.Flag.DAMAGED, Report.Flag.STOPPING, Report.Flag.BUSY),
                    new Report.AutopilotInfo(
                            -5, 8, true, 3, 4, AutopilotStatus.State.PAUSED, List.of("a note")));

    private static @Nullable Report ask(Function<PeerRoute, Peers.Response> process) {
        Peers peers = (_, route, _, _) -> CompletableFuture.completedFuture(process.apply(route));
        return Reports.ask(peers, List.of(URL)).join().at(List.of(URL));
    }

    /** A process that serves only these routes, and responds with a status to all others. */
    private static @Nullable Report ask(int status, Map<PeerRoute, String> texts) {
        return ask(route ->
                new Peers.Response(
                        texts.containsKey(route) ? 200 : status, texts.getOrDefault(route, "")));
    }

    private static Peers.Response respond(Report report, String podUrl, PeerRoute route) {
        return new StewardRoutes(() -> report, podUrl, null).respond(route, "", "").join();
    }

    @Test
    void reportCountsOnlyForThePodThatMadeIt() {
        for (Report report : List.of(new Report.Waiting(7, true), new Report.Damaged(8), RUNNING)) {
            assertThat(ask(route -> respond(report, URL, route))).isEqualTo(report);
            assertThat(ask(route -> respond(report, "http://db-2.db:2380", route))).isNull();
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "404 page not found",
                "[]",
                "{\"url\":null}",
                "{\"member\":{}}",
                "{\"member\":\"x\"}",
                "{\"wantedId\":\"0\",\"hasFiles\":false}",
                "{\"wantedId\":\"xyz\",\"hasFiles\":false}"
            })
    void otherResponsesCountAsSilence(String text) {
        assertThat(ask(404, Map.of(PeerRoute.STATE, text))).isNull();
    }

    @Test
    void onlyAProcessThatServesCountsAsAnEtcd() {
        assertThat(ask(404, Map.of())).isEqualTo(new Report.Foreign(false));
        assertThat(ask(503, Map.of())).isNull();
    }

    @Test
    void earlierReleaseReportsInParts() {
        String pod =
                """
                {"url": "%s", "clusterId": "7", "memberId": "1", "isLeader": true, "index": 6,
                 "members": [], "removed": ["2"]}\
                """
                        .formatted(URL);
        String autopilot =
                """
                {"member": "1", "leader": "1", "appliedIndex": 5, "busy": true, "room": true,
                 "priority": 3, "syncNanos": 0}\
                """;
        var pilot =
                new Report.AutopilotInfo(
                        1, 5, true, 3, 0, AutopilotStatus.State.ALWAYS_ACTIVE, List.of());
        assertThat(
                        ask(
                                404,
                                Map.of(
                                        PeerRoute.POD,
                                        pod,
                                        PeerRoute.AUTOPILOT,
                                        autopilot,
                                        PeerRoute.REPAIR,
                                        "vote")))
                .isEqualTo(
                        new Report.Running(
                                7,
                                1,
                                1,
                                6,
                                List.of(),
                                Set.of(2L),
                                0,
                                Set.of(Report.Flag.BUSY, Report.Flag.WANTS_VOTE),
                                pilot));
        assertThat(ask(404, Map.of(PeerRoute.REPAIR, "vote"))).isEqualTo(new Report.Foreign(true));
        assertThat(ask(503, Map.of(PeerRoute.REPAIR, "rejoin"))).isEqualTo(new Report.Damaged(0));
        assertThat(ask(503, Map.of(PeerRoute.POD, "{\"wantedId\": \"9\", \"hasFiles\": false}")))
                .isEqualTo(new Report.Waiting(9, false));
    }

    @Test
    void earlierReleaseFindsItsFieldsAndTakesNoDamagedPodForLost() {
        assertThat(fields(PeerRoute.POD))
                .contains(
                        "url", "clusterId", "memberId", "isLeader", "index", "members", "removed");
        assertThat(fields(PeerRoute.AUTOPILOT))
                .contains(
                        "member", "leader", "appliedIndex", "busy", "room", "priority", "syncNanos")
                .doesNotContain("members", "removed");
        Report damaged = new Report.Damaged(8);
        assertThat(respond(damaged, URL, PeerRoute.REPAIR).text()).isEqualTo("rejoin");
        assertThat(respond(damaged, URL, PeerRoute.POD).status()).isEqualTo(503);
    }

    private static Set<String> fields(PeerRoute route) {
        return JsonParser.parseString(respond(RUNNING, URL, route).text())
                .getAsJsonObject()
                .keySet();
    }
}
