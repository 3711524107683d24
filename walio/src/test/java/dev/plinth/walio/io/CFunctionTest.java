package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.junit.jupiter.api.Test;

class CFunctionTest {
    private static final CFunction MEMSET = CFunction.named("memset");

    @Test
    void allSevenArgumentsArriveAlsoAtAVariadicFunction() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment text = arena.allocate(64);
            long format = arena.allocateFrom("%d %ld %u %d").address();
            long length =
                    CFunction.named("snprintf")
                            .callWithMemory(text, text.address(), 64, format, -1, 1L << 40, 3, -4);
            assertEquals("-1 1099511627776 3 -4", text.getString(0));
            assertEquals(21, (int) length);
        }
    }

    @Test
    void aFailureKeepsItsErrno() {
        assertEquals(-1, (int) CFunction.named("close").call(-1, 0, 0, 0));
        assertEquals(Errno.EBADF.number(), CFunction.errno());
    }

    @Test
    void memoryOfAClosedArenaIsRefused() {
        MemorySegment freed;
        try (Arena arena = Arena.ofShared()) {
            freed = arena.allocate(1);
            long _ = MEMSET.callWithMemory(freed, freed.address(), 7, 1, 0);
            assertEquals(7, freed.get(JAVA_BYTE, 0));
        }
        assertThrows(
                IllegalStateException.class,
                () -> MEMSET.callWithMemory(freed, freed.address(), 7, 0, 0));
    }

    @Test
    void memoryOnTheHeapIsRefused() {
        MemorySegment heap = MemorySegment.ofArray(new byte[1]);
        assertThrows(
                IllegalArgumentException.class,
                () -> MEMSET.callWithMemory(heap, heap.address(), 7, 0, 0));
    }

    @Test
    void aMissingFunctionIsNamed() {
        assertTrue(CFunction.find("no_such_function").isEmpty());
        UnsatisfiedLinkError error =
                assertThrows(UnsatisfiedLinkError.class, () -> CFunction.named("no_such_function"));
        assertEquals("the C library has no function no_such_function", error.getMessage());
    }
}
