package dev.plinth.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import io.grpc.Status;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests which requests a watch sends and which events it delivers if its streams break. */
@Timeout(value = 30, unit = TimeUnit.SECONDS)
class WatchMultiplexerTest {
    private static final WatchSpec ALL = WatchSpec.of(KeyRange.all());

    private final FakeServer server = new FakeServer();
    private final PlinthClient client =
            PlinthClient.builder(server.endpoint()).watchBufferBytes(100).build();

    @AfterEach
    void stop() {
        client.close();
        server.close();
    }

    private static ResponseHeader at(long revision) {
        return ResponseHeader.newBuilder().setRevision(revision).build();
    }

    private static WatchResponse created(WatchCreateRequest request, long revision) {
        return WatchResponse.newBuilder()
                .setHeader(at(revision))
                .setWatchId(request.getWatchId())
                .setCreated(true)
                .build();
    }

    private static Event put(String key, long revision) {
        return Event.newBuilder()
                .setKv(
                        KeyValue.newBuilder()
                                .setKey(ByteString.copyFromUtf8(key))
                                .setModRevision(revision))
                .build();
    }

    private static WatchResponse told(WatchCreateRequest watch, boolean isFragment, Event... all) {
        return WatchResponse.newBuilder()
                .setHeader(at(all[all.length - 1].getKv().getModRevision()))
                .setWatchId(watch.getWatchId())
                .setFragment(isFragment)
                .addAllEvents(List.of(all))
                .build();
    }

    private static WatchCreateRequest creation(
            FakeServer.Streaming<WatchRequest, WatchResponse> stream) throws InterruptedException {
        WatchRequest request = stream.asked().take();
        assertThat(request.hasCreateRequest()).as("%s", request).isTrue();
        return request.getCreateRequest();
    }

    private static List<String> keys(WatchSignal signal) {
        return ((WatchSignal.Batch) signal)
                .items().stream().map(item -> item.key().utf8()).toList();
    }

    @Test
    void fragmentsOfARevisionAreDeliveredTogether() throws InterruptedException {
        try (WatchCursor watch = client.watches().open(ALL)) {
            var stream = server.watches.take();
            WatchCreateRequest request = creation(stream);
            stream.responses().onNext(created(request, 4));
            assertThat(watch.next()).isInstanceOf(WatchSignal.Created.class);
            stream.responses().onNext(told(request, true, put("a", 5), put("b", 6)));
            assertThat(keys(watch.next())).containsExactly("a");
            stream.responses().onNext(told(request, true, put("c", 6)));
            stream.responses().onNext(told(request, false, put("d", 6)));
            assertThat(keys(watch.next())).containsExactly("b", "c", "d");
        }
    }

    @Test
    void watchWithoutATokenIsCreatedAgainOnItsStreamAfterAChangeOfUsers()
            throws InterruptedException {
        try (WatchCursor watch = client.watches().open(ALL)) {
            var stream = server.watches.take();
            WatchResponse refusal =
                    created(creation(stream), 4).toBuilder()
                            .setWatchId(-1)
                            .setCanceled(true)
                            .setCancelReason(Reason.AUTH_REVISION_OLD.text())
                            .build();
            stream.responses().onNext(refusal);
            stream.responses().onNext(created(creation(stream), 4));
            assertThat(watch.next()).isInstanceOf(WatchSignal.Created.class);
        }
    }

    /** etcd's grpc-proxy does this. */
    @Test
    void serverMayChooseOtherWatchIds() throws InterruptedException {
        try (WatchCursor first = client.watches().open(ALL)) {
            WatchCursor second = client.watches().open(ALL);
            var stream = server.watches.take();
            for (long id = 0; id < 2; id++) {
                WatchCreateRequest own = creation(stream).toBuilder().setWatchId(id).build();
                stream.responses().onNext(created(own, 4));
                stream.responses().onNext(told(own, false, put("k" + id, 5)));
            }
            assertThat(first.next()).isInstanceOf(WatchSignal.Created.class);
            assertThat(keys(first.next())).containsExactly("k0");
            assertThat(second.next()).isInstanceOf(WatchSignal.Created.class);
            assertThat(keys(second.next())).containsExactly("k1");
            second.close();
            assertThat(stream.asked().take().getCancelRequest().getWatchId()).isEqualTo(1);
        }
    }

    @Test
    void newStreamStartsAfterTheLastCompleteRevision() throws InterruptedException {
        try (WatchCursor watch = client.watches().open(ALL)) {
            var first = server.watches.take();
            WatchCreateRequest request = creation(first);
            assertThat(request.getStartRevision()).isZero();
            first.responses().onNext(created(request, 4));
            first.responses().onNext(told(request, true, put("a", 5), put("b", 6)));
            assertThat(watch.next()).isInstanceOf(WatchSignal.Created.class);
            assertThat(keys(watch.next())).containsExactly("a");
            first.responses().onError(Status.UNAVAILABLE.asRuntimeException());
            var second = server.watches.take();
            WatchCreateRequest again = creation(second);
            assertThat(again.getStartRevision()).isEqualTo(6);
            assertThat(again.getWatchId()).isNotEqualTo(request.getWatchId());
            second.responses().onNext(created(again, 6));
            // The server sends an event again, which must not be delivered twice.
            second.responses().onNext(told(again, false, put("a", 5), put("b", 6), put("c", 6)));
            assertThat(keys(watch.next())).containsExactly("b", "c");
        }
    }

