package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.HashResult;
import dev.plinth.server.agent.Timers;
import dev.plinth.server.replication.hashes.CorruptionChecks;
import dev.plinth.server.replication.hashes.PeerHashes;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class CorruptionCheckSchedulerTest {
    private static final long MINUTE = 60_000_000_000L;

    private final List<String> read = new ArrayList<>();
    private final AtomicLong now = new AtomicLong();
    private final List<Runnable> started = new ArrayList<>();

    private CorruptionChecks checks(FakeMember member) {
        return new CorruptionChecks(
                member,
                new CorruptionChecks.LocalHashes() {
                    @Override
                    public HashResult hash(long revision) {
                        read.add("current");
                        return new HashResult(1, 1, 1, 1);
                    }

                    @Override
                    public List<HashResult> compactionHashes() {
                        read.add("compactions");
                        return List.of();
                    }

                    @Override
                    public void markWrong() {
                        throw new AssertionError("no member has answered");
                    }
                },
                new PeerHashes(member, (_, _) -> null),
                MINUTE,
                QuietLog.create());
    }

    /** A check that is still running must not prevent the other one. */
    @Test
    void checksWithEqualIntervalsBothRun() {
        FakeMember member = new FakeMember();
        CorruptionChecks checks = checks(member);
        Timers timers = new Timers(TestClock.ofNanos(now::get));
        new CorruptionCheckScheduler(
                        WholeMember.config(
                                List.of(
                                        "--corrupt-check-time=1m",
                                        "--compact-hash-check-time=1m",
                                        "--feature-gates=CompactHashCheck=true")),
                        member,
                        checks,
                        QuietLog.create())
                .schedulePeriodicChecks(timers, started::add);
        assertThat(timers.doWork()).isEqualTo(2);
        now.addAndGet(MINUTE);
        assertThat(timers.doWork()).isEqualTo(2);
        // Neither has ended, so neither has started again.
        assertThat(started).hasSize(2);
        started.forEach(Runnable::run);
        assertThat(read).contains("current", "compactions");
    }

    @Test
    void idleKeyspaceIsComparedAgainAfterSixHours() {
        FakeMember member = new FakeMember();
        Timers timers = new Timers(TestClock.ofNanos(now::get));
        timers.quiesceWhenIdle(0, () -> {});
        new CorruptionCheckScheduler(
                        WholeMember.config(List.of("--corrupt-check-time=1m")),
                        member,
                        checks(member),
                        QuietLog.create())
                .schedulePeriodicChecks(
                        timers,
                        check -> {
                            started.add(check);
                            check.run();
                        });
        for (int minute = 0; minute < 13 * 60; minute++) {
            var _ = timers.doWork();
            now.addAndGet(MINUTE);
        }
        assertThat(started).hasSize(3);
    }
}
