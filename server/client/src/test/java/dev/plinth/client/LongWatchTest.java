package dev.plinth.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.AuthenticateResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import io.grpc.Status;
import java.io.OutputStream;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that watches live on while nothing changes or other calls end. */
@Timeout(value = 30, unit = TimeUnit.SECONDS)
class LongWatchTest {
    private static final WatchSpec ALL = WatchSpec.of(KeyRange.all());

    private final FakeServer server = new FakeServer();

    @AfterEach
    void stop() {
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

    private static WatchCreateRequest creation(
            FakeServer.Streaming<WatchRequest, WatchResponse> stream) throws InterruptedException {
        return stream.asked().take().getCreateRequest();
    }

    /** Otherwise its next revision could be compacted before it needs another stream. */
    @Test
    void watchOfAQuietKeyAdvancesWithoutTellingTheProgram() throws InterruptedException {
        try (PlinthClient client = PlinthClient.of(server.endpoint());
                WatchCursor watch = client.watches().open(ALL);
                WatchCursor curious = client.watches().open(ALL.withProgress())) {
            var first = server.watches.take();
            for (int i = 0; i < 2; i++) {
                WatchCreateRequest request = creation(first);
                assertThat(request.getProgressNotify()).isTrue();
                first.responses().onNext(created(request, 4));
                first.responses()
                        .onNext(
                                WatchResponse.newBuilder()
                                        .setHeader(at(90))
                                        .setWatchId(request.getWatchId())
                                        .build());
            }
            assertThat(curious.next()).isInstanceOf(WatchSignal.Created.class);
            assertThat(curious.next()).isInstanceOf(WatchSignal.Progress.class);
            first.responses().onError(Status.UNAVAILABLE.asRuntimeException());
            var second = server.watches.take();
            WatchCreateRequest again = creation(second);
            assertThat(again.getStartRevision()).isEqualTo(91);
            second.responses().onNext(created(again, 95));
            second.responses()
                    .onNext(
                            WatchResponse.newBuilder()
                                    .setHeader(at(96))
                                    .setWatchId(again.getWatchId())
                                    .addEvents(
                                            Event.newBuilder()
                                                    .setKv(
                                                            KeyValue.newBuilder()
                                                                    .setModRevision(96)))
                                    .build());
            assertThat(watch.next()).isInstanceOf(WatchSignal.Created.class);
            assertThat(watch.next()).isInstanceOf(WatchSignal.Batch.class);
        }
    }

    /** All of them wait for the same login. */
    @Test
    void interruptedReaderDoesNotEndTheWatches() throws InterruptedException {
        CountDownLatch asked = new CountDownLatch(1);
        CountDownLatch accepted = new CountDownLatch(1);
        server.onAuthenticate =
                _ -> {
                    asked.countDown();
                    try {
                        accepted.await();
                    } catch (InterruptedException _) {
                        Thread.currentThread().interrupt();
                    }
                    return AuthenticateResponse.newBuilder().setToken("token").build();
                };
        try (PlinthClient alice =
                        PlinthClient.builder(server.endpoint())
                                .user("alice", "pw".toCharArray())
                                .build();
                WatchCursor watch = alice.watches().open(ALL)) {
            asked.await();
            Thread.currentThread().interrupt();
            try {
                assertThatThrownBy(
                                () -> alice.maintenance().snapshot(OutputStream.nullOutputStream()))
                        .isInstanceOf(EtcdException.Cancelled.class);
            } finally {
                assertThat(Thread.interrupted()).isTrue();
                accepted.countDown();
            }
            var stream = server.watches.take();
            stream.responses().onNext(created(creation(stream), 4));
            assertThat(watch.next()).isInstanceOf(WatchSignal.Created.class);
        }
    }
}
