package dev.plinth.walio.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

class ThreadPrioritiesTest {
    private static final int NICE_MAX = 19;

    @Test
    void onlyTheNamedThreadIsLowered() throws Exception {
        int before = ownNice();
        FutureTask<Integer> lowered =
                new FutureTask<>(() -> {
                    assertEquals(1, ThreadPriorities.lower("to (be) lower", 2));
                    return ownNice();
                });
        Thread.ofPlatform().name("to (be) lowered").start(lowered);
        assertEquals(Math.min(NICE_MAX, before + 2), lowered.get());
        assertEquals(before, ownNice());
    }

    @Test
    void runningThreadWantsCore() throws Exception {
        FutureTask<Boolean> own = new FutureTask<>(() -> ThreadPriorities.wantsCore("busy (R) "));
        Thread.ofPlatform().name("busy (R) one").start(own);
        assertTrue(own.get());
        assertFalse(ThreadPriorities.wantsCore("no such thread"));
    }

    private static int ownNice() throws IOException {
        return ThreadPriorities.nice(Files.readString(Path.of("/proc/thread-self/stat")));
    }
}
