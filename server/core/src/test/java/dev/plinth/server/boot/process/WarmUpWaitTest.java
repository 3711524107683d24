package dev.plinth.server.boot.process;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import java.util.ArrayDeque;
import java.util.Queue;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class WarmUpWaitTest {
    private static final long LIMIT_NANOS = 1_000;

    private final FakeMember member = new FakeMember();
    private final Queue<Runnable> paused = new ArrayDeque<>();
    private long now;
    private int served;

    @BeforeEach
    void coldBesideAWarmVoter() {
        member.cold = true;
        member.hasWarmVoter = true;
    }

    private WarmUpWait begin(long limitNanos) {
        WarmUpWait wait =
                new WarmUpWait(
                        member,
                        limitNanos,
                        paused::add,
                        TestClock.ofNanos(() -> now),
                        QuietLog.create());
        wait.runAfterWait(() -> served++);
        return wait;
    }

    private void assertEndsBy(Runnable event) {
        WarmUpWait wait = begin(LIMIT_NANOS);
        now += LIMIT_NANOS - 1;
        paused.remove().run();
        assertThat(served).isZero();
        assertThat(wait.delaysClients()).isTrue();
        event.run();
        paused.remove().run();
        assertThat(served).isOne();
        assertThat(wait.delaysClients()).isFalse();
        assertThat(paused).isEmpty();
    }

    @Test
    void endsWhenTheMemberIsWarm() {
        assertEndsBy(() -> member.cold = false);
    }

    @Test
    void endsWhenTheWarmVoterIsGone() {
        assertEndsBy(() -> member.hasWarmVoter = false);
    }

    @Test
    void endsAtItsLimit() {
        assertEndsBy(() -> now++);
    }

    @Test
    void nobodyWaitsWithoutTheFlag() {
        assertThat(begin(0).delaysClients()).isFalse();
        assertThat(served).isOne();
    }

    @Test
    void nobodyWaitsWithoutAWarmVoterEvenIfOneComesLater() {
        member.hasWarmVoter = false;
        WarmUpWait wait = begin(LIMIT_NANOS);
        assertThat(served).isOne();
        member.hasWarmVoter = true;
        assertThat(wait.delaysClients()).isFalse();
    }
}
