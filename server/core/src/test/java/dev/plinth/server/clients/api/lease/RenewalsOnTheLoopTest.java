package dev.plinth.server.clients.api.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import com.google.protobuf.ByteString;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.testing.TestClock;
import io.grpc.Status;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An event loop renews a lease only if that is quick. The test's thread stands for the loop. */
final class RenewalsOnTheLoopTest {
    private static final long LEASE = 7;
    private static final long OTHER_LEASE = 8;

    private final ArrayDeque<Runnable> pool = new ArrayDeque<>();
    @TempDir private Path folder;
    private ServiceSurroundings around;
    private Lessor lessor;
    private LocalLeases leases;

    @BeforeEach
    void start() {
        around = new ServiceSurroundings(folder, MemoryBudget.unbounded(), pool::add);
        lessor = around.store.lessor();
        lessor.promote(3, 0, 0);
        lessor.grant(LEASE, 100, 0);
        leases = new LocalLeases(around.member, lessor, 1 << 20, pool::add, TestClock.STOPPED);
    }

    @AfterEach
    void close() {
        around.close();
    }

    /** The lessor compares users with its lock held. */
    private record SlowUser(Runnable meanwhile) {
        @Override
        public boolean equals(@Nullable Object other) {
            meanwhile.run();
            return other instanceof SlowUser;
        }

        @Override
        public int hashCode() {
            return 0;
        }
    }

    private void whileLocked(Runnable loop) {
        lessor.grant(OTHER_LEASE, 100, 0);
        SlowUser earlier = new SlowUser(() -> {});
        lessor.passed(earlier, lessor.keysToCheck(OTHER_LEASE, earlier));
        Runnable elsewhere = () -> assertTimeoutPreemptively(Duration.ofSeconds(10), loop::run);
        var _ = lessor.keysToCheck(OTHER_LEASE, new SlowUser(elsewhere));
    }

    @Test
    void usualRenewalStaysOnTheLoop() {
        assertThat(leases.renew(LEASE)).isCompletedWithValue(100L);
    }

    @Test
    void renewalLeavesTheLoopToWaitForTheLock() {
        List<CompletableFuture<Long>> renewed = new ArrayList<>();
        whileLocked(() -> renewed.add(leases.renew(LEASE).toCompletableFuture()));
        assertThat(renewed.getFirst()).isNotDone();
        pool.remove().run();
        assertThat(renewed.getFirst()).isCompletedWithValue(100L);
        assertThat(leases.renew(LEASE)).as("back on the loop").isCompletedWithValue(100L);
    }

    @Test
    void shortQuestionsNeedNoLock() {
        lessor.attach(LEASE, new byte[] {'k'});
        whileLocked(() -> {
            assertThat(leases.timeToLive(LEASE, false)).isCompleted();
            assertThat(lessor.keysSize(LEASE)).isEqualTo(new Lessor.KeysSize(1, 1));
            assertThat(lessor.leaseCount()).isEqualTo(2);
        });
    }

    @Test
    void keysAreCheckedOnThePoolAndOnlyOnce() {
        around.addUser("alice", "writer");
        around.apply(
                InternalRaftRequest.AUTH_ROLE_GRANT_PERMISSION_FIELD_NUMBER,
                AuthRoleGrantPermissionRequest.newBuilder()
                        .setName("writer")
                        .setPerm(
                                Permission.newBuilder()
                                        .setPermType(Permission.Type.WRITE)
                                        .setKey(ByteString.copyFromUtf8("a")))
                        .build());
        around.enableAuth();
        Headers alice = around.headersOf("alice");
        assertThat(renew(alice).sent).as("without keys").isOne();

        lessor.attach(LEASE, new byte[] {'a'});
        FakeCall first = renew(alice);
        assertThat(first.sent).isZero();
        assertThat(first.requests).as("the next request cannot overtake it").isOne();
        pool.remove().run();
        assertThat(first.sent).isOne();
        assertThat(renew(alice).sent).isOne();

        lessor.attach(LEASE, new byte[] {'b'});
        FakeCall refused = renew(alice);
        pool.remove().run();
        assertThat(refused.sent).isZero();
        assertThat(refused.end().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
    }

    private FakeCall renew(Headers user) {
        FakeCall call =
                around.call(
                        LeaseGrpc.getLeaseKeepAliveMethod(),
                        user,
                        LeaseKeepAliveRequest.newBuilder().setID(LEASE).build());
        // The token is ahead of this member. Its look-up stands for the loop's work.
        pool.remove().run();
        return call;
    }

    @Test
    void callWaitsASecondForEntriesAndTheNextOneGetsTheResponse() {
        around.member.isBehind = true;
        CompletionStage<?> first = leases.timeToLive(LEASE, false);
        assertThat(first).isNotDone();
        assertThat(around.member.applyTimeoutNanos).isEqualTo(Duration.ofSeconds(1).toNanos());
        around.member.late.removeFirst().failed(RefusedException.of(EtcdError.TIMEOUT));
        assertThat(first).isCompletedExceptionally();
        CompletionStage<?> next = leases.timeToLive(LEASE, false);
        around.member.late.removeFirst().passed();
        assertThat(next).isCompleted();
    }
}