    @Test
    void watchOfASlowReaderPausesAndResumes() throws InterruptedException {
        String large = "k".repeat(80);
        try (WatchCursor watch = client.watches().open(ALL)) {
            var stream = server.watches.take();
            WatchCreateRequest request = creation(stream);
            stream.responses().onNext(created(request, 4));
            stream.responses().onNext(told(request, false, put(large, 5)));
            stream.responses().onNext(told(request, false, put(large, 6)));
            WatchRequest cancel = stream.asked().take();
            assertThat(cancel.getCancelRequest().getWatchId()).isEqualTo(request.getWatchId());
            assertThat(watch.next()).isInstanceOf(WatchSignal.Created.class);
            assertThat(keys(watch.next())).containsExactly(large);
            WatchCreateRequest again = creation(stream);
            assertThat(again.getStartRevision()).isEqualTo(6);
            // A late response for the cancelled watch.
            stream.responses().onNext(told(request, false, put("late", 7)));
            stream.responses().onNext(created(again, 6));
            stream.responses().onNext(told(again, false, put("next", 6)));
            assertThat(keys(watch.next())).containsExactly("next");
        }
    }

    /**
     * The server created this response before the second watch, which still waits for past events.
     */
    @Test
    void progressFromBeforeAWatchDoesNotAdvanceIt() throws InterruptedException {
        try (WatchCursor old = client.watches().open(ALL)) {
            var stream = server.watches.take();
            stream.responses().onNext(created(creation(stream), 10));
            assertThat(old.next()).isInstanceOf(WatchSignal.Created.class);
            client.watches().requestProgress();
            assertThat(stream.asked().take().hasProgressRequest()).isTrue();
            try (WatchCursor young = client.watches().open(ALL.from(3))) {
                WatchCreateRequest request = creation(stream);
                stream.responses().onNext(created(request, 10));
                assertThat(young.next()).isInstanceOf(WatchSignal.Created.class);
                stream.responses()
                        .onNext(
                                WatchResponse.newBuilder()
                                        .setHeader(at(10))
                                        .setWatchId(-1)
                                        .build());
                assertThat(old.next()).isInstanceOf(WatchSignal.Progress.class);
                stream.responses().onError(Status.UNAVAILABLE.asRuntimeException());
                var second = server.watches.take();
                WatchCreateRequest first = creation(second);
                second.responses().onNext(created(first, 10));
                assertThat(List.of(first.getStartRevision(), creation(second).getStartRevision()))
                        .containsExactly(11L, 3L);
            }
        }
    }

    @Test
    void progressRequestedAfterCreationAdvancesTheWatch() throws InterruptedException {
        try (WatchCursor watch = client.watches().open(ALL.from(3))) {
            var stream = server.watches.take();
            WatchCreateRequest request = creation(stream);
            client.watches().requestProgress();
            assertThat(stream.asked().take().hasProgressRequest()).isTrue();
            stream.responses().onNext(created(request, 10));
            stream.responses()
                    .onNext(WatchResponse.newBuilder().setHeader(at(10)).setWatchId(-1).build());
            assertThat(watch.next()).isInstanceOf(WatchSignal.Created.class);
            assertThat(watch.next()).isInstanceOf(WatchSignal.Progress.class);
        }
    }

    @Test
    void slowReaderGetsAnErrorAfterTheClientWasClosed() throws InterruptedException {
        String large = "k".repeat(80);
        WatchCursor watch = client.watches().open(ALL);
        var stream = server.watches.take();
        WatchCreateRequest request = creation(stream);
        stream.responses().onNext(created(request, 4));
        stream.responses().onNext(told(request, false, put(large, 5)));
        stream.responses().onNext(told(request, false, put(large, 6)));
        assertThat(stream.asked().take().hasCancelRequest()).isTrue();
        client.close();
        assertThat(watch.next()).isInstanceOf(WatchSignal.Created.class);
        assertThat(keys(watch.next())).containsExactly(large);
        assertThatThrownBy(watch::next).isInstanceOf(EtcdException.Cancelled.class);
    }

    @Test
    void watchClosedBeforeItsCreationIsCancelledAfterIt() throws InterruptedException {
        try (WatchCursor other = client.watches().open(ALL)) {
            var stream = server.watches.take();
            stream.responses().onNext(created(creation(stream), 4));
            assertThat(other.next()).isInstanceOf(WatchSignal.Created.class);
            WatchCursor hasty = client.watches().open(ALL);
            WatchCreateRequest request = creation(stream);
            hasty.close();
            stream.responses().onNext(created(request, 4));
            assertThat(stream.asked().take().getCancelRequest().getWatchId())
                    .isEqualTo(request.getWatchId());
        }
    }
}
