package dev.plinth.keyspaces.replica;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3electionpb.LeaderRequest;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.walio.io.LinuxDisk;
import io.grpc.MethodDescriptor;
import java.nio.file.Path;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A tenant's calls count with what they hold for a client that does not read. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class UnreadStreamsTest {
    private static final LeaderRequest ELECTION =
            LeaderRequest.newBuilder().setName(ByteString.copyFromUtf8("e")).build();

    @TempDir Path folder;
    private TestHost host;
    private TestHost.Watched keyspace;
    private TenantClient client;

    @BeforeEach
    void start() throws Exception {
        host = new TestHost(new LinuxDisk(), folder.resolve("data"), new ConcurrentHashMap<>());
        Keyspace entry = TestHost.keyspace("k", 1, 0, 0);
        host.replicas.createFounderFiles(entry, 1, null);
        keyspace = host.open(entry).announced();
        client = new TenantClient(keyspace.replica());
    }

    @AfterEach
    void stop() {
        host.close();
    }

    /** Starts a stream, and waits for its first response or its end. It reads no more. */
    private TenantClient.Open stalled(MethodDescriptor<?, ?> method, MessageLite request) {
        TenantClient.Open stream = client.send(method, request);
        while (stream.end() == null && stream.call.isReady()) {
            Thread.onSpinWait();
        }
        return stream;
    }

    @Test
    void snapshotHoldsMemoryAndWaitsForIt() throws Exception {
        keyspace.put("k", "x".repeat(1 << 20));
        MemoryBudget memory = keyspace.replica().services().memory();
        var method = MaintenanceGrpc.getSnapshotMethod();
        TenantClient.Open first = stalled(method, SnapshotRequest.getDefaultInstance());
        assertThat(memory.chargedBytes(MemoryBudget.Use.READS)).isGreaterThan(1 << 20);
        first.call.cancel();

        try (Reservation all = new Reservation(memory, MemoryBudget.Use.READS)) {
            all.acquire(memory.callBytesMax());
            TenantClient.Open second = client.send(method, SnapshotRequest.getDefaultInstance());
            while (memory.waitingCalls() == 0) {
                Thread.onSpinWait();
            }
            second.call.cancel();
            while (memory.waitingCalls() > 0) {
                Thread.onSpinWait();
            }
        }
    }

    @Test
    void valueOfALeaderCountsForEachObserver() throws Exception {
        keyspace.put("e/1", "x".repeat(100_000));
        TenantClient.Open first = stalled(ElectionGrpc.getObserveMethod(), ELECTION);
        MemoryQuota calls = keyspace.replica().services().memory().quotas().of(Kind.CALLS);
        assertThat(calls.usedBytes()).isGreaterThan(200_000);
        first.call.cancel();
        client.awaitRelease();
    }

    @Test
    void valueOfALeaderNeedsRoom() throws Exception {
        keyspace.put("e/1", "x".repeat(1 << 20));
        assertThat(client.call(ElectionGrpc.getLeaderMethod(), ELECTION).getDescription())
                .contains("memory budget exceeded", "open calls");
    }
}
