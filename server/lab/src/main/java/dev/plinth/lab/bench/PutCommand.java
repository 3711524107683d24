package dev.plinth.lab.bench;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.HashKVRequest;
import dev.plinth.api.etcdserverpb.HashKVResponse;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.lab.load.SkippedResponses;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.text.GoDuration;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import io.grpc.MethodDescriptor;
import java.util.SplittableRandom;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/** {@code plinth bench put}: measures puts. */
record PutCommand(BenchContext context) {
    private static final MethodDescriptor<PutRequest, Boolean> PUT =
            SkippedResponses.of(KVGrpc.getPutMethod());

    Command command() {
        return new Command("put", "Benchmark put")
                .flags(
                        Flag.number("key-size", 8, "Key size of put request"),
                        Flag.number("val-size", 8, "Value size of put request"),
                        Flag.unsigned("rate", 0, "Maximum puts per second (0 is no limit)"),
                        Flag.number("total", 10_000, "Total number of put requests"),
                        Flag.number("key-space-size", 1, "Maximum possible keys"),
                        Flag.bool("sequential-keys", "Use sequential keys"),
                        Flag.goDuration(
                                "compact-interval",
                                "0s",
                                "Interval to compact database (0 is never)"),
                        Flag.number(
                                "compact-index-delta",
                                1000,
                                "Delta between current revision and compact revision"),
                        Flag.bool("check-hashkv", "Check the hash of all keys afterwards"))
                .does(flags -> context.measure(flags, this::run));
    }

    static BenchCall<PutRequest> putCall(ByteString key, ByteString value) {
        return new BenchCall<>(
                PUT, PutRequest.newBuilder().setKey(key).setValue(value).build(), /* kind= */ 0);
    }

    private void run(BenchSession session) throws ToolFailure, CallFailure, InterruptedException {
        ParsedFlags flags = session.flags();
        int keyCount = BenchFlags.intAtLeast(flags, "key-space-size", /* minimum= */ 1);
        int keyBytes = BenchFlags.intAtLeast(flags, "key-size", /* minimum= */ 1);
        boolean isSequential = flags.isOn("sequential-keys");
        ByteString value =
                KeysAndValues.randomValue(
                        BenchFlags.intAtLeast(flags, "val-size", /* minimum= */ 0),
                        new SplittableRandom());

        long interval = flags.nanos("compact-interval");
        try (ScheduledExecutorService timer =
                Executors.newSingleThreadScheduledExecutor(Thread.ofVirtual().factory())) {
            if (interval > 0) {
                long revisionsToKeep = flags.number("compact-index-delta");
                var _ =
                        timer.scheduleAtFixedRate(
                                () -> compact(session.client(), revisionsToKeep),
                                interval,
                                interval,
                                TimeUnit.NANOSECONDS);
            }
            session.measure(
                    "put",
                    (_, number, random) -> {
                        long key = isSequential ? number % keyCount : random.nextInt(keyCount);
                        return putCall(KeysAndValues.key(key, keyBytes), value);
                    });
            timer.shutdownNow(); // Otherwise, close would wait for a running compaction.
        }
        if (flags.isOn("check-hashkv")) {
            printHash(session);
        }
    }

    private void compact(EtcdClient client, long revisionsToKeep) {
        try {
            // Every response contains the store's revision, whatever the key.
            long revision =
                    client.call(
                                    KVGrpc.getRangeMethod(),
                                    RangeRequest.newBuilder()
                                            .setKey(ByteString.copyFromUtf8("foo"))
                                            .build(),
                                    /* deadline= */ null)
                            .getHeader()
                            .getRevision();
            if (revision > revisionsToKeep) {
                client.call(
                        KVGrpc.getCompactMethod(),
                        CompactionRequest.newBuilder()
                                .setRevision(revision - revisionsToKeep)
                                .build(),
                        /* deadline= */ null);
            }
        } catch (CallFailure e) {
            context.console().error("compaction: " + e.text());
        }
    }

    private static void printHash(BenchSession session) throws CallFailure {
        EtcdClient client = session.client();
        long start = session.clock().monotonicNanos();
        HashKVResponse hash =
                client.call(
                        MaintenanceGrpc.getHashKVMethod(),
                        HashKVRequest.getDefaultInstance(),
                        /* deadline= */ null);
        long took = session.clock().monotonicNanos() - start;
        long bytes =
                client.call(
                                MaintenanceGrpc.getStatusMethod(),
                                StatusRequest.getDefaultInstance(),
                                /* deadline= */ null)
                        .getDbSize();
        session.report()
                .print(
                        """

                        HashKV Summary:
                          HashKV: %s
                          Endpoint: %s
                          Time taken to get hashkv: %s
                          DB size: %s
                        """
                                .formatted(
                                        Integer.toUnsignedString(hash.getHash()),
                                        client.settings().endpoints().getFirst(),
                                        GoDuration.format(took),
                                        ByteSizes.text(bytes)));
    }
}
