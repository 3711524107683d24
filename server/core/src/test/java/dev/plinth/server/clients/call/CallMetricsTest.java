package dev.plinth.server.clients.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.server.clients.api.CallMetrics;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.observability.ExpositionFormat;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.testing.TestClock;
import io.grpc.Status;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

class CallMetricsTest {
    private final Metrics metrics = new Metrics();
    private final CallMetrics calls = new CallMetrics(metrics, false, TestClock.STOPPED);

    private long failuresAfter(Status end) {
        calls.meterFor(WatchGrpc.getWatchMethod()).onCallStarted(Headers.NONE).onCallEnded(end);
        return metrics.counters("etcd_network_server_stream_failures_total", "", "Type", "API")
                .with("receive", "watch")
                .value();
    }

    @Test
    void onlyFaultsOfTheServerAreFailures() {

        assertThat(failuresAfter(Status.OK)).isZero();
        assertThat(failuresAfter(Status.CANCELLED)).isZero();
        assertThat(failuresAfter(Status.DEADLINE_EXCEEDED)).isZero();
        assertThat(failuresAfter(Status.UNAVAILABLE.withDescription("connection closed"))).isZero();
        assertThat(failuresAfter(Status.UNAVAILABLE.withDescription("etcdserver: no leader")))
                .isZero();
        assertThat(failuresAfter(Status.RESOURCE_EXHAUSTED)).isZero();
        assertThat(failuresAfter(Status.INTERNAL)).isEqualTo(1);
    }

    @Test
    void readersSeeTheZerosOfAMethodThatWasNeverCalled() {
        var _ = calls.meterFor(WatchGrpc.getWatchMethod());

        assertThat(ExpositionFormat.PROMETHEUS.write(metrics))
                .containsPattern("grpc_server_started_total.*Watch.* 0\n")
                .containsPattern("grpc_server_handled_total.*\"DataLoss\".*Watch.* 0\n");
    }

    @Test
    void aStopWaitsForTheLastCallThatEndsByItself() {
        var _ = calls.meterFor(WatchGrpc.getWatchMethod()).onCallStarted(Headers.NONE);
        assertThat(calls.endOfFiniteCalls().getCount()).isZero();

        Meter snapshot =
                calls.meterFor(MaintenanceGrpc.getSnapshotMethod()).onCallStarted(Headers.NONE);
        Meter put = calls.meterFor(KVGrpc.getPutMethod()).onCallStarted(Headers.NONE);
        CountDownLatch end = calls.endOfFiniteCalls();
        put.onCallEnded(Status.OK);
        assertThat(end.getCount()).isOne();
        snapshot.onCallEnded(Status.CANCELLED);
        assertThat(end.getCount()).isZero();
    }

    @Test
    void methodsOfKeyspacesHaveNoSeriesBeforeTheirFirstCall() {
        Meter meter =
                calls.meterFor(
                        InsightCalls.DU.toBuilder()
                                .setFullMethodName("plinth.Keyspaces/Report")
                                .build());
        assertThat(ExpositionFormat.PROMETHEUS.write(metrics)).doesNotContain("Report");
        meter.onCallStarted(Headers.NONE).onCallEnded(Status.OK);
        meter.onCallStarted(Headers.NONE).onCallEnded(Status.OK);
        assertThat(ExpositionFormat.PROMETHEUS.write(metrics))
                .containsPattern("grpc_server_handled_total.*\"OK\".*Report.* 2\n");
    }

    @Test
    void longAndUnprintableVersionsHaveShortAndDifferentLabels() {
        String start = "v".repeat(100_000);
        Meter put = calls.meterFor(KVGrpc.getPutMethod());
        for (String version : List.of(start + 1, start + 2, "þ", "ÿ", "3.7")) {
            var _ = put.onCallStarted(Headers.of(List.of("client-api-version", version)));
        }

        assertThat(ExpositionFormat.PROMETHEUS.write(metrics).lines())
                .filteredOn(line -> line.contains("client_api_version="))
                .hasSize(5)
                .allMatch(line -> line.length() < 200 && line.endsWith(" 1"));
    }

    @Test
    void noLabelIsKeptAtAnyLength() {
        String start = "v".repeat(100_000);
        metrics.gauges("kept", "", "name").with(start + 1).set(1);
        metrics.gauges("read", "", "name", () -> Map.of(start + 1, 1.0, start + 2, 2.0));

        assertThat(ExpositionFormat.PROMETHEUS.write(metrics).lines())
                .filteredOn(line -> line.contains("vvv...#"))
                .hasSize(3)
                .allMatch(line -> line.length() < 1100);
    }

    @Test
    void versionsBeyondTheLimitAreCountedTogether() {
        Meter put = calls.meterFor(KVGrpc.getPutMethod());
        for (int i = 1; i <= 66; i++) {
            var _ = put.onCallStarted(Headers.of(List.of("client-api-version", "v" + i)));
        }

        assertThat(ExpositionFormat.PROMETHEUS.write(metrics).lines())
                .anyMatch(line -> line.contains("\"v64\""))
                .noneMatch(line -> line.contains("\"v65\""))
                .anyMatch(line -> line.contains("\"unknown\"") && line.endsWith(" 2"));
    }
}
