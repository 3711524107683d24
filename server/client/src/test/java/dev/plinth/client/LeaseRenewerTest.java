package dev.plinth.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.client.engine.LeaseListener;
import dev.plinth.client.engine.LeaseRenewer;
import dev.plinth.client.engine.OutgoingHeaders;
import dev.plinth.client.engine.RetryRules;
import dev.plinth.client.engine.RpcClient;
import dev.plinth.client.engine.RpcClientSettings;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.RouteResolver;
import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests when leases are renewed, and when they count as lost. */
@Timeout(value = 30, unit = TimeUnit.SECONDS)
class LeaseRenewerTest {
    private static final long LEASE = 7;

    private final FakeServer server = new FakeServer();
    private final PlinthClient client = PlinthClient.of(server.endpoint());

    /** The renewer's time limits also run while the client connects, which loads many classes. */
    @BeforeEach
    void connect() {
        client.kv().put(Bytes.of("k"), Bytes.of("v"));
    }

    @AfterEach
    void stop() {
        client.close();
        server.close();
    }

    private static LeaseKeepAliveResponse left(long lease, long seconds) {
        return LeaseKeepAliveResponse.newBuilder().setID(lease).setTTL(seconds).build();
    }

    @Test
    void listenersOfALeaseShareItsRenewalsAndItsLoss() throws InterruptedException {
        KeepAlive first = client.leases().keepAlive(LEASE);
        var stream = server.renewals.take();
        assertThat(stream.asked().take().getID()).isEqualTo(LEASE);
        KeepAlive second = client.leases().keepAlive(LEASE);
        stream.responses().onNext(left(LEASE, 6));
        // The next renewal comes after a third of the time to live, counted from an answered one.
        assertThat(stream.asked().take().getID()).isEqualTo(LEASE);
        first.close();
        assertThat(first.lost().join()).isEqualTo(LossReason.CLOSED);
        assertThat(second.isAlive()).isTrue();
        stream.responses().onNext(left(LEASE, 0));
        assertThat(second.lost().join()).isEqualTo(LossReason.EXPIRED);
    }

    @Test
    void brokenStreamIsReopenedForAllLeases() throws InterruptedException {
        try (KeepAlive one = client.leases().keepAlive(LEASE);
                KeepAlive two = client.leases().keepAlive(LEASE + 1)) {
            var stream = server.renewals.take();
            stream.responses().onError(Status.UNAVAILABLE.asRuntimeException());
            var again = server.renewals.take();
            LeaseKeepAliveRequest first = again.asked().take();
            assertThat(first.getID() + again.asked().take().getID()).isEqualTo(2 * LEASE + 1);
            assertThat(one.isAlive()).isTrue();
            assertThat(two.isAlive()).isTrue();
        }
    }

    @Test
    void unansweredLeaseIsLost() throws InterruptedException {
        try (PlinthClient hasty =
                        PlinthClient.builder(server.endpoint())
                                .defaultDeadline(Duration.ofMillis(300))
                                .build();
                KeepAlive lease = hasty.leases().keepAlive(LEASE)) {
            assertThat(lease.lost().join()).isEqualTo(LossReason.NOT_RENEWED_IN_TIME);
        }
    }

    /** Two programs would hold the same lock if the first one did not notice its loss. */
    @Test
    void leaseIsLostInTimeWhileTheProgramSuppliesNoToken() {
        CountDownLatch answered = new CountDownLatch(1);
        try (PlinthClient slow =
                        PlinthClient.builder(server.endpoint())
                                .token(() -> awaited(answered))
                                .defaultDeadline(Duration.ofMillis(300))
                                .build();
                KeepAlive lease = slow.leases().keepAlive(LEASE)) {
            try {
                assertThat(lease.lost())
                        .succeedsWithin(Duration.ofSeconds(10))
                        .isEqualTo(LossReason.NOT_RENEWED_IN_TIME);
            } finally {
                answered.countDown();
            }
        }
    }

