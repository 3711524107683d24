package dev.plinth.lab.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyValue;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Range;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchItem;
import dev.plinth.client.WatchSignal;
import dev.plinth.server.harness.ClusterNode;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * What a Kubernetes API server relies on, tested with the requests that it sends.
 *
 * <p>For a longer run, set {@code plinth.storage.kills} and {@code plinth.storage.watchers}.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 5, unit = TimeUnit.MINUTES)
abstract class StorageContract {
    /** Members killed, one after the other, where the cluster can lose one. */
    private static final int KILLS = Integer.getInteger("plinth.storage.kills", 1);

    private static final int WATCHERS = Integer.getInteger("plinth.storage.watchers", 1000);

    private static final int COUNTS = 30;
    private static final Bytes VALUE = Bytes.of("value");

    private final int size;
    private SecureCluster cluster;
    private PlinthClient client;
    private ObjectStorage storage;

    StorageContract(int size) {
        this.size = size;
    }

    abstract ClusterNode node(String name, Path root);

    @BeforeAll
    void start(@TempDir Path dir) {
        List<ClusterNode> members = new ArrayList<>();
        for (int i = 1; i <= size; i++) {
            members.add(node("m" + i, dir));
        }
        cluster = new SecureCluster(members, dir);
        cluster.start();
        client = cluster.connect();
        storage = new ObjectStorage(client);
    }

    @AfterAll
    void stop() {
        // Without the real etcd, the tests are skipped before there is a client.
        if (client != null) {
            client.close();
        }
        cluster.close();
    }

    private static Bytes kind(String name) {
        return Bytes.of("/registry/" + name + "/");
    }

    private static List<Bytes> keys(List<KeyValue> items) {
        return items.stream().map(KeyValue::key).toList();
    }

    /** Creates objects concurrently; returns the revision of the last one. */
    private long createMany(Bytes prefix, int number, long lease) {
        List<Callable<Long>> creations = new ArrayList<>();
        for (int i = 0; i < number; i++) {
            Bytes key = prefix.concat("%04d".formatted(i));
            creations.add(() -> storage.create(key, VALUE, lease).revision());
        }
        try (ExecutorService users = Executors.newVirtualThreadPerTaskExecutor()) {
            long last = 0;
            for (Future<Long> creation : users.invokeAll(creations)) {
                last = Math.max(last, creation.get());
            }
            return last;
        } catch (InterruptedException | ExecutionException e) {
            throw new AssertionError(e);
        }
    }

    private long createMany(Bytes prefix, int number) {
        return createMany(prefix, number, 0);
    }

    /** Compacts everything up to now, as a new API server does with its second call. */
    private void removeHistory() {
        HistoryCompactor compactor = new HistoryCompactor(client);
        while (!compactor.compact()) {
            storage.create(kind("turns").concat("" + System.nanoTime()), VALUE, 0);
        }
    }

    @Test
    void aWriteNeedsTheObjectThatItIsBasedOn() {
        Bytes key = kind("configmaps").concat("one");
        assertThat(storage.create(key, VALUE, 0).succeeded()).isTrue();
        ObjectStorage.Outcome second = storage.create(key, Bytes.of("other"), 0);
        assertThat(second.succeeded()).isFalse();
        KeyValue found = second.current().orElseThrow();
        assertThat(found.value()).isEqualTo(VALUE);

        assertThat(update(found, Bytes.of("newer")).succeeded()).isTrue();
        assertThat(update(found, Bytes.of("late")).current())
                .isEqualTo(storage.get(key))
                .hasValueSatisfying(now -> assertThat(now.value()).isEqualTo(Bytes.of("newer")));
        assertThat(storage.delete(key, found.modRevision()).succeeded()).isFalse();
        assertThat(storage.delete(key, storage.get(key).orElseThrow().modRevision()).succeeded())
                .isTrue();
        assertThat(storage.delete(key, found.modRevision()).current()).isEmpty();
    }

    @Test
    void aListInPartsIsAsOfOneRevisionUntilItsHistoryIsGone() {
        Bytes prefix = kind("replicasets");
        createMany(prefix, 250);
        ObjectStorage.Page first = storage.list(prefix, 100);
        Bytes from = first.next().orElseThrow();
        KeyValue changed = storage.get(prefix.concat("0150")).orElseThrow();
        storage.delete(changed.key(), changed.modRevision());

        ObjectStorage.Page second = storage.list(prefix, from, first.revision(), 100);
        assertThat(second.items()).hasSize(100).contains(changed);
        assertThat(client.kv().range(Range.prefix(prefix).countOnly()).count()).isEqualTo(249);

        removeHistory();
        assertThatThrownBy(() -> storage.list(prefix, from, first.revision(), 100))
                .isInstanceOf(EtcdException.Compacted.class);
        assertThat(storage.list(prefix, from, 0, 100).items()).hasSize(100).doesNotContain(changed);
    }

    /** The client uses the streaming call if the server has it, and pages otherwise. */
    @Test
    void aStreamedListIsTheSame() {
        Bytes prefix = kind("endpointslices");
        createMany(prefix, 300);
        try (Stream<KeyValue> streamed = client.kv().stream(Range.prefix(prefix))) {
            assertThat(streamed.toList())
                    .isEqualTo(WatchCache.listAll(storage, prefix, 77).items());
        }
    }

    @Test
    void aCacheOfObjectsThatNobodyChangesKeepsUp() throws InterruptedException {
        Bytes prefix = kind("storageclasses");
        createMany(prefix, 3);
        try (WatchCache cache = new WatchCache(storage, prefix)) {
            for (int i = 0; i < 5; i++) {
                long elsewhere = createMany(kind("jobs" + i), 1);
                assertThat(cache.list()).hasSize(3);
                assertThat(cache.revision()).isGreaterThanOrEqualTo(elsewhere);
            }
            assertThat(cache.changes()).isZero();
        }
    }

