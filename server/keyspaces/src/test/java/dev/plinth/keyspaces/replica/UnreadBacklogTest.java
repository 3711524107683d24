package dev.plinth.keyspaces.replica;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.keyspaces.policy.TenantPolicy;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Keyspaces whose clients each leave the longest possible watch message unread. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class UnreadBacklogTest {
    /** As much as the host divides. */
    private static final long BUDGET_BYTES = 64 << 20;

    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    @TempDir Path folder;

    @Test
    void theyShareTheirOvercommitPoolAndOneThatStopsRepaysItsOwn() throws Exception {
        try (TestHost host =
                new TestHost(new LinuxDisk(), folder.resolve("data"), new ConcurrentHashMap<>())) {
            List<Replica> replicas = new ArrayList<>();
            List<OvercommitPool.Account> accounts = new ArrayList<>();
            for (int id = 1; id <= 2; id++) {
                Keyspace keyspace = TestHost.keyspace("k" + id, id, 0, 0);
                host.replicas.createFounderFiles(keyspace, 1, null);
                Replica replica = host.open(keyspace).announced().replica();
                replicas.add(replica);
                accounts.add(((TenantPolicy) replica.services().state().policy()).overcommit());
            }
            Runnable waiter = () -> {};

            assertThat(accounts.getFirst().tryBorrow(BUDGET_BYTES / 6, waiter)).isNotNull();
            assertThat(accounts.getLast().tryBorrow(BUDGET_BYTES / 6, waiter)).isNull();
            replicas.getFirst().close();
            assertThat(accounts.getLast().tryBorrow(BUDGET_BYTES / 6, waiter)).isNotNull();
        }
    }

    @Test
    void togetherTheyStayWithinTheBudgetAndServeSmallCalls() throws Exception {
        try (TestHost host =
                new TestHost(
                        new LinuxDisk(),
                        folder.resolve("data"),
                        new ConcurrentHashMap<>(),
                        "--memory-budget-bytes=" + BUDGET_BYTES)) {
            List<Replica> replicas = new ArrayList<>();
            for (int id = 1; id <= 3; id++) {
                Keyspace keyspace = TestHost.keyspace("k" + id, id, 0, 0);
                host.replicas.createFounderFiles(keyspace, 1, null);
                replicas.add(host.open(keyspace).announced().replica());
            }

            List<TenantClient> clients = new ArrayList<>();
            for (Replica replica : replicas) {
                clients.add(new TenantClient(replica));
            }

            long sum = 0;
            for (Replica replica : replicas) {
                MemoryBudget memory = replica.services().memory();
                long bytes = memory.quotas().of(Kind.REQUESTS).limitBytes();
                assertThat(memory.backlog().hasReserve(() -> {})).isTrue();
                memory.backlog().charge(Use.WATCHES, bytes);
                sum += bytes;
            }

            assertThat(sum).isLessThan(BUDGET_BYTES);
            PutRequest put = PutRequest.newBuilder().setKey(KEY).build();
            RangeRequest range = RangeRequest.newBuilder().setKey(KEY).build();
            for (TenantClient client : clients) {
                assertThat(client.call(KVGrpc.getPutMethod(), put).isOk()).isTrue();
                assertThat(client.call(KVGrpc.getRangeMethod(), range).isOk()).isTrue();
            }
        }
    }
}
