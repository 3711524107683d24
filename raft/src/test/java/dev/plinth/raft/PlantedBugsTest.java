package dev.plinth.raft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.sim.SimulationCampaign;
import java.lang.reflect.Method;
import java.util.EnumSet;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks the simulator itself: it must detect every planted bug within a fixed number of seeds, and
 * find nothing in an unmodified copy.
 */
@Tag("slow")
class PlantedBugsTest {
    private static final int SEEDS = 2_000;

    /** Only about one seed in 10,000 shows that a follower counts with a stale configuration. */
    private static final int SEEDS_FOR_RARE_BUG = 50_000;

    private static final int EVENTS = 2_500;

    /** A few that the first seeds find, or all with {@code -Dplinth.full=true}. */
    static Set<PlantedBugs.Bug> bugs() {
        return Boolean.getBoolean("plinth.full")
                ? EnumSet.allOf(PlantedBugs.Bug.class)
                : EnumSet.of(
                        PlantedBugs.Bug.ELECTED_BY_MINORITY,
                        PlantedBugs.Bug.LOG_CHECK_IGNORED_IN_VOTE,
                        PlantedBugs.Bug.ACKNOWLEDGED_BEFORE_SYNC,
                        PlantedBugs.Bug.READ_WITHOUT_HEARTBEAT_ROUND);
    }

    @ParameterizedTest
    @MethodSource("bugs")
    @SuppressWarnings("SystemOut")
    void isCaught(PlantedBugs.Bug bug) throws ReflectiveOperationException {
        boolean isRare = bug == PlantedBugs.Bug.FOLLOWER_COUNTS_WITH_STALE_CONFIGURATION;
        int seeds = isRare ? SEEDS_FOR_RARE_BUG : SEEDS;
        String violation = firstViolation(new MutantLoader(bug), seeds);
        System.out.println(bug + ": " + violation);
        assertThat(violation).startsWith("seed ");
    }

    @Test
    void copyWithoutBugIsClean() throws ReflectiveOperationException {
        assertThat(firstViolation(new MutantLoader(null), 20)).isEmpty();
    }

    private static String firstViolation(ClassLoader loader, int seeds)
            throws ReflectiveOperationException {
        Class<?> campaign = loader.loadClass(SimulationCampaign.class.getName());
        assertThat(campaign.getClassLoader()).isSameAs(loader);
        Method search = campaign.getMethod("firstViolation", long.class, int.class, int.class);
        return (String) search.invoke(null, 1L, seeds, EVENTS);
    }
}
