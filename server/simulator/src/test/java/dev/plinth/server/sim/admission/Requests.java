package dev.plinth.server.sim.admission;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RangeStreamResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import io.grpc.MethodDescriptor;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * Draws requests. The keys that clients read never change after {@link #setUp}, so the number of
 * pairs in each response is known.
 */
final class Requests {
    /** Together they are just long enough for a response that is read while it is sent. */
    private static final int LARGE_KEYS = 22;

    private static final int LARGE_BYTES = 48 << 10;

    /** About the size of the longest response. */
    static final int RESPONSE_BYTES_MAX = LARGE_KEYS * LARGE_BYTES;

    private static final int SMALL_KEYS = 4;
    private static final int SMALL_BYTES = 100;

    /** Long enough to wait among the large amounts, also as a previous value. */
    private static final int LONG_WRITE_BYTES = 70 << 10;

    private final RandomGenerator random;
    private final int requestBytesMax;
    private final List<Supplier<Request>> kinds =
            List.of(
                    () -> range("small", SMALL_KEYS),
                    () -> range("large", largeKeys()),
                    () -> stream("small", SMALL_KEYS),
                    () -> stream("large", largeKeys()),
                    this::sortedStream,
                    this::readingTxn,
                    this::writingTxn,
                    () -> put(writtenKey(), SMALL_BYTES),
                    () -> put(writtenKey(), LONG_WRITE_BYTES),
                    this::watchOfHistory);

    Requests(RandomGenerator random, int requestBytesMax) {
        this.random = random;
        this.requestBytesMax = requestBytesMax;
    }

    /** The writes that must succeed before any other request. */
    static List<Request> setUp() {
        List<Request> puts = new ArrayList<>();
        for (int i = 0; i < LARGE_KEYS; i++) {
            puts.add(put(key("large", i), LARGE_BYTES));
        }
        for (int i = 0; i < SMALL_KEYS; i++) {
            puts.add(put(key("small", i), SMALL_BYTES));
        }
        return puts;
    }

    /** One request of each kind. */
    List<Request> oneOfEach() {
        return kinds.stream().map(Supplier::get).toList();
    }

    Request any() {
        return kinds.get(random.nextInt(kinds.size())).get();
    }

    /** A request with a long response. */
    Request longRead() {
        return switch (random.nextInt(8)) {
            case 0, 1, 2 -> stream("large", largeKeys());
            case 3, 4 -> range("large", largeKeys());
            case 5 -> readingTxn();
            case 6 -> writingTxn();
            default -> watchOfWrites();
        };
    }

    Request longestWrite() {
        return put(writtenKey(), requestBytesMax - 1024);
    }

    static Request smallWrite() {
        return put(key("written", 0), SMALL_BYTES);
    }

    /** Its response comes only when no call holds an older revision. */
    static Request physicalCompaction(long revision) {
        var request = CompactionRequest.newBuilder().setRevision(revision).setPhysical(true);
        return of("compaction", KVGrpc.getCompactMethod(), request, 0, _ -> 0);
    }

    private int largeKeys() {
        return random.nextBoolean() ? LARGE_KEYS : 1 + random.nextInt(LARGE_KEYS);
    }

    private ByteString writtenKey() {
        return key("written", random.nextInt(2));
    }

    private static ByteString key(String group, int number) {
        return ByteString.copyFromUtf8(group + "/" + (char) ('a' + number));
    }

    /** Asks for the first keys of a group, by their end or by a limit. */
    private RangeRequest.Builder first(String group, int keys) {
        boolean hasLimit = random.nextInt(4) == 0;
        return RangeRequest.newBuilder()
                .setKey(key(group, 0))
                .setRangeEnd(key(group, hasLimit ? LARGE_KEYS : keys))
                .setLimit(hasLimit ? keys : 0)
                .setSerializable(random.nextInt(4) == 0);
    }

    private Request range(String group, int keys) {
        RangeRequest.Builder range = first(group, keys);
        if (keys == SMALL_KEYS && random.nextBoolean()) {
            // A single key is read on the event loop.
            range.clearRangeEnd();
        }
        int pairs = range.getRangeEnd().isEmpty() ? 1 : keys;
        return of(
                "range of " + pairs + " " + group,
                KVGrpc.getRangeMethod(),
                range,
                pairs,
                response -> RangeResponse.parseFrom(response).getKvsCount());
    }

    private Request stream(String group, int keys) {
        return stream("stream of " + keys + " " + group, first(group, keys), keys);
    }

    private Request sortedStream() {
        var range = first("large", 3).setSortTarget(RangeRequest.SortTarget.MOD);
        return stream("sorted stream", range, 3);
    }

    private static Request stream(String name, RangeRequest.Builder range, int keys) {
        return of(
                name,
                KVGrpc.getRangeStreamMethod(),
                range,
                keys,
                part -> RangeStreamResponse.parseFrom(part).getRangeResponse().getKvsCount());
    }

    private Request readingTxn() {
        int keys = largeKeys();
        return txn("txn that reads " + keys, TxnRequest.newBuilder(), keys);
    }

    private Request writingTxn() {
        int keys = 1 + random.nextInt(8);
        var put = RequestOp.newBuilder().setRequestPut(putOf(writtenKey(), SMALL_BYTES));
        return txn(
                "txn that writes and reads " + keys, TxnRequest.newBuilder().addSuccess(put), keys);
    }

    private Request txn(String name, TxnRequest.Builder txn, int keys) {
        txn.addSuccess(RequestOp.newBuilder().setRequestRange(first("large", keys)));
        return of(
                name,
                KVGrpc.getTxnMethod(),
                txn,
                keys,
                response ->
                        TxnResponse.parseFrom(response)
                                .getResponsesList()
                                .getLast()
                                .getResponseRange()
                                .getKvsCount());
    }

    private static PutRequest.Builder putOf(ByteString key, int bytes) {
        return PutRequest.newBuilder()
                .setKey(key)
                .setValue(UnsafeByteOperations.unsafeWrap(new byte[bytes]));
    }

    private static Request put(ByteString key, int bytes) {
        return of("put of " + bytes, KVGrpc.getPutMethod(), putOf(key, bytes), 0, _ -> 0);
    }

    private Request watchOfHistory() {
        int keys = largeKeys();
        return watch("large", keys, keys);
    }

    private Request watchOfWrites() {
        return watch("written", 2, 0);
    }

    private Request watch(String group, int keys, int events) {
        WatchCreateRequest.Builder create =
                WatchCreateRequest.newBuilder()
                        .setKey(key(group, 0))
                        .setRangeEnd(key(group, keys))
                        .setStartRevision(1)
                        .setPrevKv(random.nextBoolean())
                        .setFragment(random.nextBoolean());
        return of(
                "watch of " + keys + " " + group,
                WatchGrpc.getWatchMethod(),
                WatchRequest.newBuilder().setCreateRequest(create),
                events,
                response -> WatchResponse.parseFrom(response).getEventsCount());
    }

    private static Request of(
            String name,
            MethodDescriptor<?, ?> method,
            MessageLite.Builder message,
            int pairs,
            Request.Counter counter) {
        return new Request(name, method, message.build().toByteArray(), pairs, counter);
    }
}
