package dev.plinth.lab.torture.automation;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ActionLogTest {
    private static final List<String> VOTERS = List.of("m1", "m2", "m3");

    private final ActionLog actions = new ActionLog();

    private static String line(int second, String what) {
        return "{\"level\":\"info\",\"ts\":\"2026-01-02T15:04:0%d.000001+0100\",\"caller\":\"x\",\"msg\":\"autopilot %s\",\"action\":\"defragment\"}"
                .formatted(second, what);
    }

    @Test
    void actionsOfTwoMembersAtOnceAreReported() {
        actions.read("m1", Stream.of(line(1, "acts"), line(3, "has acted")));
        actions.read("m2", Stream.of(line(2, "acts"), line(4, "failed to act")));
        assertThat(actions.overlaps(VOTERS)).singleElement().asString().contains("of m1", "of m2");
        assertThat(actions.summary()).isEqualTo("1 defragment");
    }

    private void add(String member, String action, int begin, int end) {
        Stream<String> lines = Stream.of(line(begin, "acts"), line(end, "has acted"));
        actions.read(member, lines.map(line -> line.replace("defragment", action)));
    }

    @Test
    void learnersActionMayOverlapButHidesNoOverlapOfVoters() {
        add("m1", "defragment", 1, 6);
        add("learner", "defragment", 2, 3);
        assertThat(actions.overlaps(VOTERS)).isEmpty();
        add("m2", "list-prefixes", 4, 5);
        assertThat(actions.overlaps(VOTERS)).singleElement().asString().contains("of m1", "of m2");
    }

    @Test
    void changeMayOverlapWithMaintenanceButNotWithAnotherChange() {
        add("m1", "defragment", 1, 6);
        add("m2", "move-leader", 2, 4);
        assertThat(actions.overlaps(VOTERS)).isEmpty();
        add("m3", "promote", 3, 5);
        assertThat(actions.overlaps(VOTERS)).singleElement().asString().contains("of m2", "of m3");
    }

    @Test
    void actionOfAKilledMemberOverlapsWithNothing() {
        actions.read("m1", Stream.of(line(1, "acts"), line(5, "acts"), line(6, "has acted")));
        actions.read("m2", Stream.of(line(2, "acts"), "other", line(4, "has acted")));
        assertThat(actions.overlaps(VOTERS)).isEmpty();
        assertThat(actions.summary()).isEqualTo("2 defragment");
    }
}
