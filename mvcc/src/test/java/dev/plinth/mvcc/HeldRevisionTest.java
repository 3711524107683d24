package dev.plinth.mvcc;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.mvcc.error.MvccException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Responses that are read in several parts while history is compacted. */
class HeldRevisionTest {
    private static final byte[] KEY = bytes("k");
    private static final long OLD = 3;
    private static final long NEW = 5;

    @TempDir private Path directory = Path.of("");
    private @Nullable TestMember opened;

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    /** Revision n contains the value n. */
    @BeforeEach
    void open() {
        TestMember member = new TestMember(directory.resolve("db"));
        opened = member;
        for (long revision = 2; revision <= NEW; revision++) {
            member.put(KEY, bytes("" + revision), 0);
        }
    }

    @AfterEach
    void close() {
        member().close();
    }

    private TestMember member() {
        return Objects.requireNonNull(opened);
    }

    private HeldRevision hold(long revision) {
        return Objects.requireNonNull(member().store().hold(revision));
    }

    private static String read(ReadView view, long revision) {
        return new String(view.range(RangeQuery.of(KEY, null, 0, revision)).value(0), UTF_8);
    }

    private static String read(HeldRevision held) {
        try (ReadView view = held.read()) {
            return read(view, held.revision());
        }
    }

    @Test
    void compactionRejectsNewReadsAndWaitsForRunningOnes() {
        HeldRevision held = hold(OLD);
        HeldRevision newer = hold(NEW);
        CompletionStage<Void> done = member().apply(store -> store.compact(NEW));
        member().finishCompactions();
        assertThat(done.toCompletableFuture()).isNotDone();
        assertThat(member().store().compactor().deletedEntries()).isZero();
        assertThat(read(held)).isEqualTo("3");
        try (ReadView view = member().store().read()) {
            assertThatThrownBy(() -> read(view, OLD))
                    .isSameAs(MvccException.Reason.COMPACTED.exception());
        }

        held.close();
        held.close();
        member().finishCompactions();
        assertThat(done.toCompletableFuture()).isDone();
        assertThat(member().store().compactor().deletedEntries()).isEqualTo(3);
        assertThat(read(newer)).isEqualTo("5");
        assertThat(member().store().hold(OLD)).as("deleted").isNull();
    }

    /** Like etcd: the CRC-32C of just the bucket's name. */
    @Test
    void hashBelowRevisionZeroCoversNoKeys() {
        HashResult hash = member().store().hashKv(-1);
        assertThat(hash.hash()).isEqualTo(1_084_519_789);
        assertThat(hash.revision()).isEqualTo(-1);
        assertThat(hash.currentRevision()).isEqualTo(NEW);
    }

    /** Members compare hashes, and only one of them may be sending a long response. */
    @Test
    void hashesDoNotDependOnCompactionProgress() {
        member().apply(store -> {
            try (WriteView txn = store.write()) {
                long deleted = txn.deleteRange(KEY, null);
                txn.end();
                return deleted;
            }
        });
        HeldRevision held = hold(OLD);
        var _ = member().apply(store -> store.compact(NEW));
        member().finishCompactions();
        long before = member().store().hashKv(0).hash();
        held.close();
        member().finishCompactions();
        assertThat(member().store().compactor().deletedEntries()).isPositive();
        assertThat(member().store().hashKv(0).hash()).isEqualTo(before);
    }

    @Test
    void responsesCannotDelayACompactionForever() {
        HeldRevision held = hold(OLD);
        var _ = member().apply(store -> store.compact(NEW - 1));
        Compactor compactor = member().store().compactor();
        assertThat(compactor.doWork(0)).isZero();
        // By the time the first one is let through, the second one has waited just as long.
        HeldRevision second = hold(NEW - 1);
        var _ = member().apply(store -> store.compact(NEW));
        assertThat(compactor.doWork(1)).isZero();
        assertThat(compactor.doWork(HeldRevisions.WAIT_NANOS_MAX - 1)).isZero();
        assertThat(read(held)).isEqualTo("3");
        assertThat(compactor.doWork(HeldRevisions.WAIT_NANOS_MAX)).isPositive();
        assertThatThrownBy(held::read).isSameAs(MvccException.Reason.COMPACTED.exception());
        assertThat(read(second)).isEqualTo("4");
        for (int i = 1; compactor.doWork(HeldRevisions.WAIT_NANOS_MAX * 2 * i) > 0; i++) {
            // Until there is nothing left to do.
        }
        assertThatThrownBy(second::read).isSameAs(MvccException.Reason.COMPACTED.exception());
        assertThat(compactor.deletedEntries()).isEqualTo(3);
    }

    @Test
    void runningResponseSurvivesReplacementOfTheStateByASnapshot() throws Exception {
        try (TestMember leader = new TestMember(directory.resolve("leader"))) {
            for (long revision = 2; revision <= 9; revision++) {
                leader.put(KEY, bytes("" + revision), 0);
            }
            leader.compact(NEW);
            HeldRevision lost = hold(OLD);
            HeldRevision common = hold(NEW);
            member().lessor().recover(leader.backend());
            member().store().restore(leader.backend());
            assertThat(read(lost)).isEqualTo("3");
            assertThat(read(common)).isEqualTo("5");
            assertThat(member().store().hold(OLD)).isNull();
            assertThat(member().backend().epochs().hasPins()).isTrue();

            lost.close();
            member().store().awaitReplaced();
            assertThat(member().backend().epochs().hasPins()).isFalse();
            assertThat(read(common)).isEqualTo("5");
            common.close();
            member().close();
        }
    }
}
