package dev.plinth.keyspaces.policy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Keyspaces whose budgets are smaller than one update of Kubernetes' largest object. */
final class WatchOvercommitTest {
    private static final int BUDGET_BYTES = 1 << 20;
    private static final int LIMIT_BYTES = 10 << 20;
    private static final int VALUE_BYTES = 1_500_000;
    private static final int FROZEN = 8;
    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    private final ArrayDeque<Runnable> pool = new ArrayDeque<>();
    private final ArrayDeque<Runnable> timer = new ArrayDeque<>();
    private final OvercommitPool overcommit = new OvercommitPool(LIMIT_BYTES, timer::add);
    private final List<Tenant> tenants = new ArrayList<>();
    @TempDir private Path folder;

    /** Has one watcher, which connects again when it loses its connection. */
    private final class Tenant {
        final MemoryBudget memory = new MemoryBudget(BUDGET_BYTES);
        final ServiceSurroundings around;
        final Call.Handler handler;
        final boolean reads;
        FakeCall call;
        int updates;
        int disconnections;

        Tenant(boolean reads) throws IOException {
            this.reads = reads;
            around =
                    new ServiceSurroundings(
                            Files.createTempDirectory(folder, "k"), memory, pool::add);
            Tenants.limit(around, overcommit.open(this::disconnect));
            handler = around.newWatchHandler();
            update();
            update();
            call = newCall();
        }

        void update() {
            around.put(KEY.toByteArray(), VALUE_BYTES);
        }

        private FakeCall newCall() {
            return new FakeCall(
                    WatchGrpc.getWatchMethod(), Headers.NONE, Client.local(FakeCall.ORIGIN, null));
        }

        void watch() {
            call.receiver =
                    response -> {
                        if (response.size() > 2 * VALUE_BYTES) {
                            updates++;
                            call.isReady = false;
                        }
                    };
            WatchCreateRequest.Builder create =
                    WatchCreateRequest.newBuilder()
                            .setKey(KEY)
                            .setPrevKv(true)
                            .setStartRevision(around.store.currentRevision());
            call.start(
                    handler,
                    WatchRequest.newBuilder().setCreateRequest(create).build().toByteArray());
        }

        void disconnect() {
            disconnections++;
            call.cancel();
            call = newCall();
            watch();
        }

        /** Returns whether anything has happened. */
        boolean work() {
            boolean hasRead = reads && !call.isReady;
            if (hasRead) {
                call.isReady = true;
                call.listener.onReady();
            }
            return around.store.watchHub().doWork(0) > 0 || hasRead;
        }
    }

    private Tenant add(boolean reads) throws IOException {
        Tenant tenant = new Tenant(reads);
        tenants.add(tenant);
        tenant.watch();
        settle();
        return tenant;
    }

    private void settle() {
        for (boolean isBusy = true; isBusy; ) {
            isBusy = !pool.isEmpty();
            while (!pool.isEmpty()) {
                pool.remove().run();
            }
            for (Tenant tenant : tenants) {
                isBusy |= tenant.work();
            }
            assertThat(chargedBytes()).isLessThan(LIMIT_BYTES);
        }
    }

    private long chargedBytes() {
        return tenants.stream().mapToLong(each -> each.memory.chargedBytes(Use.WATCHES)).sum();
    }

    @AfterEach
    void allMemoryComesBack() {
        tenants.forEach(each -> each.call.cancel());
        tenants.forEach(each -> each.around.serveWatches(pool));
        tenants.forEach(each -> each.around.close());
        assertThat(chargedBytes()).isZero();
        assertThat(overcommit.open(() -> {}).tryBorrow(2 * LIMIT_BYTES, () -> {})).isNotNull();
    }

    @Test
    void frozenKeyspacesShareALimitAndOnlyDelayOneThatReads() throws IOException {
        for (int i = 0; i < FROZEN; i++) {
            var _ = add(/* reads= */ false);
        }
        Tenant ordinary = add(/* reads= */ true);
        assertThat(ordinary.updates).isZero();

        for (int second = 0; second < 2 * FROZEN && ordinary.updates == 0; second++) {
            timer.remove().run();
            settle();
        }

        assertThat(ordinary.updates).isEqualTo(1);
        assertThat(ordinary.call.sent).as("the creation and the update").isEqualTo(2);
        assertThat(ordinary.disconnections).isZero();
    }

    @Test
    void keyspacesThatReadNeedNoTimerAndLoseNothing() throws IOException {
        for (int i = 0; i < 5; i++) {
            var _ = add(/* reads= */ true);
        }
        for (int round = 0; round < 3; round++) {
            tenants.forEach(Tenant::update);
            settle();
        }
        assertThat(tenants).allMatch(each -> each.updates == 4 && each.call.sent == 5);
    }
}
