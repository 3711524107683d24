package dev.plinth.server.clients.budget;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class StoreMemoryTest {
    private static final long MEBIBYTE = 1 << 20;
    private static final MemoryPlan PLAN = new MemoryPlan(48 * MEBIBYTE);
    private static final long LEASE = 7;
    private static final PutRequest PLAIN = PutRequest.getDefaultInstance();
    private static final PutRequest LEASED = PutRequest.newBuilder().setLease(LEASE).build();
    private static final TxnRequest DELETE =
            TxnRequest.newBuilder()
                    .addSuccess(
                            RequestOp.newBuilder()
                                    .setRequestDeleteRange(DeleteRangeRequest.getDefaultInstance()))
                    .build();

    private Backend backend;
    private KeyValueStore store;

    @BeforeEach
    void open(@TempDir Path folder) {
        var options = Backend.databaseOptions().withInitialMapBytes(1 << 20).withPopulate(false);
        Database file = Database.openWithChecksums(new LinuxDisk(), folder.resolve("db"), options);
        backend = Backend.open(file, BackendOptions.DEFAULT);
        Lessor lessor = Lessor.recover(backend, LessorOptions.DEFAULT);
        store = KeyValueStore.open(backend, lessor, StoreOptions.DEFAULT);
    }

    @AfterEach
    void close() {
        store.close();
        backend.close();
    }

    private MemoryBudget budgetOf(MemoryPlan plan) {
        return new MemoryBudget(
                plan.budgetBytes(), plan, store.lessor()::heapBytes, new StoreQuotas());
    }

    private StoreMemory memoryOf(MemoryPlan plan) {
        return memoryOf(plan, budgetOf(plan));
    }

    private StoreMemory memoryOf(MemoryPlan plan, MemoryBudget budget) {
        return StoreMemory.of(store, plan, () -> 128 * MEBIBYTE, 0, budget);
    }

    @Test
    void leasesGetWhatWatchersLeaveWhichIsNeverNothing() throws RefusedException {
        MemoryBudget budget = budgetOf(PLAN);
        StoreMemory memory = memoryOf(PLAN, budget);
        assertThatThrownBy(
                        () -> {
                            for (long i = 0; i < PLAN.heapBytes(); i += 512) {
                                budget.lasting().chargeWatcher(512);
                            }
                        })
                .isInstanceOf(RefusedException.class);
        int leases = 0;
        while (!memory.areLeasesFull()) {
            store.lessor().grant(++leases, 100, 0);
        }

        assertThat(leases).isGreaterThan(1000);
        assertThat(budget.lasting().roomForTokens()).isPositive();
        assertThat(
                        store.lessor().heapBytes()
                                + budget.chargedBytes(MemoryBudget.Use.WATCHES)
                                + budget.callBytesMax())
                .isLessThanOrEqualTo(PLAN.sharedBytes());
        budget.lasting().releaseWatcher(MEBIBYTE);
        memory.checkGrant();
    }

    @Test
    void fullIndexRefusesPutsButNotDeletes() throws RefusedException {
        StoreMemory memory = memoryOf(PLAN);
        for (int i = 0; i < 7; i++) {
            put(i, (int) MEBIBYTE, 0);
        }
        memory.check(PLAIN);

        put(7, (int) MEBIBYTE, 0);
        assertThatThrownBy(() -> memory.check(PLAIN)).hasMessageContaining("the key index takes");
        assertThatThrownBy(() -> memory.check(nested(PLAIN)))
                .hasMessageContaining("of 8388608 bytes");
        assertThat(memory.parts()).extracting(StoreMemory.Part::refusals).containsExactly(2L, 0L);
        memory.check(DELETE);
        memory.checkGrant();
        StoreMemory.unbounded(store).check(PLAIN);

        var _ = store.compact(store.currentRevision());
        memory.check(PLAIN);
        put(8, 1, 0);
        assertThatThrownBy(() -> memory.check(PLAIN))
                .as("only one after a compaction")
                .isInstanceOf(RefusedException.class);
    }

    @Test
    void nodesThatOnlyWaitForAReaderDoNotFillTheIndex() throws RefusedException {
        StoreMemory memory = memoryOf(PLAN);
        try (ReadView _ = store.read()) {
            for (int i = 0; store.indexMemoryBytes() < 10 * MEBIBYTE; i++) {
                put(i, 100, 0);
            }
            memory.check(PLAIN);
        }
        memory.check(PLAIN);
    }

    @Test
    void fullLeasesRefuseOnlyWhatAddsToThemUntilOneEnds() throws RefusedException {
        StoreMemory memory = memoryOf(new MemoryPlan(30_000));
        Lessor lessor = store.lessor();
        lessor.grant(LEASE, 100, 0);
        for (int again = 0; again < 3; again++) {
            put(0, 5000, LEASE);
        }
        memory.check(LEASED);

        put(1, 5000, LEASE);
        assertThatThrownBy(memory::checkGrant).hasMessageContaining("leases and their keys take");
        assertThatThrownBy(() -> memory.check(LEASED)).hasMessageContaining("of 10000 bytes");
        assertThatThrownBy(() -> memory.check(nested(LEASED))).isInstanceOf(RefusedException.class);
        memory.check(PLAIN);
        memory.check(nested(PLAIN));

        lessor.revoke(LEASE, keys -> keys.forEach(key -> lessor.detach(LEASE, key)));
        assertThat(lessor.heapBytes()).isZero();
        memory.checkGrant();
    }

    private void put(int number, int keyBytes, long lease) {
        byte[] key = new byte[keyBytes];
        Arrays.fill(key, (byte) number);
        try (WriteView view = store.write()) {
            view.put(key, new byte[0], lease);
            view.end();
        }
    }

    private static TxnRequest nested(PutRequest put) {
        TxnRequest.Builder inner =
                TxnRequest.newBuilder().addFailure(RequestOp.newBuilder().setRequestPut(put));
        return TxnRequest.newBuilder()
                .addSuccess(RequestOp.newBuilder().setRequestTxn(inner))
                .build();
    }
}
