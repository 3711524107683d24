package dev.plinth.lab.torture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.lab.torture.faults.Fault;
import dev.plinth.lab.torture.traffic.TrafficKind;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class RoundPlanTest {
    private static final RoundPlan.Choices ALL =
            new RoundPlan.Choices(
                    List.of(3, 1, 5),
                    0,
                    Arrays.asList(TrafficKind.values()),
                    EnumSet.allOf(Fault.Kind.class),
                    false);

    private static RoundPlan draw(long seed, int number, int seconds) {
        return RoundPlan.draw(seed, number, ALL, Duration.ofSeconds(seconds), true);
    }

    @Test
    void sameSeedGivesTheSamePlan() {
        assertThat(draw(7, 3, 60)).isEqualTo(draw(7, 3, 60));
        assertThat(draw(7, 3, 60)).isNotEqualTo(draw(8, 3, 60));
        assertThat(draw(7, 3, 60).faults()).isNotEqualTo(draw(7, 18, 60).faults());
    }

    @Test
    void aShorterRoundHasTheFirstFaultsOfALongerOne() {
        for (int number = 1; number <= 50; number++) {
            List<Fault> few = draw(7, number, 20).faults();
            List<Fault> many = draw(7, number, 60).faults();
            assertThat(many.subList(0, few.size())).isEqualTo(few);
        }
    }

    @Test
    void combinesEveryTrafficWithEverySizeAndUsesEveryFault() {
        Set<String> pairs = new HashSet<>();
        Set<Fault.Kind> kinds = EnumSet.noneOf(Fault.Kind.class);
        for (int number = 1; number <= 21; number++) {
            RoundPlan plan = draw(7, number, 60);
            pairs.add(plan.trafficKind() + " " + plan.members());
            plan.faults().forEach(fault -> kinds.add(fault.kind()));
        }
        assertThat(pairs).hasSize(21);
        assertThat(kinds).isEqualTo(EnumSet.allOf(Fault.Kind.class));
    }

    @Test
    void faultsFitTheClusterAndForeignersAreAMinority() {
        for (int number = 1; number <= 100; number++) {
            RoundPlan plan = draw(11, number, 60);
            assertThat(plan.faults())
                    .allMatch(fault -> fault.kind().membersMin() <= plan.members())
                    .allMatch(fault -> fault.victim() < plan.members())
                    .allMatch(fault -> fault.length().compareTo(Duration.ofSeconds(30)) <= 0);
            assertThat(plan.foreignMembers().size()).isLessThanOrEqualTo((plan.members() - 1) / 2);
        }
    }
}
