package dev.plinth.server.threads;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class CompilerIdleDetectorTest {
    private long operations;
    private boolean isBusy;
    private int lowered;
    private final CompilerIdleDetector compiler =
            new CompilerIdleDetector(() -> operations, 100, () -> isBusy, () -> lowered++);

    @Test
    void idleMemberKeepsThePriorityForItsFirstLoad() {
        operations = 99;
        staysFor(20);
    }

    @Test
    void compilerIsLoweredOnceItHasNothingLeftToDo() {
        operations = 100;
        staysFor(CompilerIdleDetector.IDLE_LOOKS - 1);
        isBusy = true;
        staysFor(20);
        isBusy = false;
        staysFor(CompilerIdleDetector.IDLE_LOOKS - 1);
        assertTrue(compiler.turn());
        assertEquals(1, lowered);
    }

    private void staysFor(int looks) {
        for (int look = 0; look < looks; look++) {
            assertFalse(compiler.turn());
        }
        assertEquals(0, lowered);
    }
}
