package dev.plinth.server.clients.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.OpenCallMemory;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.MethodDescriptor;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The limits for the main store's open calls. Each call here has a connection of its own. */
final class MainStoreCallsTest {
    private static final MemoryPlan PLAN = new MemoryPlan(88 << 20);
    private static final long ROOM_BYTES = PLAN.sharedBytes() - MemoryPlan.REQUEST_BYTES_MIN;
    private static final MethodDescriptor<?, ?> WATCH = WatchGrpc.getWatchMethod();
    private static final MethodDescriptor<?, ?> PUT = KVGrpc.getPutMethod();
    private static final String NO_MEMORY = "memory budget exceeded";

    private long leaseBytes;
    private final MemoryBudget memory =
            new MemoryBudget(PLAN.budgetBytes(), PLAN, () -> leaseBytes, new StoreQuotas());
    private final List<FakeCall> calls = new ArrayList<>();
    @TempDir private Path folder;
    private ServiceSurroundings around;

    @BeforeEach
    void start() {
        around = new ServiceSurroundings(folder, memory, Runnable::run);
    }

    @AfterEach
    void endAllCalls() {
        calls.forEach(FakeCall::cancel);
        around.close();
        assertThat(charged()).isZero();
    }

    private long charged() {
        return memory.chargedBytes(Use.CALLS);
    }

    /** Starts a call that sends no request. */
    private FakeCall open(MethodDescriptor<?, ?> method, Headers headers) {
        FakeCall call = new FakeCall(method, headers);
        call.listener = around.handler(method).start(call);
        calls.add(call);
        return call;
    }

    /** Opens calls until one is refused, and returns the error. */
    private String flood(MethodDescriptor<?, ?> method, Headers headers) {
        for (int i = 0; i < 10_000; i++) {
            FakeCall call = open(method, headers);
            if (call.hasEnded()) {
                return String.valueOf(call.end().getDescription());
            }
        }
        throw new AssertionError("no call was refused");
    }

    private void assertHealthCheckIsServed() {
        FakeCall check =
                around.call(
                        HealthGrpc.getCheckMethod(),
                        Headers.NONE,
                        HealthCheckRequest.getDefaultInstance());
        assertThat(check.end().isOk()).isTrue();
        calls.add(check);
    }

    @Test
    void streamsLeaveRoomForUnaryCallsAndRenewalsAndThoseForHealthChecks() {
        assertThat(flood(WATCH, Headers.NONE)).contains(NO_MEMORY, "open calls");
        assertThat(charged()).isBetween(ROOM_BYTES * 3 / 4 - (6 << 10), ROOM_BYTES * 3 / 4);
        assertThat(open(LockGrpc.getLockMethod(), Headers.NONE).hasEnded()).isTrue();
        assertThat(open(LeaseGrpc.getLeaseKeepAliveMethod(), Headers.NONE).hasEnded()).isFalse();

        int streams = calls.size();
        assertThat(flood(PUT, Headers.NONE)).contains(NO_MEMORY, "open calls");
        assertThat(calls.size() - streams).isBetween(480, 530);
        assertThat(charged()).isLessThanOrEqualTo(ROOM_BYTES * 7 / 8);
        assertHealthCheckIsServed();
        assertThat(memory.lasting().roomForLeasesAndSettings()).isPositive();
    }

    @Test
    void callsWithoutALoginLeaveRoomForUsersLoginsAndHealthChecks() {
        around.enableAuth();
        Headers root = around.headersOf("root");
        around.member.appliedIndex = around.member.appliedIndex() + 2;

        assertThat(flood(WATCH, Headers.NONE)).contains(NO_MEMORY, "without a login");
        assertThat(flood(PUT, Headers.of(List.of("token", "future.999999"))))
                .contains(NO_MEMORY, "without a login");
        assertThat(flood(WATCH, Headers.of(List.of("token", "expired.0"))))
                .isEqualTo(EtcdError.INVALID_AUTH_TOKEN.text());
        assertThat(charged()).isBetween(ROOM_BYTES / 9, ROOM_BYTES / 8 + (8 << 10));
        // Logins that send no request give way to one that does.
        for (int i = 0; i < 1000; i++) {
            var _ = open(AuthGrpc.getAuthenticateMethod(), Headers.NONE);
        }
        FakeCall login =
                around.call(
                        AuthGrpc.getAuthenticateMethod(),
                        Headers.NONE,
                        AuthenticateRequest.newBuilder().setName("unknown").build());
        calls.add(login);

        assertThat(!login.hasEnded() || !login.end().toString().contains(NO_MEMORY)).isTrue();
        assertHealthCheckIsServed();
        for (int i = 0; i < 2000; i++) {
            assertThat(open(WATCH, root).hasEnded()).isFalse();
        }
    }

    @Test
    void manyCallsOfUsersDoNotRefuseACallWithoutALogin() {
        around.enableAuth();
        Headers root = around.headersOf("root");
        around.member.appliedIndex = around.member.appliedIndex() + 2;
        for (int i = 0; i < 2000; i++) {
            var _ = open(WATCH, root);
        }

        assertThat(open(LeaseGrpc.getLeaseKeepAliveMethod(), Headers.NONE).hasEnded()).isFalse();
    }

    @Test
    void unaryCallsGoOnWhenOthersHaveFilledTheSharedMemory() {
        leaseBytes = ROOM_BYTES;

        assertThat(flood(PUT, Headers.NONE)).contains(NO_MEMORY);
        assertThat(calls).hasSizeGreaterThan(600);
        assertThat(leaseBytes + charged() + memory.callBytesMax())
                .isLessThanOrEqualTo(PLAN.sharedBytes());
    }

    @Test
    void fewUnaryCallsDoNotTouchTheSharedCounters() {
        for (int i = 0; i < 7; i++) {
            var _ = open(PUT, Headers.NONE);
        }
        assertThat(charged()).isZero();

        var _ = open(PUT, Headers.NONE);
        assertThat(charged()).isEqualTo(8 * OpenCallMemory.USUAL_BYTES);
    }

    /** Each has 100 connections, and each of those a watch stream, a watcher and a unary call. */
    @Test
    void memberWith4GiBHasRoomFor100ApiServers() throws RefusedException {
        MemoryPlan plan = new MemoryPlan(1012L << 20);
        MemoryBudget large = new MemoryBudget(plan.budgetBytes(), plan, () -> 0, new StoreQuotas());
        for (int i = 0; i < 100 * 100; i++) {
            large.openCalls().charge(OpenCallMemory.Kind.STREAM, OpenCallMemory.USUAL_BYTES);
            large.lasting().chargeWatcher(1024);
            var _ = large.openCalls().chargeUsual();
        }

        assertThat(large.callBytesMax()).isGreaterThan(400L << 20);
    }
}
