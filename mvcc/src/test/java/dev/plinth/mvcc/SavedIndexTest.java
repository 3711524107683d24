package dev.plinth.mvcc;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.index.IndexReader;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A start from the saved index gives the same store as one that reads all revisions. */
class SavedIndexTest {
    private static final Path DIRECTORY = Path.of("/data");
    private static final Path FILE = DIRECTORY.resolve("db");
    private static final Path INDEX = DIRECTORY.resolve("db.index.0");
    private static final int UNIT_BYTES = 64 << 10;
    private static final int LEASES = 3;
    private static final Options OPTIONS =
            Backend.databaseOptions().withInitialMapBytes(1 << 20).withPopulate(false);

    private SimulatedDisk disk = new SimulatedDisk();
    private long nowNanos;

    private TestMember open() {
        disk.makeDurableDirectory(DIRECTORY);
        return member(Database.openWithChecksums(disk, FILE, OPTIONS));
    }

    private TestMember openLikeEtcd() {
        return member(Database.open(disk, FILE, OPTIONS));
    }

    private static TestMember member(Database database) {
        return new TestMember(
                Backend.open(database, TestMember.checkpointsAfter(UNIT_BYTES)),
                StoreOptions.DEFAULT,
                LessorOptions.DEFAULT);
    }

    private static long replayed(TestMember member) {
        return member.backend().indexSupport().replayCost();
    }

    /** What the index knows at several revisions, and the keys of each lease. */
    private static List<String> content(TestMember member) {
        List<String> lines = new ArrayList<>();
        PublishedState now = member.store().published();
        IndexReader reader = now.index().newReader();
        long first = Math.max(1, member.store().compactRevision());
        for (int i = 0; i <= 4; i++) {
            long at = first + (now.revision() - first) * i / 4;
            reader.scan(
                    now.root(),
                    new byte[0],
                    new byte[0],
                    at,
                    (found, state) ->
                            lines.add(
                                    Arrays.hashCode(found.currentKey())
                                            + " "
                                            + List.of(
                                                    at,
                                                    state.modRevision,
                                                    state.subRevision,
                                                    state.createRevision,
                                                    state.version)));
        }
        lines.add("count " + reader.countNewest(now.root(), key(500), key(1500)));
        lines.add(member.store().hashKv(0).toString());
        for (long lease = 1; lease <= LEASES; lease++) {
            lines.add(
                    member.lessor().keysOf(lease).stream()
                            .map(Arrays::hashCode)
                            .toList()
                            .toString());
        }
        return lines;
    }

    private static byte[] key(int number) {
        return ("/keys/" + (10_000 + number)).getBytes(UTF_8);
    }

    private static void change(TestMember member, Random random, int region, boolean hasLongKeys) {
        int _ =
                member.apply(store -> {
                    try (WriteView txn = store.write()) {
                        for (int i = random.nextInt(5); i >= 0; i--) {
                            // One key gets a history of several blocks.
                            int number = random.nextInt(3) == 0 ? 77 : region + random.nextInt(400);
                            byte[] key =
                                    hasLongKeys && number % 40 == 0
                                            ? Arrays.copyOf(key(region), 600 + number)
                                            : key(number);
                            switch (random.nextInt(300)) {
                                case 0 -> txn.deleteRange(key(number), key(number + 300));
                                case 1, 2, 3, 4, 5, 6 -> txn.deleteRange(key, null);
                                default -> txn.put(key, new byte[1], random.nextInt(LEASES + 1));
                            }
                        }
                        txn.end();
                    }
                    return 0;
                });
    }

    @ParameterizedTest
    @MethodSource("dev.plinth.walio.peers.Sizes#seeds")
    void savesBesideWritesAndCompactionsSurvivePowerCuts(long seed) {
        Random random = new Random(seed);
        TestMember member = open();
        for (long lease = 1; lease <= LEASES; lease++) {
            member.lessor().grant(lease, 100, 0);
        }
        int quickStarts = 0;
        for (int life = 0; life < 15; life++) {
            int region = random.nextInt(2000);
            for (int step = 100 + random.nextInt(400); step > 0; step--) {
                change(member, random, region, seed % 2 == 0);
                work(member, random);
            }
            disk = disk.crash(random.nextLong());
            List<String> expected;
            long everything;
            try (TestMember plain = openLikeEtcd()) {
                expected = content(plain);
                everything = replayed(plain);
            }
            member = open();
            assertThat(content(member)).as("life %d", life).isEqualTo(expected);
            quickStarts += replayed(member) < everything ? 1 : 0;
        }
        member.close();
        assertThat(quickStarts).isGreaterThan(12);
    }

    private void work(TestMember member, Random random) {
        KeyValueStore store = member.store();
        long revision = store.currentRevision() - random.nextInt(20);
        if (random.nextInt(400) == 0 && revision > Math.max(0, store.compactRevision())) {
            var _ = member.apply(_ -> store.compact(revision));
        }
        if (random.nextInt(20) == 0) {
            member.backend().forceCommit();
        }
        nowNanos += StoreOptions.DEFAULT.compactionPauseNanos();
        store.compactor().doWork(nowNanos);
    }

    private static void putAndSave(TestMember member, int keys) {
        for (int i = 0; i < keys; i++) {
            member.put(key(i), new byte[100], 0);
        }
        member.backend().flush();
        member.store().compactor().saveIndexForStart();
    }

    @Test
    void saveWritesOnlyWhatHasChangedAndAStartReadsNoRevision() throws IOException {
        try (TestMember member = open()) {
            putAndSave(member, 5000);
        }
        int whole = disk.content(INDEX).length;
        try (TestMember member = open()) {
            assertThat(replayed(member)).isZero();
            putAndSave(member, 100);
        }
        assertThat(disk.content(INDEX).length).isBetween(whole + 1, whole + whole / 8);
    }

    @Test
    void damagedIndexIsRebuilt() throws IOException {
        List<String> expected;
        try (TestMember member = open()) {
            putAndSave(member, 300);
            expected = content(member);
        }
        byte[] intact = disk.content(INDEX);
        for (int position = 0; position < intact.length; position += 101) {
            byte[] damaged = intact.clone();
            damaged[position] ^= 4;
            disk.unlink(INDEX);
            disk.putDurableFile(INDEX, damaged);
            try (TestMember member = open()) {
                assertThat(replayed(member)).isPositive();
                assertThat(content(member)).isEqualTo(expected);
            }
        }
    }

    @Test
    void anotherProgramsCompactionDropsTheIndex() {
        try (TestMember member = open()) {
            putAndSave(member, 300);
        }
        List<String> expected;
        try (TestMember other = openLikeEtcd()) {
            other.store().deleteAll(List.of(key(5)));
            other.compact(other.put(key(6), new byte[1], 0));
            expected = content(other);
        }
        try (TestMember member = open()) {
            assertThat(content(member)).isEqualTo(expected);
        }
        assertThat(disk.exists(INDEX)).isFalse();
    }

    @Test
    void compactionFinishesWithoutRoomForTheIndex() {
        List<String> expected;
        try (TestMember member = open()) {
            putAndSave(member, 300);
            member.store().deleteAll(List.of(key(5)));
            disk.faults().fail(CallKind.WRITE, INDEX::equals, 1, Errno.ENOSPC);
            member.compact(member.put(key(6), new byte[1], 0));
            expected = content(member);
        }
        assertThat(disk.exists(INDEX)).isFalse();
        try (TestMember member = open()) {
            assertThat(content(member)).isEqualTo(expected);
        }
    }
}
