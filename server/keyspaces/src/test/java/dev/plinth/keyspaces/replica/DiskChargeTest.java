package dev.plinth.keyspaces.replica;

import static dev.plinth.keyspaces.replica.SmallDisk.MIB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.memory.FolderSize;
import dev.plinth.keyspaces.replica.TestHost.Watched;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a tenant can take of the disk besides its database. */
@Tag("slow")
class DiskChargeTest extends OnSmallDisks {
    /** It deletes a key if that has a value which it has not, and so only fills the log. */
    private static final TxnRequest IDLE_TXN =
            TxnRequest.newBuilder()
                    .addCompare(
                            Compare.newBuilder()
                                    .setKey(ByteString.copyFromUtf8("k"))
                                    .setTarget(Compare.CompareTarget.VALUE)
                                    .setValue(ByteString.copyFrom(new byte[500_000])))
                    .addSuccess(
                            RequestOp.newBuilder()
                                    .setRequestDeleteRange(
                                            DeleteRangeRequest.newBuilder()
                                                    .setKey(ByteString.copyFromUtf8("k"))))
                    .build();

    /**
     * Writes 60 MB to the log. The filler deletes files in the background, so each write waits for
     * it, but not for as long as the periodic purges would need.
     */
    private void assertFloodStaysBelow(long bytes, Watched store) throws InterruptedException {
        TenantClient client = new TenantClient(store.replica());
        Path log = store.replica().opened().context().dir().wal();
        for (int i = 0; i < 120; i++) {
            succeed(client, KVGrpc.getTxnMethod(), IDLE_TXN);
            long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(20);
            while (FolderSize.of(disk, log) >= bytes) {
                assertThat(end - System.nanoTime()).as("time for the log to shrink").isPositive();
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
            }
        }
    }

    @Test
    void logStaysWithinHalfTheQuota_andARestartFindsAllWrites() throws Exception {
        Watched store = found(1, 32 * MIB);
        store.put("first", "v");
        assertFloodStaysBelow(16 * MIB, store);
        store.put("last", "v");
        store.replica().close();
        assertThat(host.open(TestHost.keyspace("k1", 1, 0, 32 * MIB)).announced().revision())
                .isEqualTo(3);
    }

    @Test
    void logOfALargeQuotaStaysOutOfTheReserve() throws Exception {
        Watched store = found(1, 0);
        leaveFree(store, 140);
        assertFloodStaysBelow(16 * MIB, store);
    }

    @Test
    void logMakesAKeyspaceLarge_whichMayThenOnlyDelete() throws Exception {
        Watched greedy = found(1, 0);
        TenantClient client = new TenantClient(greedy.replica());
        Watched modest = found(2, 0);
        modest.put("k", "v".repeat(1 << 20));
        modest.replica().opened().backend().get().forceCommit();
        for (int i = 0; i < 20; i++) {
            succeed(client, KVGrpc.getTxnMethod(), IDLE_TXN);
        }
        List.of(greedy, modest).forEach(each -> diskQuota(each).measure());
        assertThat(diskQuota(greedy).usedBytes()).isGreaterThan(9 * MIB);
        leaveFree(greedy, 80);
        assertThat(put(new TenantClient(modest.replica()), "k", 1)).matches(Status::isOk);
        assertThat(client.call(KVGrpc.getTxnMethod(), IDLE_TXN))
                .asString()
                .contains("space exceeded");
        succeed(
                client,
                KVGrpc.getDeleteRangeMethod(),
                IDLE_TXN.getSuccess(0).getRequestDeleteRange());
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void replicaStopsBeforePutsOfOthersFillItsDisk_andReturnsWhenThereIsRoom(boolean isAllowed)
            throws Exception {
        Keyspace shop = TestHost.keyspace("k1", 1, 0, 0);
        Watched leader = found(1, 0);
        var _ = join(host(new SmallDisk(folder.resolve("b")), "b"), shop, 2, leader);
        SmallDisk tight = new SmallDisk(folder.resolve("c"));
        TestHost third = host(tight, "c");
        Watched follower = join(third, shop, 3, leader);
        tight.countOnly(folder.resolve("nothing"));
        tight.leaveFree(isAllowed ? 7 : 6);
        lookAtDisk(tight, follower);
        TenantClient client = new TenantClient(leader.replica());
        for (int i = 0; i < 16; i++) {
            assertThat(put(client, "k" + i, MIB)).matches(Status::isOk);
        }
        if (isAllowed) {
            follower.await(replica -> replica.pendingStopReason() != null);
            assertThat(follower.replica().stopReason()).isNull();
            follower.replica().stopIfStillNeeded();
        }
        assertThat(follower.await(replica -> replica.stopReason() != null).replica().stopReason())
                .extracting(Replica.StopReason::reason)
                .isEqualTo(RunningReplica.NO_ROOM);
        follower.replica().close();
        assertThatThrownBy(() -> third.open(shop)).hasMessage(RunningReplica.NO_ROOM);
        assertThat(put(client, "k", 1)).matches(Status::isOk);

        tight.leaveFree(500);
        passTime();
        assertThat(third.open(shop).announced().revision()).isEqualTo(leader.revision());
    }

    private static Watched join(TestHost on, Keyspace keyspace, long id, Watched leader)
            throws Exception {
        on.replicas.createEmptyFiles(keyspace, id);
        Watched joined = on.open(keyspace);
        leader.replica()
                .clusterCalls()
                .addLearner(id, List.of("http://localhost:" + id))
                .toCompletableFuture()
                .join();
        joined.announced().replica().clusterCalls().promoteSelf().toCompletableFuture().join();
        return joined;
    }
}
