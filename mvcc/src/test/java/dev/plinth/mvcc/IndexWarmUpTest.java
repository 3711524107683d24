package dev.plinth.mvcc;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

final class IndexWarmUpTest {
    @Test
    void readsBackEveryPut() {
        assertEquals(2 * IndexWarmUp.KEYS, IndexWarmUp.run());
    }
}
