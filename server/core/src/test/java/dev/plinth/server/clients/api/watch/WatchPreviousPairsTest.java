package dev.plinth.server.clients.api.watch;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.mvcc.WriteView;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.rpc.Headers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Small events whose previous values are large, on a member with little memory. */
class WatchPreviousPairsTest {
    private static final int BUDGET_BYTES = 8 << 20;
    private static final int VALUE_BYTES = 500_000;
    private static final int MORE_THAN_FIT = 20;

    private final MemoryBudget memory = new MemoryBudget(BUDGET_BYTES);
    private final ArrayDeque<Runnable> pool = new ArrayDeque<>();
    private final List<Stream> streams = new ArrayList<>();
    @TempDir private Path folder;
    private ServiceSurroundings around;
    private WatchHandler handler;

    @BeforeEach
    void start() {
        around = new ServiceSurroundings(folder, memory, pool::add);
        handler = around.newWatchHandler();
    }

    @AfterEach
    void allMemoryComesBack() {
        streams.forEach(stream -> stream.call.cancel());
        around.serveWatches(pool);
        around.close();
        assertThat(memory.waitingCalls()).isZero();
        assertThat(memory.chargedBytes(Use.WATCHES)).isZero();
        assertThat(memory.chargedBytes(Use.READS)).isZero();
    }

    private final class Stream {
        final FakeCall call;
        final List<WatchResponse> responses = new ArrayList<>();
        boolean stalls;

        Stream(WatchCreateRequest.Builder create) {
            this(create, connection());
        }

        Stream(WatchCreateRequest.Builder create, Client client) {
            call = new FakeCall(WatchGrpc.getWatchMethod(), Headers.NONE, client);
            create.setKey(ByteString.copyFromUtf8("a")).setRangeEnd(ByteString.copyFromUtf8("b"));
            call.start(handler, request(create.setPrevKv(true)));
            call.receiver =
                    response -> {
                        try {
                            responses.add(response.toWatchResponse());
                        } catch (IOException e) {
                            throw new UncheckedIOException(e);
                        }
                        call.isReady = !stalls;
                    };
            streams.add(this);
        }

        void read() {
            call.isReady = true;
            call.listener.onReady();
            around.serveWatches(pool);
        }

        List<Event> events() {
            return responses.stream().flatMap(each -> each.getEventsList().stream()).toList();
        }

        void assertHasPreviousValues(int count) {
            assertThat(events().stream().map(event -> event.getKv().getKey().toStringUtf8()))
                    .containsExactlyElementsOf(
                            IntStream.range(0, count).mapToObj(i -> key(i)).toList());
            assertThat(events().stream().map(event -> event.getPrevKv().getValue().size()))
                    .containsOnly(VALUE_BYTES);
        }
    }

