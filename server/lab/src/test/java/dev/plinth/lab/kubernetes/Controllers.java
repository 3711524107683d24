package dev.plinth.lab.kubernetes;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Controllers that increment counters in shared objects. Each one starts from what a watch cache
 * holds and tries again when another controller was faster. In the end, the counters must add up to
 * the acknowledged increments, plus some of those whose response was lost with a member.
 */
final class Controllers {
    private static final int CONTROLLERS = 8;
    private static final int OBJECTS = 10;

    private final ObjectStorage storage;
    private final Bytes prefix;
    private final List<WatchCache> caches;
    private final AtomicLong counted = new AtomicLong();
    private final AtomicLong unknown = new AtomicLong();

    /** Controllers take turns to use the caches. */
    Controllers(ObjectStorage storage, Bytes prefix, List<WatchCache> caches) {
        this.storage = storage;
        this.prefix = prefix;
        this.caches = caches;
    }

    /**
     * Lets each controller count.
     *
     * @param meanwhile runs in this thread once a tenth of the work is done
     */
    void count(int times, Runnable meanwhile) throws Exception {
        CountDownLatch begun = new CountDownLatch(times * CONTROLLERS / 10);
        List<Future<?>> running = new ArrayList<>();
        try (ExecutorService pool = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 0; i < CONTROLLERS; i++) {
                int first = i;
                WatchCache cache = caches.get(i % caches.size());
                running.add(
                        pool.submit(() -> {
                            for (int n = 0; n < times; n++) {
                                countOnce(cache, prefix.concat("object-" + (first + n) % OBJECTS));
                                begun.countDown();
                            }
                        }));
            }
            begun.await();
            meanwhile.run();
            for (Future<?> controller : running) {
                controller.get();
            }
        }
    }

    private void countOnce(WatchCache cache, Bytes key) {
        Optional<KeyValue> seen = cache.get(key);
        while (true) {
            ObjectStorage.Outcome outcome;
            try {
                outcome =
                        seen.isEmpty()
                                ? storage.create(key, Bytes.of("1"), 0)
                                : storage.update(
                                        key,
                                        seen.get().modRevision(),
                                        Bytes.of("" + (number(seen.get()) + 1)));
            } catch (EtcdException.OutcomeUnknown _) {
                unknown.incrementAndGet();
                return;
            } catch (EtcdException.Unavailable | EtcdException.DeadlineExceeded _) {
                continue;
            }
            if (outcome.succeeded()) {
                counted.incrementAndGet();
                return;
            }
            seen = outcome.current();
        }
    }

    private static long number(KeyValue item) {
        return Long.parseLong(item.value().utf8());
    }

    long acknowledged() {
        return counted.get();
    }

    long withoutResponse() {
        return unknown.get();
    }

    static long sum(List<KeyValue> items) {
        return items.stream().mapToLong(Controllers::number).sum();
    }
}