    @Test
    void apiServersTakeTurnsToRemoveHistory() {
        Bytes prefix = kind("leases");
        HistoryCompactor one = new HistoryCompactor(client);
        HistoryCompactor other = new HistoryCompactor(client);
        long old = createMany(prefix, 1);
        // The key may have been written by other tests: the first calls learn its version.
        one.compact();
        one.compact();
        other.compact();
        KeyValue seen = storage.get(prefix.concat("0000")).orElseThrow();
        long now = update(seen, VALUE).revision();
        assertThat(other.compact()).isTrue();
        assertThat(one.compact()).as("it was the other's turn").isFalse();
        assertThat(one.compact()).isTrue();

        assertThatThrownBy(() -> storage.list(prefix, prefix, old, 1))
                .isInstanceOf(EtcdException.Compacted.class);
        try (WatchCursor late = storage.watch(prefix, old - 1)) {
            assertThatThrownBy(() -> nextChanges(late))
                    .isInstanceOfSatisfying(
                            EtcdException.Compacted.class,
                            gone -> assertThat(gone.compactRevision()).isGreaterThanOrEqualTo(now));
        }
    }

    private static List<WatchItem> nextChanges(WatchCursor watch) {
        while (true) {
            if (watch.next() instanceof WatchSignal.Batch batch) {
                return batch.items();
            }
        }
    }

    @Test
    void aWatchBeginsAtAnOldRevision() {
        Bytes prefix = kind("secrets");
        long before = createMany(prefix, 1);
        createMany(kind("services"), 50);
        KeyValue seen = storage.get(prefix.concat("0000")).orElseThrow();
        update(seen, Bytes.of("newer"));
        storage.create(prefix.concat("0001"), VALUE, 0);
        List<WatchItem> told = new ArrayList<>();
        try (WatchCursor watch = storage.watch(prefix, before)) {
            while (told.size() < 2) {
                told.addAll(nextChanges(watch));
            }
        }
        assertThat(told).extracting(item -> item.key().utf8()).endsWith("/registry/secrets/0001");
        assertThat(told.getFirst())
                .isInstanceOfSatisfying(
                        WatchItem.Put.class, put -> assertThat(put.before()).contains(seen));
    }

    /** Revokes the lease, as a member does when it expires. */
    @Test
    void eventsThatShareALeaseEndTogether() {
        Bytes prefix = kind("events");
        EventLeases leases =
                new EventLeases(client, InstantSource.fixed(Instant.EPOCH), Duration.ofHours(1));
        long lease = leases.next();
        assertThat(leases.next()).as("an hour is not over").isEqualTo(lease);
        long revision = createMany(prefix, 200, lease);
        List<Bytes> written = keys(WatchCache.listAll(storage, prefix, 500).items());
        assertThat(client.leases().info(lease, true).keys())
                .hasSize(200)
                .containsExactlyInAnyOrderElementsOf(written);
        List<Bytes> deleted = new ArrayList<>();
        try (WatchCursor watch = storage.watch(prefix, revision)) {
            client.leases().revoke(lease);
            while (deleted.size() < written.size()) {
                for (WatchItem item : nextChanges(watch)) {
                    assertThat(item).isInstanceOf(WatchItem.Delete.class);
                    deleted.add(item.key());
                }
            }
        }
        assertThat(deleted).containsExactlyInAnyOrderElementsOf(written);
    }

    @Test
    void manyWatchersGetTheChangeAndDoNotBlockOthers() {
        Bytes prefix = kind("nodes");
        List<WatchCursor> watchers = new ArrayList<>();
        long revision = createMany(prefix, 1);
        for (int i = 0; i < WATCHERS; i++) {
            watchers.add(storage.watch(prefix, revision));
        }
        for (WatchCursor watcher : watchers) {
            assertThat(watcher.next()).isInstanceOf(WatchSignal.Created.class);
        }
        long now = update(storage.get(prefix.concat("0000")).orElseThrow(), VALUE).revision();
        assertThat(storage.list(prefix, 10).items()).hasSize(1);
        for (WatchCursor watcher : watchers) {
            assertThat(nextChanges(watcher)).singleElement().returns(now, WatchItem::revision);
        }
        watchers.forEach(WatchCursor::close);
    }

    /** Each cache checks that no change is missing, duplicated or out of order. */
    @Test
    void cachesAreExactWhileObjectsChangeAndMembersDie() throws Exception {
        Bytes prefix = kind("pods");
        try (PlinthClient second = cluster.connect();
                WatchCache here = new WatchCache(storage, prefix);
                WatchCache there = new WatchCache(new ObjectStorage(second), prefix)) {
            Controllers controllers = new Controllers(storage, prefix, List.of(here, there));
            controllers.count(COUNTS, this::removeHistory);
            for (int i = 0; i < KILLS && cluster.canLoseOne(); i++) {
                ClusterNode leader = cluster.leader();
                controllers.count(COUNTS, () -> leader.process().kill());
                controllers.count(COUNTS, () -> leader.startAgain().process().awaitReady());
            }
            List<KeyValue> stored = WatchCache.listAll(storage, prefix, 7).items();
            assertThat(here.list()).isEqualTo(stored);
            assertThat(there.list()).isEqualTo(stored);
            assertThat(Controllers.sum(stored))
                    .isBetween(
                            controllers.acknowledged(),
                            controllers.acknowledged() + controllers.withoutResponse());
            assertThat(stored).hasSize(10);
        }
    }

    /** Updates an object as it was read. */
    private ObjectStorage.Outcome update(KeyValue before, Bytes value) {
        return storage.update(before.key(), before.modRevision(), value);
    }
}