    private static Client connection() {
        return Client.ofConnection(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 1),
                null,
                false,
                new ConnectionActivity());
    }

    private static byte[] request(WatchCreateRequest.Builder create) {
        return WatchRequest.newBuilder().setCreateRequest(create).build().toByteArray();
    }

    private static WatchCreateRequest.Builder create() {
        return WatchCreateRequest.newBuilder();
    }

    private static String key(int i) {
        return "a" + (100 + i);
    }

    /** Puts each key in a revision of its own, and returns the next revision. */
    private long put(int count, int bytes) {
        for (int i = 0; i < count; i++) {
            around.put(key(i).getBytes(UTF_8), bytes);
        }
        return around.store.currentRevision() + 1;
    }

    private void deleteAll() {
        try (WriteView view = around.store.write()) {
            var _ = view.deleteRange(new byte[] {'a'}, new byte[] {'b'});
            view.end();
        }
    }

    @Test
    void revisionThatCanNeverFitEndsOnlyItsWatcherAsCompacted() {
        long deletion = put(MORE_THAN_FIT, VALUE_BYTES);
        Stream stream = new Stream(create());
        deleteAll();
        var _ = put(1, 1);
        around.serveWatches(pool);
        var _ = put(1, 1);
        around.serveWatches(pool);
        assertThat(stream.events().size()).isZero();
        assertThat(stream.responses).hasSize(1);
        assertThat(stream.responses.getFirst().getCanceled()).isTrue();
        assertThat(stream.responses.getFirst().getCompactRevision()).isEqualTo(deletion + 1);

        byte[] again = request(create().setKey(ByteString.copyFromUtf8(key(0))).setPrevKv(true));
        stream.call.listener.onMessage(again, 0, again.length);
        var _ = put(1, 1);
        around.serveWatches(pool);
        assertThat(stream.events()).hasSize(1);
    }

    @Test
    void fragmentsAreCopiedAsTheClientReadsThem() {
        var _ = put(MORE_THAN_FIT, VALUE_BYTES);
        Stream stream = new Stream(create().setFragment(true));
        stream.stalls = true;
        deleteAll();
        around.serveWatches(pool);
        assertThat(stream.responses.size()).isOne();

        stream.stalls = false;
        stream.read();
        stream.assertHasPreviousValues(MORE_THAN_FIT);
        assertThat(stream.responses.removeLast().getFragment()).isFalse();
        assertThat(stream.responses.stream().map(WatchResponse::getFragment)).containsOnly(true);
        assertThat(memory.chargedBytes(Use.READS)).isZero();
    }

    @Test
    void longDeletionIsSentInPartsEvenIfItsPairsAreNoLongerThanItsEvents() {
        int keys = 50;
        for (int i = 0; i < keys; i++) {
            around.put((key(i) + "x".repeat(100_000)).getBytes(UTF_8), 1);
        }
        Stream stream = new Stream(create().setFragment(true));
        stream.stalls = true;
        deleteAll();
        around.serveWatches(pool);
        assertThat(stream.responses.size()).isOne();

        stream.stalls = false;
        stream.read();
        assertThat(stream.events().stream().filter(Event::hasPrevKv).count()).isEqualTo(keys);
    }

    @Test
    void historyIsDividedBetweenRevisions() {
        long first = put(MORE_THAN_FIT, VALUE_BYTES);
        var _ = put(MORE_THAN_FIT, 1);
        Stream stream = new Stream(create().setStartRevision(first));
        around.serveWatches(pool);
        stream.assertHasPreviousValues(MORE_THAN_FIT);
        for (WatchResponse response : stream.responses) {
            assertThat(response.getFragment()).isFalse();
            assertThat(response.getSerializedSize()).isLessThan(BUDGET_BYTES / 2);
        }
    }

    @Test
    void watchersWaitUntilOthersHaveReadTheirResponses() {
        var _ = put(6, VALUE_BYTES);
        List<Stream> all =
                List.of(new Stream(create()), new Stream(create()), new Stream(create()));
        all.forEach(stream -> stream.stalls = true);
        deleteAll();
        around.serveWatches(pool);
        for (int served = 1; served <= all.size(); served++) {
            assertThat(all.stream().filter(stream -> !stream.responses.isEmpty()).count())
                    .isEqualTo(served);
            all.stream().filter(stream -> !stream.call.isReady).findAny().orElseThrow().read();
        }
        for (Stream stream : all) {
            assertThat(stream.responses.size()).as("a revision is not divided").isOne();
            stream.assertHasPreviousValues(6);
        }
    }

    @Test
    void smallPreviousValueNeverWaitsAndALargeOneNotForEver() {
        try (Reservation unread = new Reservation(memory, Use.READS)) {
            var _ = put(1, 10_000);
            Stream stream = new Stream(create());
            Stream leaving = new Stream(create());
            assertThat(unread.tryAcquire(memory.callBytesMax())).isTrue();
            long next = put(1, VALUE_BYTES);
            around.serveWatches(pool);
            assertThat(stream.events().size()).isOne();

            deleteAll();
            around.serveWatches(pool);
            assertThat(memory.waitingCalls()).isEqualTo(2);
            leaving.call.cancel();
            streams.remove(leaving);
            assertThat(memory.waitingCalls()).isOne();
            for (int second = 0; second < 60; second++) {
                memory.secondPassed();
            }
            around.serveWatches(pool);
            assertThat(stream.responses.getLast().getCompactRevision()).isEqualTo(next + 1);
        }
    }

    @Test
    void updateOfALargeValueDoesNotWaitBehindLists() {
        try (Reservation lists = new Reservation(memory, Use.READS)) {
            var _ = put(1, VALUE_BYTES);
            Stream stream = new Stream(create());
            assertThat(lists.tryAcquire(memory.callBytesMax())).isTrue();
            var _ = put(1, VALUE_BYTES);
            around.serveWatches(pool);
            stream.assertHasPreviousValues(1);
        }
    }

    @Test
    void frozenConnectionLeavesMemoryToOthersAndMissesNothing() {
        var _ = put(2, VALUE_BYTES);
        Client client = connection();
        List<Stream> frozen = new ArrayList<>();
        for (int i = 0; i < MORE_THAN_FIT; i++) {
            frozen.add(new Stream(create(), client));
            frozen.getLast().stalls = true;
        }
        var _ = put(1, 1);
        around.serveWatches(pool);
        assertThat(memory.waitingCalls()).isZero();

        Stream healthy = new Stream(create());
        deleteAll();
        around.serveWatches(pool);
        assertThat(healthy.events().size()).isEqualTo(2);

        frozen.forEach(stream -> stream.stalls = false);
        frozen.stream().filter(stream -> !stream.call.isReady).toList().forEach(Stream::read);
        assertThat(frozen.stream().map(stream -> stream.events().size())).containsOnly(3);
    }
}
