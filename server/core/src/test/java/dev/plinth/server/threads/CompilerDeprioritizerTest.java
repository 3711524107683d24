package dev.plinth.server.threads;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class CompilerDeprioritizerTest {
    private long operations;
    private boolean isBusy;
    private int lowered;
    private final CompilerDeprioritizer compiler =
            new CompilerDeprioritizer(() -> operations, 100, () -> isBusy, () -> lowered++);

    @Test
    void idleMemberKeepsThePriorityForItsFirstLoad() {
        operations = 99;
        staysFor(20);
    }

    @Test
    void compilerIsLoweredOnceItHasNothingLeftToDo() {
        operations = 100;
        staysFor(CompilerDeprioritizer.IDLE_CHECKS_MIN - 1);
        isBusy = true;
        staysFor(20);
        isBusy = false;
        staysFor(CompilerDeprioritizer.IDLE_CHECKS_MIN - 1);
        assertTrue(compiler.lowerIfIdle());
        assertEquals(1, lowered);
    }

    private void staysFor(int looks) {
        for (int look = 0; look < looks; look++) {
            assertFalse(compiler.lowerIfIdle());
        }
        assertEquals(0, lowered);
    }
}
