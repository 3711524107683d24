package dev.plinth.lab.training;

import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.Delete;
import dev.plinth.client.Kv;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.client.Range;
import dev.plinth.client.TlsConfig;
import dev.plinth.client.Txn;
import dev.plinth.client.TxnResult;
import dev.plinth.client.WatchHandle;
import dev.plinth.client.WatchSpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * The part of {@code plinth train} that sends what Kubernetes' API servers send, over TLS and to
 * all members: updates of 4 KiB that compare the revision first, watches with previous values, long
 * lists and compactions.
 */
final class ApiServerCalls {
    private static final Bytes PREFIX = Bytes.of("/objects/");
    private static final Bytes OBJECT = Bytes.of("v".repeat(4096));
    private static final int WRITERS = 8;
    private static final int KEYS_PER_WRITER = 64;
    private static final int UPDATES_PER_KEY = 12;
    private static final int PAGE_KEYS = 500;
    private static final int LIST_CALLS = 40;

    private ApiServerCalls() {}

    static void run(String[] endpoints, TlsConfig tls) {
        String[] urls =
                Arrays.stream(endpoints).map(one -> "https://" + one).toArray(String[]::new);
        WatchSpec all = WatchSpec.prefix(PREFIX).withPrevious();
        try (PlinthClient client = PlinthClient.builder(urls).tls(tls).build();
                PlinthClient watcher = PlinthClient.builder(urls).tls(tls).build();
                WatchHandle _ = watcher.watches().listen(all, _ -> {}, _ -> {});
                ExecutorService threads = Executors.newFixedThreadPool(WRITERS)) {
            Kv kv = client.kv();
            List<CompletableFuture<Void>> writers = new ArrayList<>();
            for (int i = 0; i < WRITERS; i++) {
                int writer = i;
                writers.add(CompletableFuture.runAsync(() -> write(kv, writer), threads));
            }
            writers.forEach(CompletableFuture::join);
            // Two more writers, one after the other. A single writer's calls do not queue up, so
            // they run other code in a member.
            write(kv, WRITERS);
            write(kv, WRITERS + 1);
            for (int i = 0; i < LIST_CALLS; i++) {
                var _ = kv.range(Range.prefix(PREFIX).limit(PAGE_KEYS));
            }
            long revision = kv.range(Range.prefix(PREFIX).keysOnly()).header().revision();
            var _ = kv.compact(revision, /* physical= */ false);
            var _ = kv.txn(Txn.of(Delete.prefix(PREFIX)));
        }
    }

    private static void write(Kv kv, int writer) {
        for (int i = 0; i < KEYS_PER_WRITER; i++) {
            Bytes key = Bytes.of("/objects/" + writer + "/" + i);
            long revision = 0;
            for (int update = 0; update < UPDATES_PER_KEY; update++) {
                revision = update(kv, key, revision).header().revision();
            }
            // This comparison fails, as after a conflict.
            var _ = update(kv, key, /* revision= */ 0);
            var _ = kv.get(key);
        }
    }

    private static TxnResult update(Kv kv, Bytes key, long revision) {
        return kv.txn(
                Txn.when(Cmp.modRevision(key).is(revision))
                        .then(Put.of(key, OBJECT))
                        .orElse(Range.key(key)));
    }
}
