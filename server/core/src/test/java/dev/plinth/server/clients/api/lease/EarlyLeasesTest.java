package dev.plinth.server.clients.api.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.lease.LeaseTimeToLive;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.testing.TestClock;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Leases at a leader whose followers may have committed more than it has. */
@SuppressWarnings("NullAway.Init") // set before each test
final class EarlyLeasesTest {
    private static final long TERM = 3;
    private static final long LEASE = 7;
    private static final long OTHER_LEASE = 8;

    /** The entries after the leader's commit index. A read barrier applies them. */
    private final Deque<Runnable> uncommitted = new ArrayDeque<>();

    private ServiceSurroundings around;
    private Lessor lessor;
    private LocalLeases leases;

    @BeforeEach
    void start(@TempDir Path folder) {
        around = new ServiceSurroundings(folder, MemoryBudget.unbounded(), Runnable::run);
        lessor = around.store.lessor();
        lessor.promote(TERM, 0, 0);
        lessor.grant(LEASE, 100, 0);
        leases = new LocalLeases(around.member, lessor, 1 << 20, Runnable::run, TestClock.STOPPED);
        around.member.catchUp =
                () -> {
                    while (!uncommitted.isEmpty()) {
                        uncommitted.removeFirst().run();
                    }
                };
    }

    @AfterEach
    void close() {
        around.close();
    }

    private void declare(Runnable entry) {
        uncommitted.add(entry);
        around.member.followersAhead = uncommitted.size();
    }

    private void declareRevocation() {
        declare(() -> lessor.revoke(LEASE, _ -> {}));
        around.member.revocation = around.member.visibleIndex();
    }

    private CompletableFuture<LeaseTimeToLive> timeToLive(long lease, boolean withKeys) {
        return leases.timeToLive(lease, withKeys).toCompletableFuture();
    }

    @Test
    void aLeaseThatWasRevokedAndGrantedAgainIsRenewed() {
        declareRevocation();
        declare(() -> lessor.grant(LEASE, 200, 0));
        assertThat(leases.renew(LEASE)).isCompletedWithValue(200L);
    }

    @Test
    void callsAboutAnUntouchedLeaseWaitForNoDisk() {
        declare(() -> lessor.grant(OTHER_LEASE, 200, 0));
        assertThat(leases.renew(LEASE)).isCompletedWithValue(100L);
        assertThat(timeToLive(LEASE, false)).isCompleted();
        assertThat(uncommitted).hasSize(1);
    }

    @Test
    void timeToLiveSeesAGrant() {
        declare(() -> lessor.grant(OTHER_LEASE, 200, 0));
        assertThat(timeToLive(OTHER_LEASE, false)).isCompleted();
    }

    @Test
    void timeToLiveSeesARevocation() {
        declareRevocation();
        assertThat(timeToLive(LEASE, false)).isCompletedExceptionally();
    }

    @Test
    void timeToLiveSeesTheKeys() {
        declare(() -> lessor.attach(LEASE, new byte[] {'k'}));
        assertThat(timeToLive(LEASE, true).thenApply(found -> found.keys().size()))
                .isCompletedWithValue(1);
    }

    @Test
    void aNewLeaderWaitsForTheRevocationsOfEarlierTerms() {
        lessor.demote(TERM);
        declare(() -> lessor.revoke(LEASE, _ -> {}));
        assertThat(timeToLive(LEASE, false)).isCompletedExceptionally();
        assertThat(uncommitted).isEmpty();
    }
}
