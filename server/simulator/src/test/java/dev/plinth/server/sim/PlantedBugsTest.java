package dev.plinth.server.sim;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.sim.availability.DiskTwinSimulation;
import dev.plinth.server.sim.availability.TwinSimulation;
import java.lang.reflect.Method;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that the simulator finds each planted bug within a few hundred seeds. Each bug runs in its
 * own copy of all classes, which is slow to warm up, so the search needs {@code
 * -Dplinth.server.sim.bugs}, with a bug's name or {@code all}.
 */
class PlantedBugsTest {
    private static final int SEEDS = Integer.getInteger("plinth.server.sim.bug.seeds", 400);

    @BeforeAll
    static void quiet() {
        ServerSimulationCampaign.quietLog();
    }

    @AfterAll
    static void loud() {
        ServerSimulationCampaign.usualLog();
    }

    @ParameterizedTest
    @EnumSource(PlantedBug.class)
    void bugChangesItsTargetMethods(PlantedBug bug) throws ClassNotFoundException {
        MutantLoader loader = new MutantLoader(bug);
        assertThat(bug.changes()).isNotEmpty();
        for (PlantedBug.Change change : bug.changes()) {
            assertThat(loader.takesEffect(change))
                    .as("%s.%s", change.className(), change.method())
                    .isTrue();
        }
    }

    static List<PlantedBug> chosen() {
        String name = System.getProperty("plinth.server.sim.bugs");
        return Stream.of(PlantedBug.values()).anyMatch(bug -> bug.name().equals(name))
                ? List.of(PlantedBug.valueOf(name))
                : List.of(PlantedBug.values());
    }

    @ParameterizedTest
    @MethodSource("chosen")
    @EnabledIfSystemProperty(named = "plinth.server.sim.bugs", matches = ".*")
    void isCaught(PlantedBug bug) throws ReflectiveOperationException {
        String violation =
                firstViolation(new MutantLoader(bug), bug.simulator(), bug.firstSeed(), SEEDS);
        System.out.println(bug + ": " + violation);
        assertThat(violation).startsWith("seed ");
    }

    @Test
    @EnabledIfSystemProperty(named = "plinth.server.sim.bugs", matches = ".*")
    void copyWithoutBugIsClean() throws ReflectiveOperationException {
        MutantLoader loader = new MutantLoader(List.of());
        assertThat(firstViolation(loader, ServerSimulationCampaign.class, 1, 1)).isEmpty();
        assertThat(firstViolation(loader, TwinSimulation.class, 1, 1)).isEmpty();
        assertThat(firstViolation(loader, DiskTwinSimulation.class, 1, 1)).isEmpty();
    }

    private static String firstViolation(
            ClassLoader loader, Class<?> simulator, long first, int seeds)
            throws ReflectiveOperationException {
        Class<?> campaign = loader.loadClass(simulator.getName());
        assertThat(campaign.getClassLoader()).isSameAs(loader);
        Method search = campaign.getMethod("firstViolation", long.class, int.class);
        return (String) search.invoke(null, first, seeds);
    }
}
