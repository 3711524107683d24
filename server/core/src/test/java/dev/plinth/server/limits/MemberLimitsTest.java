package dev.plinth.server.limits;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.boot.formation.JoinedCluster;
import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.maintenance.LeaseReaper;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.versions.MemberVersionPoller;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.server.threads.ThreadPools;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The limits of a member's start, and of its work in the background. */
@Timeout(60)
final class MemberLimitsTest {
    private final ManualNetwork network = new ManualNetwork();
    private final RemoteCluster remote = new RemoteCluster(new PeerHttp(network.dialer));

    private static ServerConfig config(String state) {
        return WholeMember.config(
                List.of(
                        "--name=new",
                        "--initial-advertise-peer-urls=http://127.0.0.1:1",
                        "--initial-cluster-state=" + state,
                        "--initial-cluster=new=http://127.0.0.1:1,other=http://127.0.0.1:2"));
    }

    /** Starts to plan, and checks when it gives up on the other member, which stays silent. */
    private Future<ClusterPlan> giveUpAfter(Duration time, Callable<ClusterPlan> planning) {
        FutureTask<ClusterPlan> plan = new FutureTask<>(planning);
        Thread.startVirtualThread(plan);
        network.awaitDial();
        network.passAlmost(time);
        assertThat(network.dials.getFirst().outcome().isCancelled()).isFalse();
        network.pass(1);
        assertThat(network.dials.getFirst().outcome().isCancelled()).isTrue();
        return plan;
    }

    @Test
    void joiningMemberWaitsTenSecondsForAnother() {
        JoinedCluster cluster = new JoinedCluster(config("existing"));
        Future<ClusterPlan> plan = giveUpAfter(Duration.ofSeconds(10), () -> cluster.plan(remote));
        assertThatThrownBy(plan::get).hasCauseInstanceOf(StartException.class);
    }

    @Test
    void foundingMemberWaitsASecondForAnother() throws Exception {
        NewCluster cluster = new NewCluster(config("new"));
        Future<ClusterPlan> plan = giveUpAfter(Duration.ofSeconds(1), () -> cluster.plan(remote));
        assertThat(plan.get().identity()).isEqualTo(cluster.planFromFlags().identity());
    }

    @Test
    void leaderAsksForVersionsEveryFourSeconds() {
        FakeMember leader = new FakeMember();
        leader.members = List.of(FakeMember.member(1, false), FakeMember.member(2, false));
        List<ClusterMember> asked = new ArrayList<>();
        MemberVersionPoller poller =
                new MemberVersionPoller(
                        leader,
                        other -> {
                            asked.add(other);
                            return "3.7.1";
                        },
                        Runnable::run,
                        network.clock,
                        QuietLog.create());
        poller.pollIfDue();
        network.passAlmost(Duration.ofSeconds(4));
        poller.pollIfDue();
        assertThat(asked).hasSize(1);
        network.pass(1);
        poller.pollIfDue();
        assertThat(asked).hasSize(2);
    }

    @ParameterizedTest
    @CsvSource({"16, 16", "17, 16"})
    void sixteenLeasesAreRevokedAtOnce(int expired, int proposed, @TempDir Path folder) {
        try (ServiceSurroundings around =
                new ServiceSurroundings(folder, MemoryBudget.unbounded(), Runnable::run)) {
            Lessor lessor = around.store.lessor();
            lessor.promote(around.member.raftTerm(), 0, 0);
            for (long id = 1; id <= expired; id++) {
                lessor.grant(id, 10, 0);
            }
            LeaseReaper reaper =
                    new LeaseReaper(
                            around.member,
                            lessor,
                            () -> Caller.NOBODY,
                            /* isPriority= */ false,
                            TestClock.ofNanos(() -> Duration.ofMinutes(1).toNanos()),
                            QuietLog.create());
            reaper.processDueLeases();
            assertThat(reaper.expiredCount()).isEqualTo(expired);
            assertThat(around.member.proposals).hasSize(proposed);
        }
    }

    @ParameterizedTest
    @CsvSource({"99999999, 100000000", "100000000, 100000000", "100000001, 100000001"})
    void progressIntervalIsAtLeastATenthOfASecond(long givenNanos, long usedNanos) {
        assertThat(new ServiceLimits(1, 1, givenNanos, 1, 1).watchProgressIntervalNanos())
                .isEqualTo(usedNanos);
    }

    @Test
    void passwordsWaitUpToALimit() {
        Semaphore hashed = new Semaphore(0);
        try (RunningParts parts = new RunningParts(QuietLog.create())) {
            ExecutorService pool = new ThreadPools(parts, /* cores= */ 1).newPasswordPool();
            try {
                pool.execute(hashed::acquireUninterruptibly);
                for (int i = 0; i < 1024; i++) {
                    pool.execute(() -> {});
                }
                assertThatThrownBy(() -> pool.execute(() -> {}))
                        .isInstanceOf(RejectedExecutionException.class);
            } finally {
                hashed.release();
            }
        }
    }
}
