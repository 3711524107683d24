package dev.plinth.tools.load;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.tools.client.CallFailure;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.SystemClock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.junit.jupiter.api.Test;

class LoadRunTest {
    private final Clock clock = new SystemClock();

    @Test
    void blockingClientsMakeEachCallOnceAndCountFailuresApart() throws InterruptedException {
        Set<Long> numbers = ConcurrentHashMap.newKeySet();
        LoadRun.BlockingCall call =
                (_, number) -> {
                    if (!numbers.add(number) || number % 10 == 0) {
                        throw CallFailure.local("no");
                    }
                };
        Latencies calls =
                new LoadRun(clock, LoadPace.UNLIMITED, 7, 100)
                        .startBlocking(call)
                        .await()
                        .latencies();
        assertThat(numbers).hasSize(100);
        assertThat(calls.count()).isEqualTo(90);
        assertThat(calls.errors()).isEqualTo(Map.of("no", 10));
    }

    @Test
    void stoppedRunStartsNoMoreCalls() throws InterruptedException {
        LoadRun run = new LoadRun(clock, LoadPace.UNLIMITED, 1, LoadRun.ENDLESS);
        run.startBlocking((_, number) -> {
            if (number == 4) {
                run.stop();
            }
        });
        assertThat(run.await().latencies().count()).isEqualTo(5);
    }

    @Test
    void openLoopStartsCallsOnScheduleThoughNoneEnds() throws InterruptedException {
        List<Long> due = new ArrayList<>();
        try (ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor()) {
            LoadRun.startOpenLoop(clock, thread, 10_000, 3, (_, nanos) -> due.add(nanos)).await();
        }
        long first = due.getFirst();
        assertThat(due).containsExactly(first, first + 100_000, first + 200_000);
    }
}
