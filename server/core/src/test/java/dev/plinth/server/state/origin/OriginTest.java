package dev.plinth.server.state.origin;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class OriginTest {
    private static final Origin FOUNDED = new Origin(Origin.FOUNDING.base(), -5);
    private static final Origin RESTORED = new Origin(-7, 0);

    @Test
    void unknownPartsConflictWithNothing() {
        assertConflict(Origin.NONE, FOUNDED, false);
        assertConflict(Origin.NONE, Origin.OLDER_PROGRAM, false);
        assertConflict(Origin.FOUNDING, FOUNDED, false);
        assertConflict(RESTORED, new Origin(-7, -9), false);
    }

    @Test
    void knownPartsMustBeEqual() {
        assertConflict(FOUNDED, FOUNDED, false);
        assertConflict(FOUNDED, new Origin(FOUNDED.base(), -6), true);
        assertConflict(RESTORED, Origin.FOUNDING, true);
        assertConflict(RESTORED, new Origin(-8, 0), true);
        assertConflict(RESTORED, Origin.OLDER_PROGRAM, true);
    }

    @Test
    void lateFounderMayJoinAClusterOfAnOlderProgram() {
        assertConflict(Origin.FOUNDING, Origin.OLDER_PROGRAM, false);
        assertConflict(FOUNDED, Origin.OLDER_PROGRAM, true);
    }

    @Test
    void textThatIsNoOriginCountsAsAbsent() {
        assertThat(Origin.parse(FOUNDED.toString())).isEqualTo(FOUNDED);
        assertThat(Origin.parse(null)).isNull();
        assertThat(Origin.parse("")).isNull();
        assertThat(Origin.parse(FOUNDED + "0")).isNull();
    }

    @Test
    void digestNeverChanges() {
        // The first eight bytes of the SHA-256 of "abc".
        assertThat(OriginDigests.ofBytes(new byte[] {'x', 'a', 'b', 'c'}, 1, 3))
                .isEqualTo(0xba7816bf8f01cfeaL);
    }

    private static void assertConflict(Origin one, Origin other, boolean expected) {
        assertThat(one.conflictsWith(other)).as("%s and %s", one, other).isEqualTo(expected);
        assertThat(other.conflictsWith(one)).as("%s and %s", other, one).isEqualTo(expected);
    }
}
