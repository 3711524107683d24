package dev.plinth.walio.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

class TimeSlicesTest {
    @Test
    void onlyTheNamedThreadGetsTheSliceAndKeepsItsPriority() throws Exception {
        long before = TimeSlices.ownSliceNanos();
        assumeTrue(before > 0, "this kernel has no slices");
        FutureTask<Long> sliced =
                new FutureTask<>(() -> {
                    assertEquals(1, ThreadPriorities.lower("to be sliced", 2));
                    int nice = ownNice();
                    assertEquals(1, TimeSlices.set(List.of("nobody", "to be sliced"), 20_000_000));
                    assertEquals(20_000_000, TimeSlices.ownSliceNanos());
                    assertEquals(nice, ownNice());
                    assertTrue(TimeSlices.setOwn(300_000));
                    return TimeSlices.ownSliceNanos();
                });
        Thread.ofPlatform().name("to be sliced").start(sliced);
        assertEquals(300_000, sliced.get());
        assertEquals(before, TimeSlices.ownSliceNanos());
    }

    private static int ownNice() throws IOException {
        return ThreadPriorities.nice(Files.readString(Path.of("/proc/thread-self/stat")));
    }
}
