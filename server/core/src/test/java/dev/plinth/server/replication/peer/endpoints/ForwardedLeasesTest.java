package dev.plinth.server.replication.peer.endpoints;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerListener;
import dev.plinth.server.replication.peer.http.PeerRequests;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.ManualIoEventLoop;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.MockTicker;
import io.netty.util.concurrent.Ticker;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Many lease calls at a follower. Its clock stands still, unless a test moves it. */
@Timeout(60)
final class ForwardedLeasesTest {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(7);
    private static final int CALLS = 400;

    private final MockTicker clock = Ticker.newMockTicker();
    private final ManualIoEventLoop loop =
            new ManualIoEventLoop(null, Thread.currentThread(), NioIoHandler.newFactory(), clock);
    private final EventLoopGroup leaderLoops =
            new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final FakeMember member = new FakeMember();
    private final Set<Channel> connections = ConcurrentHashMap.newKeySet();
    private final AtomicInteger answered = new AtomicInteger();
    private final LeaseForwarder leases =
            new LeaseForwarder(
                    member,
                    new NoLeases(),
                    new PeerDialer(loop, NioSocketChannel.class, 60_000, null),
                    Runnable::run,
                    TIMEOUT_NANOS,
                    TestClock.ofNanos(clock::nanoTime));

    @AfterEach
    void stop() {
        leaderLoops.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
        var _ = loop.shutdownGracefully(0, 0, TimeUnit.MILLISECONDS);
        while (!loop.isTerminated()) {
            clock.advanceMillis(1000);
            loop.runNow();
        }
    }

    /** Starts a new leader that knows no lease, and is silent on the other paths. */
    private void elect(Predicate<String> answers) throws IOException {
        int port = LoopbackPorts.free();
        var _ =
                PeerListener.start(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
                        leaderLoops,
                        NioServerSocketChannel.class,
                        Map.of(),
                        TimeUnit.MINUTES.toNanos(1),
                        null,
                        new PeerRequests() {
                            @Override
                            public RequestBody route(PeerExchange exchange) {
                                return RequestBody.discardThen(() -> {
                                    if (answers.test(exchange.path())) {
                                        connections.add(exchange.channel());
                                        answered.incrementAndGet();
                                        exchange.refuse(404, "lease not found");
                                    }
                                });
                            }

                            @Override
                            public Log log() {
                                return QuietLog.create();
                            }
                        });
        long id = member.leader + 1;
        member.leader = id;
        List<String> urls = List.of("http://127.0.0.1:" + port);
        member.members = List.of(new ClusterMember(id, "leader", urls, List.of(), false));
    }

    private static List<CompletableFuture<?>> many(Supplier<CompletionStage<?>> call) {
        List<CompletableFuture<?>> calls = new ArrayList<>();
        for (int i = 0; i < CALLS; i++) {
            calls.add(call.get().toCompletableFuture());
        }
        return calls;
    }

    private void await(CompletionStage<?> stage, EtcdError error) {
        CompletableFuture<?> call = stage.toCompletableFuture();
        while (!call.isDone() && !Thread.currentThread().isInterrupted()) {
            loop.run(TimeUnit.MILLISECONDS.toNanos(10));
        }
        assertThat(RefusedException.of(call.exceptionNow()).error()).isEqualTo(error);
    }

    @Test
    void renewalsShareALimitedNumberOfConnections() throws IOException {
        elect(_ -> true);
        many(() -> leases.renew(7)).forEach(call -> await(call, EtcdError.LEASE_NOT_FOUND));
        assertThat(connections.size()).isLessThanOrEqualTo(256);
    }

    @Test
    void renewalsThatTheLeaderKeepsWaitingMakeWayForOthers() throws IOException {
        AtomicInteger arrived = new AtomicInteger();
        elect(_ -> arrived.incrementAndGet() > 256);
        List<CompletableFuture<?>> calls = many(() -> leases.renew(7));
        while (arrived.get() < 256 && !Thread.currentThread().isInterrupted()) {
            loop.run(TimeUnit.MILLISECONDS.toNanos(10));
        }
        clock.advanceMillis(250);
        await(calls.getLast(), EtcdError.LEASE_NOT_FOUND);
    }

    @Test
    void cancelledCallsLeaveTheQueue() throws IOException {
        elect(_ -> true);
        many(() -> leases.timeToLive(7, true)).forEach(call -> call.cancel(false));
        await(leases.timeToLive(7, true), EtcdError.LEASE_NOT_FOUND);
        assertThat(answered.get()).isLessThanOrEqualTo(5);
    }

    @Test
    void questionsDoNotHoldUpRenewals() throws IOException {
        elect("/leases"::equals);
        var _ = many(() -> leases.timeToLive(7, false));
        var _ = many(() -> leases.timeToLive(7, true));
        await(leases.renew(7), EtcdError.LEASE_NOT_FOUND);
    }

    @Test
    void silentLeaderDoesNotHoldUpCallsToTheNextOne() throws IOException {
        elect(_ -> false);
        List<CompletableFuture<?>> earlier = many(() -> leases.timeToLive(7, true));
        elect(_ -> true);
        await(leases.timeToLive(7, true), EtcdError.LEASE_NOT_FOUND);
        clock.advanceMillis(2000);
        await(earlier.getLast(), EtcdError.LEASE_NOT_FOUND);
    }

    @Test
    void waitingCallEndsAtItsDeadline() throws IOException {
        elect(_ -> false);
        List<CompletableFuture<?>> calls = many(() -> leases.timeToLive(7, true));
        clock.advance(TIMEOUT_NANOS, TimeUnit.NANOSECONDS);
        calls.forEach(call -> await(call, EtcdError.TIMEOUT));
    }
}
