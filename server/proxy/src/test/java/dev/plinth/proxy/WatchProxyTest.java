package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.proxy.PlayedWatches.Line;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.observability.ExpositionFormat;
import dev.plinth.server.observability.Metrics;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class WatchProxyTest {
    private static final int ALL = 1_000;

    private final ClusterDouble wires = new ClusterDouble();
    private final PlayedWatches cluster = new PlayedWatches();
    private final Metrics metrics = new Metrics();
    private Server proxy;

    @BeforeEach
    void startProxy() throws IOException {
        proxy =
                wires.start(
                        "proxy",
                        new WatchProxy(
                                wires.cluster(cluster),
                                new KeyNamespace(ByteString.EMPTY),
                                new ProxyMetrics(metrics),
                                MemoryBudget.unbounded(),
                                wires.scheduler()));
    }

    @AfterEach
    void close() {
        wires.close();
    }

    private WatchingClient client(String token, int messages) {
        return new WatchingClient(wires.client(proxy, token), messages);
    }

    /** Starts a client whose watch is the first one on its stream to the cluster. */
    private WatchingClient watching(String token, long startRevision, long storeRevision) {
        WatchingClient client = client(token, ALL);
        client.watch("k", startRevision);
        wires.settle();
        cluster.line().created(storeRevision, 1);
        wires.settle();
        assertThat(client.heard()).containsExactly("0@" + storeRevision + " created");
        return client;
    }

    private static List<Long> cancelled(Line line) {
        return line.requests().stream()
                .filter(WatchRequest::hasCancelRequest)
                .map(request -> request.getCancelRequest().getWatchId())
                .toList();
    }

    private String metric(String name) {
        return ExpositionFormat.PROMETHEUS
                .write(metrics)
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .findFirst()
                .orElseThrow()
                .substring(name.length() + 1);
    }

    @Test
    void clientsThatWatchTheSameKeysShareAWatch() {
        WatchingClient first = watching("ann", 0, 5);
        WatchingClient second = watching("bob", 0, 7);
        assertThat(cluster.lines()).extracting(Line::token).containsExactly("ann", "bob");
        assertThat(cancelled(cluster.line())).containsExactly(1L);
        assertThat(metric("etcd_grpc_proxy_watchers_coalescing_total")).isEqualTo("1");

        // When the second client's watch started, the older one had not reported 6 and 7 yet.
        Line shared = cluster.lines().getFirst();
        shared.changed(6, 1, 6);
        shared.changed(8, 1, 7, 8);
        wires.settle();
        assertThat(first.heard()).containsExactly("0@6 6", "0@8 7 8");
        assertThat(second.heard()).containsExactly("0@8 8");
        assertThat(metric("etcd_grpc_proxy_events_coalescing_total")).isEqualTo("2");

        first.cancel(0);
        wires.settle();
        assertThat(first.heard()).containsExactly("0@8 canceled");
        shared.changed(9, 1, 9);
        wires.settle();
        assertThat(second.heard()).containsExactly("0@9 9");
        second.leave();
        wires.settle();
        assertThat(cancelled(shared)).containsExactly(1L);
        assertThat(metric("etcd_grpc_proxy_watchers_coalescing_total")).isEqualTo("0");
    }

    @Test
    void previousValuesComeInFragmentsAndGoOnAsWholeRevisions() {
        WatchingClient client = client("ann", ALL);
        client.watchWithPrevious("k");
        wires.settle();
        Line line = cluster.line();
        assertThat(line.requests().getFirst().getCreateRequest().getFragment()).isTrue();
        line.created(5, 1);
        line.fragment(8, 1, 6);
        line.fragment(8, 1, 6, 7);
        line.fragment(8, 1, 7);
        line.changed(8, 1, 7, 8);
        line.fragment(9, 1, 9);
        line.compacted(0, 1, 10);
        wires.settle();
        assertThat(client.heard())
                .containsExactly(
                        "0@5 created", "0@8 6 6", "0@8 7 7 7 8", "0@0 canceled compacted 10");
    }

    @Test
    void watchOfHistoryIsSeparateUntilItHasCaughtUp() {
        WatchingClient present = watching("ann", 0, 5);
        WatchingClient past = watching("bob", 2, 5);
        Line history = cluster.line();
        assertThat(cancelled(history)).isEmpty();
        history.changed(5, 1, 2, 3);
        wires.settle();
        assertThat(past.heard()).containsExactly("0@5 2 3");
        assertThat(cancelled(history)).isEmpty();
        history.changed(5, 1, 5);
        wires.settle();
        assertThat(cancelled(history)).containsExactly(1L);
        cluster.lines().getFirst().changed(6, 1, 6);
        wires.settle();
        assertThat(past.heard()).containsExactly("0@5 5", "0@6 6");
        assertThat(present.heard()).containsExactly("0@6 6");
    }

    @Test
    void slowClientDelaysNoOtherAndMissesNothing() {
        WatchingClient fast = watching("ann", 0, 5);
        WatchingClient slow = client("bob", 1);
        slow.watch("k", 0);
        wires.settle();
        cluster.line().created(5, 1);
        wires.settle();
        Line shared = cluster.lines().getFirst();
        shared.changed(6, 1, 6);
        shared.changed(7, 1, 7);
        wires.settle();
        assertThat(fast.heard()).containsExactly("0@6 6", "0@7 7");
        assertThat(slow.heard()).containsExactly("0@5 created");

        Line own = cluster.line();
        assertThat(own.token()).isEqualTo("bob");
        assertThat(own.requests().getFirst().getCreateRequest().getStartRevision()).isEqualTo(6);
        own.created(7, 1);
        own.changed(7, 1, 6);
        own.changed(7, 1, 7);
        wires.settle();
        assertThat(slow.heard()).isEmpty();
        slow.take(ALL);
        wires.settle();
        assertThat(slow.heard()).containsExactly("0@7 6", "0@7 7");
        shared.changed(8, 1, 8);
        wires.settle();
        assertThat(slow.heard()).containsExactly("0@8 8");
    }

    @Test
    void watchesContinueAfterAMemberFailed() {
        WatchingClient client = watching("ann", 0, 5);
        cluster.line().changed(6, 1, 6);
        wires.settle();
        assertThat(client.heard()).containsExactly("0@6 6");
        cluster.line().responses().onError(Status.UNAVAILABLE.asRuntimeException());
        wires.settle();
        assertThat(cluster.lines()).hasSize(2);
        Line other = cluster.line();
        assertThat(other.requests().getFirst().getCreateRequest().getStartRevision()).isEqualTo(7);
        other.created(8, 1);
        other.changed(8, 1, 7, 8);
        wires.settle();
        assertThat(client.heard()).containsExactly("0@8 7 8");
    }

    @Test
    void compactedHistoryEndsTheWatch() {
        WatchingClient client = watching("ann", 0, 5);
        cluster.line().responses().onError(Status.UNAVAILABLE.asRuntimeException());
        wires.settle();
        cluster.line().created(20, 1);
        cluster.line().compacted(20, 1, 15);
        wires.settle();
        assertThat(client.heard()).containsExactly("0@20 canceled compacted 15");
        // Else the member would answer no more progress requests on this stream.
        assertThat(cluster.line().requests())
                .anyMatch(request -> request.getCancelRequest().getWatchId() == 1);
    }

    @Test
    void rejectedCallerDoesNotEndOtherWatches() {
        WatchingClient first = watching("ann", 0, 5);
        WatchingClient second = watching("bob", 0, 5);
        cluster.lines()
                .getFirst()
                .responses()
                .onError(Status.UNAUTHENTICATED.withDescription("old token").asRuntimeException());
        wires.settle();
        assertThat(first.end()).extracting(Status::getDescription).isEqualTo("old token");
        assertThat(second.end()).isNull();
        assertThat(cluster.line().token()).isEqualTo("bob");
        cluster.line().created(6, 1);
        cluster.line().changed(6, 1, 6);
        wires.settle();
        assertThat(second.heard()).containsExactly("0@6 6");
    }

    @Test
    void passesOnRejections() {
        WatchingClient client = client("eve", ALL);
        client.watch("k", 0);
        wires.settle();
        cluster.line().refused(5, "etcdserver: permission denied");
        wires.settle();
        assertThat(client.heard())
                .containsExactly("-1@5 created canceled: etcdserver: permission denied");
    }

    @Test
    void progressIsTheRevisionOfTheSlowestWatch() {
        WatchingClient client = watching("ann", 0, 5);
        client.watch("other", 0);
        wires.settle();
        cluster.line().created(5, 2);
        client.askProgress();
        wires.settle();
        assertThat(cluster.line().requests()).anyMatch(WatchRequest::hasProgressRequest);
        cluster.line().upToDate(9, -1);
        wires.settle();
        assertThat(client.heard()).containsExactly("1@5 created", "-1@9");
    }

    @Test
    void answerFromBeforeAWatchOfHistoryHidesNoEvents() {
        WatchingClient client = watching("ann", 0, 5);
        client.askProgress();
        client.askProgress();
        client.watch("other", 2);
        wires.settle();
        Line line = cluster.line();
        // The member answered both requests before it created the watch, but the second answer
        // comes late.
        line.upToDate(5, -1);
        line.created(5, 2);
        line.upToDate(5, -1);
        line.changed(5, 2, 3);
        wires.settle();
        assertThat(client.heard()).containsExactly("-1@5", "1@5 created", "1@5 3");
    }

    @Test
    void progressIsRequestedAgainIfTheAnswerMayBeOlderThanAWatch() {
        WatchingClient client = watching("ann", 0, 5);
        client.watch("other", 2);
        client.askProgress();
        wires.settle();
        Line line = cluster.line();
        line.upToDate(5, -1);
        line.created(5, 2);
        wires.settle();
        assertThat(client.heard()).containsExactly("1@5 created");
        assertThat(line.requests().stream().filter(WatchRequest::hasProgressRequest)).hasSize(2);
        line.upToDate(5, -1);
        wires.settle();
        assertThat(client.heard()).containsExactly("-1@5");
    }

    @Test
    void cancelledWatchDoesNotHoldBackTheProgressOfTheOthers() {
        watching("bob", 0, 5);
        Line shared = cluster.line();
        WatchingClient ann = watching("ann", 0, 5);
        ann.watch("other", 0);
        wires.settle();
        cluster.line().created(5, 1);
        ann.askProgress();
        wires.settle();
        assertThat(shared.requests()).anyMatch(WatchRequest::hasProgressRequest);
        cluster.line().upToDate(9, -1);
        wires.settle();
        assertThat(ann.heard()).containsExactly("1@5 created");
        ann.cancel(0);
        wires.settle();
        assertThat(ann.heard()).containsExactly("-1@9", "0@9 canceled");
    }

    @Test
    void watchCancelledBeforeItsCreationEndsAfterIt() {
        WatchingClient client = client("ann", ALL);
        client.watch("k", 0);
        client.cancel(0);
        wires.settle();
        cluster.line().created(5, 1);
        wires.settle();
        assertThat(client.heard()).containsExactly("0@5 created", "0@5 canceled");
    }

    @Test
    void aRequestThatArrivesAfterTheEndOfItsStreamCreatesNoWatch() throws IOException {
        WatchProxy service =
                new WatchProxy(
                        wires.client(wires.start("other cluster", cluster), ""),
                        new KeyNamespace(ByteString.EMPTY),
                        new ProxyMetrics(new Metrics()),
                        MemoryBudget.unbounded(),
                        wires.scheduler());
        List<StreamObserver<WatchRequest>> streams = new ArrayList<>();
        WatchGrpc.WatchImplBase recording =
                new WatchGrpc.WatchImplBase() {
                    @Override
                    public StreamObserver<WatchRequest> watch(
                            StreamObserver<WatchResponse> responses) {
                        streams.add(service.watch(responses));
                        return streams.getLast();
                    }
                };
        WatchingClient client =
                new WatchingClient(wires.client(wires.start("late", recording), "ann"), ALL);
        wires.settle();
        client.leave();
        wires.settle();
        WatchCreateRequest.Builder create =
                WatchCreateRequest.newBuilder().setKey(ByteString.copyFromUtf8("k"));
        streams.getFirst().onNext(WatchRequest.newBuilder().setCreateRequest(create).build());
        wires.settle();
        assertThat(cluster.lines()).isEmpty();
    }
}
