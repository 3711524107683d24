package dev.plinth.lab.torture.automation;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ActionLogTest {
    private final ActionLog actions = new ActionLog();

    private static String line(int second, String what) {
        return "{\"level\":\"info\",\"ts\":\"2026-01-02T15:04:0%d.000001+0100\",\"caller\":\"x\",\"msg\":\"autopilot %s\",\"action\":\"defragment\"}"
                .formatted(second, what);
    }

    @Test
    void actionsOfTwoMembersAtOnceAreReported() {
        actions.read("m1", Stream.of(line(1, "acts"), line(3, "has acted")));
        actions.read("m2", Stream.of(line(2, "acts"), line(4, "failed to act")));
        assertThat(actions.overlaps()).singleElement().asString().contains("of m1", "of m2");
        assertThat(actions.summary()).isEqualTo("1 defragment");
    }

    @Test
    void actionOfAKilledMemberOverlapsWithNothing() {
        actions.read("m1", Stream.of(line(1, "acts"), line(5, "acts"), line(6, "has acted")));
        actions.read("m2", Stream.of(line(2, "acts"), "other", line(4, "has acted")));
        assertThat(actions.overlaps()).isEmpty();
        assertThat(actions.summary()).isEqualTo("2 defragment");
    }
}
