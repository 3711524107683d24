package dev.plinth.mvcc.backend;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.TestMember;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class BackendTest {
    @TempDir private Path directory = Path.of("");

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private Path file() {
        return directory.resolve("db");
    }

    private static void put(TestMember member, String key) {
        member.put(bytes(key), bytes("v"), 0);
    }

    @Test
    void newFileHasAllBuckets() {
        try (TestMember member = new TestMember(file());
                ReadTransaction read = member.backend().flushedRead()) {
            for (SchemaBucket bucket : SchemaBucket.values()) {
                assertThat(read.bucket(bucket.nameBytes())).isNotNull();
            }
        }
    }

    @Test
    void smallBucketsShowUnflushedChangesOverFlushedOnes() {
        try (TestMember member = new TestMember(file())) {
            Backend backend = member.backend();
            member.apply(s -> {
                backend.put(SchemaBucket.AUTH_USERS, bytes("a"), bytes("1"));
                backend.put(SchemaBucket.AUTH_USERS, bytes("b"), bytes("2"));
                backend.put(SchemaBucket.ALARM, bytes("x"), new byte[0]);
                return s;
            });
            backend.flush();
            member.apply(s -> {
                backend.delete(SchemaBucket.AUTH_USERS, bytes("a"));
                backend.put(SchemaBucket.AUTH_USERS, bytes("c"), bytes("3"));
                return s;
            });
            List<String> seen = new ArrayList<>();
            backend.forEach(
                    SchemaBucket.AUTH_USERS,
                    (k, v) -> seen.add(new String(k, UTF_8) + new String(v, UTF_8)));
            assertThat(seen).containsExactly("b2", "c3");
            assertThat(backend.get(SchemaBucket.AUTH_USERS, bytes("a"))).isNull();
            assertThat(backend.get(SchemaBucket.ALARM, bytes("x"))).isEmpty();
            assertThat(backend.get(SchemaBucket.ALARM, bytes("y"))).isNull();
        }
    }

    @Test
    void entryThatFailsIsNotInTheFile() {
        long index;
        try (TestMember member = new TestMember(file())) {
            put(member, "complete");
            Backend backend = member.backend();
            backend.flush();
            index = backend.consistentIndex();
            backend.beginEntry(index + 1, 1);
            backend.put(SchemaBucket.AUTH_USERS, bytes("half"), bytes("1"));
            backend.abandonEntry();
            backend.flush();
            assertThatThrownBy(() -> backend.rewriteRevisions(_ -> {}))
                    .hasMessageContaining("an entry has failed");
        }
        try (TestMember member = new TestMember(file())) {
            assertThat(member.backend().consistentIndex()).isEqualTo(index);
            assertThat(member.backend().get(SchemaBucket.AUTH_USERS, bytes("half"))).isNull();
        }
    }

    /** For example, a client's request may have been short of memory. */
    @Test
    void nextFlushAlsoWritesWhatAnEarlierOneCouldNot() {
        byte[] alarms = SchemaBucket.ALARM.nameBytes();
        try (TestMember member = new TestMember(file())) {
            Backend backend = member.backend();
            member.apply(store -> {
                backend.put(SchemaBucket.AUTH_USERS, bytes("user"), bytes("1"));
                backend.put(SchemaBucket.ALARM, bytes("alarm"), bytes("1"));
                return store;
            });
            put(member, "first");
            // A missing bucket makes each flush fail, until it is there again.
            assertThatThrownBy(
                            () -> backend.rewriteRevisions(change -> change.deleteBucket(alarms)))
                    .isInstanceOf(StoreCorruptedException.class);
            assertThatThrownBy(backend::hash).isInstanceOf(StoreCorruptedException.class);
            put(member, "second");
            backend.rewriteRevisions(change -> change.createBucket(alarms));
            backend.flush();
            assertThat(backend.bufferedBytes()).isZero();
        }
        try (TestMember member = new TestMember(file())) {
            assertThat(member.backend().get(SchemaBucket.AUTH_USERS, bytes("user"))).isNotNull();
            assertThat(member.backend().get(SchemaBucket.ALARM, bytes("alarm"))).isNotNull();
            assertThat(member.store().currentRevision()).isEqualTo(3);
        }
    }

    /** Otherwise, another start in this process would wait for its lock for ever. */
    @Test
    void closesTheFileEvenIfTheLastFlushFails() {
        byte[] alarms = SchemaBucket.ALARM.nameBytes();
        TestMember member = new TestMember(file());
        Backend backend = member.backend();
        assertThatThrownBy(() -> backend.rewriteRevisions(change -> change.deleteBucket(alarms)))
                .isInstanceOf(StoreCorruptedException.class);
        member.apply(store -> {
            backend.put(SchemaBucket.ALARM, bytes("alarm"), bytes("1"));
            return store;
        });
        assertThatThrownBy(member::close).isInstanceOf(StoreCorruptedException.class);
        backend.close();
        try (TestMember next = new TestMember(file())) {
            assertThat(next.store().currentRevision()).isEqualTo(1);
        }
    }

    @Test
    void changesRequireAnEntryAndFlushesMustNotHappenWithinOne() {
        try (TestMember member = new TestMember(file())) {
            Backend backend = member.backend();
            assertThatThrownBy(() -> backend.put(SchemaBucket.AUTH, bytes("a"), bytes("1")))
                    .isInstanceOf(IllegalStateException.class);
            assertThatThrownBy(() -> member.apply(s -> backend.flush()))
                    .isInstanceOf(IllegalStateException.class);
            assertThatThrownBy(() -> backend.beginEntry(backend.consistentIndex(), 1))
                    .isInstanceOf(IllegalStateException.class);
        }
    }

    /** After a crash at any time, the data and the consistent index are from the same entry. */
    @Test
    void dataAndConsistentIndexAreInTheSameCheckpoint() throws IOException {
        try (TestMember member = new TestMember(file())) {
            for (int i = 0; i < 5; i++) {
                put(member, "k" + i);
            }
            member.backend().forceCommit();
            assertThat(member.backend().durableConsistentIndex()).isEqualTo(5);
            for (int i = 5; i < 9; i++) {
                put(member, "k" + i);
            }
            member.backend().flush();
            put(member, "k9");
            assertThat(member.backend().durableConsistentIndex()).isEqualTo(5);
            assertThat(member.backend().consistentIndex()).isEqualTo(10);
            Path copy = directory.resolve("crashed");
            Files.copy(file(), copy);
            try (TestMember crashed = new TestMember(copy)) {
                assertThat(crashed.backend().consistentIndex()).isEqualTo(5);
                assertThat(crashed.store().currentRevision()).isEqualTo(6);
            }
        }
        try (TestMember restarted = new TestMember(file())) {
            assertThat(restarted.backend().consistentIndex()).isEqualTo(10);
            assertThat(restarted.backend().consistentTerm()).isEqualTo(1);
            assertThat(restarted.store().currentRevision()).isEqualTo(11);
        }
    }

    /** A compaction or a defragmentation flushes too, and the next write may be hours away. */
    @Test
    void whatOthersFlushedIsCheckpointedInTime() {
        try (TestMember member = new TestMember(file())) {
            Backend backend = member.backend();
            long second = 1_000_000_000L;
            backend.committer().doWork(0);
            put(member, "a");
            backend.flush();
            assertThat(backend.committer().doWork(10 * second)).isEqualTo(1);
            assertThat(backend.durableConsistentIndex()).isEqualTo(backend.consistentIndex());
            assertThat(backend.committer().doWork(20 * second)).isZero();
        }
    }

    @Test
    void committerSleepsUntilWorkIsDueAndIsWokenForNewWork() {
        try (TestMember member = new TestMember(file())) {
            long milli = 1_000_000L;
            Committer committer = member.backend().committer();
            member.backend().forceCommit();
            AtomicInteger wakeUps = new AtomicInteger();
            committer.onWork(wakeUps::incrementAndGet);
            assertThat(committer.doWork(0)).isZero();
            assertThat(committer.idleNanosMax(0)).isEqualTo(500 * milli);

            put(member, "a");
            assertThat(wakeUps).hasValue(1);
            assertThat(committer.doWork(0)).isZero();
            assertThat(committer.idleNanosMax(30 * milli)).isEqualTo(70 * milli);

            for (int i = 0; i < 100; i++) {
                put(member, "a");
            }
            assertThat(committer.idleNanosMax(30 * milli)).isEqualTo(70 * milli);
            assertThat(committer.doWork(100 * milli)).isPositive();
            put(member, "a");
            assertThat(committer.idleNanosMax(100 * milli)).isEqualTo(100 * milli);
            assertThat(committer.doWork(200 * milli)).isPositive();
            assertThat(wakeUps).as("steady writes wake nobody").hasValue(1);

            assertThat(committer.doWork(300 * milli)).isZero();
            assertThat(committer.idleNanosMax(4_800 * milli))
                    .as("the checkpoint")
                    .isEqualTo(200 * milli);
            put(member, "a");
            assertThat(wakeUps).as("the first write after a pause").hasValue(2);
            assertThat(committer.doWork(4_800 * milli)).isZero();
            put(member, "k".repeat((int) BackendOptions.DEFAULT.flushBytes()));
            assertThat(wakeUps).as("a full buffer").hasValueGreaterThan(2);
            assertThat(committer.doFlushes(4_800 * milli)).isPositive();
        }
    }

    @Test
    void intervalsCountFromTheStartOfTheMemberAndNotFromAWrite() {
        try (TestMember member = new TestMember(file())) {
            long milli = 1_000_000L;
            Committer committer = member.backend().committer();
            member.backend().forceCommit();
            committer.doWork(30 * milli);
            put(member, "a");
            assertThat(committer.doWork(9_000 * milli)).isZero();
            assertThat(committer.idleNanosMax(9_000 * milli)).isEqualTo(30 * milli);
            assertThat(committer.doFlushes(9_030 * milli)).isPositive();
            assertThat(committer.doCheckpoints(9_030 * milli)).isEqualTo(1);
            put(member, "a");
            assertThat(committer.doFlushes(9_130 * milli)).isPositive();
            assertThat(committer.doCheckpoints(10_029 * milli)).isZero();
            assertThat(committer.doCheckpoints(10_030 * milli)).isEqualTo(1);
        }
    }

    @Test
    void committerFlushesByTimeAndCountAndMakesCheckpointsByTime() {
        try (TestMember member = new TestMember(file())) {
            Backend backend = member.backend();
            Committer committer = backend.committer();
            List<Long> checkpoints = new ArrayList<>();
            backend.onCheckpoint(checkpoints::add);
            long second = 1_000_000_000L;
            assertThat(committer.doWork(0)).isZero();
            put(member, "a");
            assertThat(committer.doWork(second)).isZero();
            assertThat(committer.doWork(second + second / 10)).isPositive();
            assertThat(backend.bufferedBytes()).isZero();
            assertThat(checkpoints).isEmpty();
            member.apply(s -> {
                try (WriteView txn = s.write()) {
                    for (int i = 0; i < 10_000; i++) {
                        txn.put(bytes("k" + i), bytes("v"), 0);
                    }
                    txn.end();
                }
                return s;
            });
            assertThat(committer.doWork(2 * second)).isGreaterThanOrEqualTo(10_000);
            assertThat(committer.doWork(6 * second)).isEqualTo(1);
            assertThat(checkpoints).containsExactly(2L);
            assertThat(backend.durableConsistentIndex()).isEqualTo(2);
            assertThat(committer.doWork(60 * second)).isZero();
        }
    }

    @Test
    void backendSnapshotIsADatabaseWithTheStateOfItsMoment() throws IOException {
        Path copy = directory.resolve("snapshot");
        long hash;
        try (TestMember member = new TestMember(file())) {
            for (int i = 0; i < 500; i++) {
                put(member, "k" + i % 70);
            }
            hash = member.store().hash();
            try (BackendSnapshot snapshot = member.backend().snapshot();
                    FileChannel out =
                            FileChannel.open(
                                    copy,
                                    StandardOpenOption.CREATE_NEW,
                                    StandardOpenOption.WRITE)) {
                put(member, "later");
                member.backend().forceCommit();
                snapshot.writeTo(out);
                assertThat(out.size()).isEqualTo(snapshot.sizeBytes());
            }
        }
        try (TestMember restored = new TestMember(copy)) {
            assertThat(restored.store().hash()).isEqualTo(hash);
            assertThat(restored.store().currentRevision()).isEqualTo(501);
            put(restored, "goes on");
        }
    }

    @Test
    void defragmentationShrinksTheFileDuringReadsAndWrites() throws IOException {
        try (TestMember member = new TestMember(file())) {
            for (int i = 0; i < 200; i++) {
                member.put(bytes("k" + i % 20), new byte[20_000], 0);
            }
            member.compact(member.store().currentRevision());
            put(member, "small");
            long hashKv = member.store().hashKv(0).hash();
            Backend backend = member.backend();
            long before = backend.sizeBytes();
            long fileBefore = Files.size(file());
            try (ReadView view = member.store().read();
                    BackendSnapshot snapshot = backend.snapshot()) {
                assertThat(backend.defragment()).isTrue();
                put(member, "after");
                assertThat(view.range(RangeQuery.ofKey(bytes("k3"))).value(0)).hasSize(20_000);
                assertThat(snapshot.sizeBytes()).isEqualTo(before);
            }
            assertThat(backend.defragment()).isTrue();
            assertThat(backend.sizeBytes()).isLessThan(before / 2);
            assertThat(backend.sizeBytes()).isLessThan(backend.sizeInUseBytes() * 13 / 10);
            assertThat(Files.size(file())).isLessThan(fileBefore / 2);
            assertThat(backend.durableConsistentIndex()).isEqualTo(backend.consistentIndex());
            assertThat(member.store().hashKv(202).hash()).isEqualTo(hashKv);
        }
        try (TestMember restarted = new TestMember(file())) {
            assertThat(restarted.store().currentRevision()).isEqualTo(203);
            try (ReadView view = restarted.store().read()) {
                assertThat(view.range(RangeQuery.count(new byte[1], new byte[0], 0)).count())
                        .isEqualTo(22);
            }
        }
    }

    /**
     * The snapshot still needs the old locations of moved pages, so moving pages frees no space.
     */
    @Test
    @Timeout(60)
    void defragmentationEndsEvenIfASnapshotNeedsAllPages() {
        try (TestMember member = new TestMember(file())) {
            for (int i = 0; i < 250; i++) {
                member.put(bytes("k" + i % 50), new byte[20_000], 0);
            }
            Backend backend = member.backend();
            try (BackendSnapshot snapshot = backend.snapshot()) {
                member.compact(member.store().currentRevision());
                assertThat(backend.defragment()).isTrue();
                assertThat(backend.sizeBytes()).isGreaterThanOrEqualTo(snapshot.sizeBytes());
            }
            long pinned = backend.sizeBytes();
            assertThat(backend.defragment()).isTrue();
            assertThat(backend.sizeBytes()).isLessThan(pinned / 2);
        }
    }

    @Test
    void defragmentationReportsThatTheBackendWasClosed() {
        TestMember member = new TestMember(file());
        put(member, "k");
        member.close();
        assertThat(member.backend().defragment()).isFalse();
    }

    @Test
    void sizesMatchThePages() {
        try (TestMember member = new TestMember(file())) {
            long empty = member.backend().sizeBytes();
            assertThat(empty).isBetween(12L << 10, 64L << 10);
            member.put(bytes("large"), new byte[1 << 20], 0);
            member.backend().flush();
            assertThat(member.backend().sizeBytes()).isGreaterThan(1 << 20);
            assertThat(member.backend().sizeInUseBytes())
                    .isLessThanOrEqualTo(member.backend().sizeBytes());
        }
    }

    @Test
    void versionsAreDetectedAndMigratedInBothDirections() throws StorageVersion.MigrationException {
        try (TestMember member = new TestMember(file())) {
            Backend backend = member.backend();
            assertThat(StorageVersion.detect(backend)).isEmpty();
            assertThatThrownBy(() ->
                            StorageVersion.migrate(
                                    backend, StorageVersion.V3_7, StorageVersion.V3_5))
                    .hasMessageContaining("missing term information");
            put(member, "a");
            assertThat(StorageVersion.detect(backend)).contains(StorageVersion.V3_5);
            StorageVersion.migrate(backend, StorageVersion.V3_7, StorageVersion.V3_5);
            assertThat(new String(required(backend), US_ASCII)).isEqualTo("3.7.0");
            assertThat(StorageVersion.detect(backend)).contains(StorageVersion.V3_7);
            assertThatThrownBy(() ->
                            StorageVersion.migrate(
                                    backend, StorageVersion.V3_5, StorageVersion.V3_6))
                    .hasMessage(
                            "cannot downgrade storage, WAL contains newer entries, as the target"
                                    + " version (3.5.0) is lower than the version (3.6.0)"
                                    + " detected from WAL logs");
            assertThatThrownBy(() ->
                            StorageVersion.migrate(
                                    backend, new StorageVersion(3, 8), StorageVersion.V3_5))
                    .hasMessage("version \"3.8.0\" is not supported");
            assertThatThrownBy(() ->
                            StorageVersion.migrate(
                                    backend, new StorageVersion(4, 0), StorageVersion.V3_5))
                    .hasMessage("changing major storage version is not supported");
            StorageVersion.migrate(backend, StorageVersion.V3_5, StorageVersion.V3_5);
            assertThat(backend.get(SchemaBucket.META, MetaKeys.storageVersion())).isNull();
        }
    }

    private static byte[] required(Backend backend) {
        byte[] value = backend.get(SchemaBucket.META, MetaKeys.storageVersion());
        assertThat(value).isNotNull();
        return value == null ? new byte[0] : value;
    }

    @Test
    void errorForAMetaValueOfTheWrongLengthNamesTheKey() {
        Database database =
                Database.open(
                        new LinuxDisk(),
                        file(),
                        Backend.databaseOptions().withInitialMapBytes(1 << 20).withPopulate(false));
        try (database) {
            try (var write = database.beginWrite()) {
                for (SchemaBucket bucket : SchemaBucket.values()) {
                    write.createBucketIfMissing(bucket.nameBytes());
                }
                write.createBucketIfMissing(SchemaBucket.META.nameBytes())
                        .put(MetaKeys.consistentIndex(), new byte[3]);
                write.commit();
            }
            assertThatThrownBy(() -> Backend.open(database, BackendOptions.DEFAULT))
                    .hasMessageContaining("consistent_index")
                    .hasMessageContaining("found 3");
        }
    }
}
