package dev.plinth.server.process.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.KVGrpc.KVBlockingStub;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeRequest.SortOrder;
import dev.plinth.api.etcdserverpb.RangeRequest.SortTarget;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.mvccpb.KeyValue;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Generates loads that need much memory. Their sizes suit a container of 256 MiB. */
final class ContainerLoads {
    private static final String SMALL = "/registry/events/";
    private static final String OBJECTS = "/registry/pods/";
    private static final int TXN_PUTS = 125;
    private static final int CONNECTIONS_MAX = 16;

    /** What one of a load's clients does. It throws if a call fails or a response is wrong. */
    interface Client {
        void run(KVBlockingStub keys, int number);
    }

    /** Clients that start at the same time. */
    record Load(String name, int clients, Client client) {
        /** Returns after all clients have ended, and throws the error of the first that failed. */
        void run(String endpoint) throws ExecutionException, InterruptedException {
            List<ManagedChannel> channels = new ArrayList<>();
            List<Future<?>> results = new ArrayList<>();
            try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
                for (int i = 0; i < Math.min(clients, CONNECTIONS_MAX); i++) {
                    channels.add(
                            NettyChannelBuilder.forTarget(endpoint)
                                    .usePlaintext()
                                    .maxInboundMessageSize(Integer.MAX_VALUE)
                                    .build());
                }
                for (int i = 0; i < clients; i++) {
                    int number = i;
                    KVBlockingStub keys =
                            KVGrpc.newBlockingStub(channels.get(i % channels.size()))
                                    .withDeadlineAfter(3, TimeUnit.MINUTES);
                    results.add(threads.submit(() -> client.run(keys, number)));
                }
            } finally {
                channels.forEach(ManagedChannel::shutdownNow);
            }
            for (Future<?> result : results) {
                result.get();
            }
        }
    }

    private final Random random;
    private final int smallKeys;
    private final int objects;

    ContainerLoads(long seed, double scale) {
        random = new Random(seed);
        smallKeys = 1000 * (int) (scale * random.nextInt(100, 250));
        objects = 1000 * (int) (scale * random.nextInt(8, 12));
    }

    /** Stores the keys that the other loads expect. */
    List<Load> filling() {
        return List.of(fill(SMALL, smallKeys, 100), fill(OBJECTS, objects, 4096));
    }

    /** Loads in a random order, and at last the deletion of most keys. */
    List<Load> others() {
        List<Load> loads = new ArrayList<>(smallResponses());
        loads.add(listsBesideWrites());
        loads.add(paging(random.nextInt(12, 40)));
        loads.add(lists("whole lists", random.nextInt(2, 4), all(OBJECTS), objects));
        loads.add(
                lists("descending list", 1, all(OBJECTS).setSortOrder(SortOrder.DESCEND), objects));
        loads.add(
                lists("list by revision", 1, all(OBJECTS).setSortTarget(SortTarget.MOD), objects));
        loads.add(lists("all small keys", 2, all(SMALL).setKeysOnly(true), smallKeys));
        int limit = random.nextInt(2000, 5000);
        loads.add(inTxn(limit + " objects", 3, all(OBJECTS).setLimit(limit), limit));
        loads.add(burst(random.nextInt(24, 64), 1_000_000));
        loads.add(burst(random.nextInt(200, 400), 100_000));
        Collections.shuffle(loads, random);
        loads.add(deletion());
        return loads;
    }

    private static ByteString key(String prefix, int number) {
        return ByteString.copyFromUtf8(
                "%sspace-%03d/name-%09d".formatted(prefix, number % 200, number));
    }

    private static RangeRequest.Builder all(String prefix) {
        return RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(prefix))
                .setRangeEnd(ByteString.copyFromUtf8(prefix + "~"));
    }

    private static void putAll(
            KVBlockingStub keys, String prefix, int first, int step, int end, int bytes) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        ByteString value = ByteString.copyFrom(new byte[bytes]);
        for (int i = 0; i < TXN_PUTS; i++) {
            ByteString key = key(prefix, (first + i * step) % end);
            txn.addSuccessBuilder().getRequestPutBuilder().setKey(key).setValue(value);
        }
        var _ = keys.txn(txn.build());
    }

    private static Load fill(String prefix, int count, int bytes) {
        return new Load(
                count + " keys with " + bytes + " bytes",
                4,
                (keys, client) -> {
                    for (int first = client * TXN_PUTS; first < count; first += 4 * TXN_PUTS) {
                        putAll(keys, prefix, first, 1, count, bytes);
                    }
                });
    }

    private List<Load> smallResponses() {
        return List.of(
                lists("last key", 8, all(OBJECTS).setSortOrder(SortOrder.DESCEND).setLimit(1), 1),
                lists(
                        "last small key",
                        8,
                        all(SMALL).setSortOrder(SortOrder.DESCEND).setLimit(1),
                        1),
                lists(
                        "keys in ascending order",
                        2,
                        all(OBJECTS).setSortOrder(SortOrder.ASCEND).setKeysOnly(true),
                        objects),
                lists("changes of the future", 1, all(SMALL).setMinModRevision(1L << 40), 0),
                inTxn("keys only", 2, all(OBJECTS).setKeysOnly(true), objects),
                inTxn(
                        "oldest key",
                        2,
                        all(OBJECTS)
                                .setSortTarget(SortTarget.CREATE)
                                .setSortOrder(SortOrder.ASCEND)
                                .setLimit(1),
                        1));
    }

    private static Load lists(String name, int clients, RangeRequest.Builder range, int pairs) {
        RangeRequest request = range.build();
        return new Load(name, clients, (keys, _) -> check(request, keys.range(request), pairs));
    }

    private static Load inTxn(String name, int clients, RangeRequest.Builder range, int pairs) {
        RangeRequest request = range.build();
        TxnRequest txn =
                TxnRequest.newBuilder()
                        .addSuccess(RequestOp.newBuilder().setRequestRange(request))
                        .build();
        return new Load(
                name + " in a transaction",
                clients,
                (keys, _) ->
                        check(request, keys.txn(txn).getResponses(0).getResponseRange(), pairs));
    }

    private static void check(RangeRequest request, RangeResponse response, int pairs) {
        assertThat(response.getKvsCount()).isEqualTo(pairs);
        assertThat(response.getMore()).isEqualTo(request.getLimit() > 0);
        for (int i = 1; i < pairs; i++) {
            KeyValue before = response.getKvs(i - 1);
            KeyValue pair = response.getKvs(i);
            long order =
                    request.getSortTarget() == SortTarget.MOD
                            ? pair.getModRevision() - before.getModRevision()
                            : ByteString.unsignedLexicographicalComparator()
                                    .compare(pair.getKey(), before.getKey());
            if (pair.getKey().equals(before.getKey())
                    || (request.getSortOrder() == SortOrder.DESCEND ? order > 0 : order < 0)) {
                throw new AssertionError("pair " + i + " is out of order");
            }
        }
    }

    /** Writers replace nodes of the index that the lists still read. */
    private Load listsBesideWrites() {
        RangeRequest list = all(SMALL).build();
        return new Load(
                "lists beside writes",
                4,
                (keys, client) -> {
                    for (int i = 0; client > 0 && i < 100; i++) {
                        putAll(keys, SMALL, client + i * 7919, 101, smallKeys, 100);
                    }
                    for (int i = 0; client == 0 && i < 3; i++) {
                        check(list, keys.range(list), smallKeys);
                    }
                });
    }

    /** Like Kubernetes: pages of 500 at the revision of the first one. */
    private Load paging(int clients) {
        return new Load(
                clients + " clients that page",
                clients,
                (keys, _) -> {
                    RangeRequest.Builder next = all(OBJECTS).setLimit(500);
                    int left = objects;
                    while (left > 0) {
                        RangeResponse page = keys.range(next.build());
                        assertThat(page.getCount()).isEqualTo(left);
                        left -= page.getKvsCount();
                        next.setKey(
                                page.getKvsList()
                                        .getLast()
                                        .getKey()
                                        .concat(ByteString.copyFrom(new byte[1])));
                        if (next.getRevision() == 0) {
                            next.setRevision(page.getHeader().getRevision());
                        }
                    }
                });
    }

    private static Load burst(int puts, int bytes) {
        ByteString value = ByteString.copyFrom(new byte[bytes]);
        return new Load(
                puts + " puts and gets of " + bytes + " bytes at once",
                puts,
                (keys, client) -> {
                    ByteString key = key("/burst/" + bytes, client);
                    var _ = keys.put(PutRequest.newBuilder().setKey(key).setValue(value).build());
                    RangeResponse read = keys.range(RangeRequest.newBuilder().setKey(key).build());
                    assertThat(read.getKvs(0).getValue().size()).isEqualTo(bytes);
                });
    }

    private Load deletion() {
        DeleteRangeRequest delete =
                DeleteRangeRequest.newBuilder()
                        .setKey(all(SMALL).getKey())
                        .setRangeEnd(all(SMALL).getRangeEnd())
                        .build();
        return new Load(
                "deletion of " + smallKeys + " keys",
                1,
                (keys, _) ->
                        assertThat(keys.deleteRange(delete).getDeleted()).isEqualTo(smallKeys));
    }

    /** A put, which must work after every load. */
    static Load onePut() {
        PutRequest put = PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("a")).build();
        return new Load("a put", 1, (keys, _) -> assertThat(keys.put(put).hasHeader()).isTrue());
    }
}
