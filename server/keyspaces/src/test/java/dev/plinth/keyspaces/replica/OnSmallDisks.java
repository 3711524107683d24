package dev.plinth.keyspaces.replica;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.DefragmentRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.TestHost.Watched;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.memory.DiskQuota;
import dev.plinth.server.testing.TestClock;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Members whose disks a test can fill, and the calls of a tenant. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
abstract class OnSmallDisks {
    private final Map<List<Long>, MemberCore> network = new ConcurrentHashMap<>();
    private final List<TestHost> hosts = new ArrayList<>();
    private final AtomicLong skippedNanos = new AtomicLong();

    @TempDir Path folder;
    SmallDisk disk;
    TestHost host;

    @BeforeEach
    void startFirst() throws Exception {
        disk = new SmallDisk(folder.resolve("a"));
        host = host(disk, "a");
    }

    @AfterEach
    void stop() {
        hosts.forEach(TestHost::close);
    }

    TestHost host(SmallDisk on, String name) throws Exception {
        hosts.add(
                new TestHost(
                        on,
                        TestClock.ofNanos(() -> System.nanoTime() + skippedNanos.get()),
                        folder.resolve(name),
                        network,
                        "--bcrypt-cost=4",
                        "--election-timeout=1000"));
        return hosts.getLast();
    }

    /** Makes the members look at their disks again. */
    void passTime() {
        skippedNanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(100));
    }

    void leaveFree(Watched store, long mebibytes) {
        disk.leaveFree(mebibytes);
        lookAtDisk(disk, store);
    }

    /**
     * Returns when the store's member knows the present free space. While one of its own threads is
     * looking, everybody else gets the earlier figures.
     */
    void lookAtDisk(SmallDisk on, Watched store) {
        passTime();
        on.repeatUntilAsked(diskQuota(store)::mayGrow);
    }

    static DiskQuota diskQuota(Watched store) {
        return store.replica().services().memory().quotas().disk();
    }

    Watched found(long id, long quotaBytes) throws Exception {
        Keyspace keyspace = TestHost.keyspace("k" + id, id, 0, quotaBytes);
        host.replicas.createFounderFiles(keyspace, 1, null);
        return host.open(keyspace).announced();
    }

    MemberCore core(Watched store) {
        return Objects.requireNonNull(
                network.get(List.of(store.replica().clusterId(), store.replica().id())));
    }

    static Status put(TenantClient client, String key, long bytes) throws InterruptedException {
        return client.call(
                KVGrpc.getPutMethod(),
                PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setValue(ByteString.copyFrom(new byte[(int) bytes]))
                        .build());
    }

    static void succeed(TenantClient client, MethodDescriptor<?, ?> method, MessageLite request)
            throws InterruptedException {
        assertThat(client.call(method, request)).matches(Status::isOk);
    }

    /** Deletes all keys, compacts and defragments. */
    static void makeRoom(TenantClient client, Watched store) throws InterruptedException {
        ByteString all = ByteString.copyFrom(new byte[1]);
        succeed(
                client,
                KVGrpc.getDeleteRangeMethod(),
                DeleteRangeRequest.newBuilder().setKey(all).setRangeEnd(all).build());
        succeed(
                client,
                KVGrpc.getCompactMethod(),
                CompactionRequest.newBuilder()
                        .setRevision(store.revision())
                        .setPhysical(true)
                        .build());
        succeed(
                client,
                MaintenanceGrpc.getDefragmentMethod(),
                DefragmentRequest.getDefaultInstance());
    }
}
