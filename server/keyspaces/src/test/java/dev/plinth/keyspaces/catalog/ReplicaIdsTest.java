package dev.plinth.keyspaces.catalog;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ReplicaIdsTest {
    @ParameterizedTest
    @ValueSource(longs = {1, 0x7fff_0000_0000_0001L, 0xffff_1234_5678_9abcL})
    void successorsStayOnTheirMember(long member) {
        long replica = member;
        for (int generation = 0; generation < 3; generation++) {
            assertEquals(generation, ReplicaIds.generation(replica, member));
            assertTrue(ReplicaIds.isOnMember(replica, member));
            assertFalse(ReplicaIds.isOnMember(replica, member + 1));
            replica = ReplicaIds.next(replica);
        }
    }
}