    private static String awaited(CountDownLatch answered) {
        try {
            answered.await();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        return "token";
    }

    @Test
    void rejectionIsReported() throws InterruptedException {
        try (KeepAlive lease = client.leases().keepAlive(LEASE)) {
            server.renewals
                    .take()
                    .responses()
                    .onError(
                            Status.PERMISSION_DENIED
                                    .withDescription("etcdserver: permission denied")
                                    .asRuntimeException());
            assertThat(lease.lost().join()).isEqualTo(LossReason.REFUSED);
        }
    }

    @Test
    void leaseWithoutATokenSurvivesAChangeOfUsers() throws InterruptedException {
        try (KeepAlive lease = client.leases().keepAlive(LEASE)) {
            var stream = server.renewals.take();
            assertThat(stream.asked().take().getID()).isEqualTo(LEASE);
            stream.responses()
                    .onError(
                            Status.INVALID_ARGUMENT
                                    .withDescription(Reason.AUTH_REVISION_OLD.text())
                                    .asRuntimeException());
            assertThat(server.renewals.take().asked().take().getID()).isEqualTo(LEASE);
            assertThat(lease.isAlive()).isTrue();
        }
    }

    @Test
    void rejectedLeaseDoesNotEndTheOthers() throws InterruptedException {
        try (KeepAlive one = client.leases().keepAlive(LEASE)) {
            var stream = server.renewals.take();
            assertThat(stream.asked().take().getID()).isEqualTo(LEASE);
            try (KeepAlive refused = client.leases().keepAlive(LEASE + 1)) {
                long asked = LEASE;
                while (asked == LEASE) {
                    // On a slow machine, the first lease is asked for again.
                    asked = stream.asked().take().getID();
                    if (asked == LEASE) {
                        stream.responses().onNext(left(LEASE, 600));
                    }
                }
                assertThat(asked).isEqualTo(LEASE + 1);
                stream.responses().onNext(left(LEASE, 600));
                stream.responses()
                        .onError(
                                Status.PERMISSION_DENIED
                                        .withDescription("etcdserver: permission denied")
                                        .asRuntimeException());
                assertThat(refused.lost().join()).isEqualTo(LossReason.REFUSED);
                assertThat(server.renewals.take().asked().take().getID()).isEqualTo(LEASE);
                assertThat(one.isAlive()).isTrue();
            }
        }
    }

    @Test
    void closedClientStopsRenewing() {
        KeepAlive before = client.leases().keepAlive(LEASE);
        client.close();
        assertThat(before.lost().join()).isEqualTo(LossReason.CLOSED);
        assertThat(client.leases().keepAlive(LEASE).lost().join()).isEqualTo(LossReason.CLOSED);
    }

    /** The server may have received the first request long before it answered. */
    @Test
    void answerExtendsALeaseFromTheRequestThatItBelongsTo() throws Exception {
        AtomicLong seconds = new AtomicLong();
        Semaphore renewed = new Semaphore(0);
        CompletableFuture<Status> lost = new CompletableFuture<>();
        LeaseListener listener =
                new LeaseListener() {
                    @Override
                    public void renewed(LeaseKeepAliveResponse response) {
                        renewed.release();
                    }

                    @Override
                    public void lost(Status why) {
                        lost.complete(why);
                    }
                };
        try (ExecutorService tasks = Executors.newVirtualThreadPerTaskExecutor();
                RpcClient rpc = connection(tasks)) {
            LeaseRenewer renewer = renewer(rpc, tasks, seconds);
            long patience = TimeUnit.SECONDS.toNanos(100);
            renewer.startRenewing(LEASE, patience, listener);
            var stream = server.renewals.take();
            assertThat(stream.asked().take().getID()).isEqualTo(LEASE);
            seconds.set(2);
            // Another lease wakes the renewer, which then repeats the request without a response.
            renewer.startRenewing(LEASE + 1, patience, _ -> {});
            assertThat(stream.asked().take().getID() + stream.asked().take().getID())
                    .isEqualTo(2 * LEASE + 1);
            stream.responses().onNext(left(LEASE, 10));
            renewed.acquire();
            seconds.set(12);
            renewer.startRenewing(LEASE + 2, patience, _ -> {});
            assertThat(lost.get(10, TimeUnit.SECONDS)).isEqualTo(Status.DEADLINE_EXCEEDED);
            renewer.close();
        }
    }

    /** A server that hangs may keep the connection open for a long time. */
    @Test
    void silentServerIsLeft() throws Exception {
        AtomicLong seconds = new AtomicLong();
        try (ExecutorService tasks = Executors.newVirtualThreadPerTaskExecutor();
                RpcClient rpc = connection(tasks)) {
            LeaseRenewer renewer = renewer(rpc, tasks, seconds);
            renewer.startRenewing(LEASE, TimeUnit.SECONDS.toNanos(10), _ -> {});
            assertThat(server.renewals.take().asked().take().getID()).isEqualTo(LEASE);
            seconds.set(3);
            // Another lease wakes the renewer.
            renewer.startRenewing(LEASE + 1, TimeUnit.SECONDS.toNanos(10), _ -> {});
            var next = server.renewals.take();
            assertThat(next.asked().take().getID() + next.asked().take().getID())
                    .isEqualTo(2 * LEASE + 1);
            renewer.close();
        }
    }

    private static LeaseRenewer renewer(RpcClient rpc, Executor tasks, AtomicLong seconds) {
        return new LeaseRenewer(
                rpc,
                OutgoingHeaders.NONE,
                _ -> false,
                tasks,
                () -> TimeUnit.SECONDS.toNanos(seconds.get()));
    }

    private RpcClient connection(Executor tasks) throws Exception {
        RpcClientSettings settings =
                new RpcClientSettings(
                        List.of(Endpoint.of(server.endpoint())),
                        RouteResolver.DIRECT,
                        null,
                        null,
                        null,
                        Duration.ofSeconds(10),
                        Duration.ZERO,
                        Duration.ZERO,
                        false,
                        new RetryRules(1, 0, 0, false),
                        1 << 20,
                        1 << 20,
                        /* windowBytes= */ 0,
                        true,
                        false,
                        tasks,
                        tasks);
        return RpcClient.open(
                settings, (status, _) -> status.asException(), new SplittableRandom(1), null);
    }
}
