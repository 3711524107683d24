package dev.plinth.server.sim.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.sim.MutantLoader;
import dev.plinth.server.sim.ServerSimulationCampaign;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.admission.AdmissionSimulation.Totals;
import java.lang.management.ManagementFactory;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs a few seeds. {@code -Dplinth.admission.sim.seeds} and {@code .first} choose others, {@code
 * .trace=true} prints what happens, and {@code .bugs=true} looks for the planted bugs.
 */
final class AdmissionSimulationTest {
    private static final String PROPERTY = "plinth.admission.sim.";
    private static final long FIRST = Long.getLong(PROPERTY + "first", 1);
    private static final int SEEDS = Integer.getInteger(PROPERTY + "seeds", 6);
    private static final int BUG_SEEDS = 100;

    @BeforeAll
    static void quiet() {
        ServerSimulationCampaign.quietLog();
    }

    @AfterAll
    static void loud() {
        ServerSimulationCampaign.usualLog();
    }

    @Test
    @Tag("slow")
    void politeClientIsServedAndAllAccountsEndAtZero() {
        Consumer<String> trace =
                Boolean.getBoolean(PROPERTY + "trace") ? System.out::println : null;
        List<Totals> runs = new ArrayList<>();
        List<String> failures = new ArrayList<>();
        long cpuNanos = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
        for (long seed = FIRST; seed < FIRST + SEEDS; seed++) {
            try {
                runs.add(new AdmissionSimulation(seed, trace).run());
            } catch (Violation violation) {
                failures.add("seed " + seed + ": " + violation.getMessage());
                if (trace != null) {
                    throw violation;
                }
            }
        }
        cpuNanos = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() - cpuNanos;
        System.out.printf(
                "%d seeds, %.3f CPU s each: %.0f simulated s, %d rude calls, %d evicted, %d checks"
                        + " of paused calls, longest polite call %.1f s%n",
                SEEDS,
                cpuNanos / 1e9 / SEEDS,
                runs.stream().mapToLong(Totals::simulatedNanos).sum() / 1e9,
                runs.stream().mapToInt(Totals::rudeCalls).sum(),
                runs.stream().mapToInt(Totals::evictions).sum(),
                runs.stream().mapToInt(Totals::pauseChecks).sum(),
                runs.stream().mapToLong(Totals::longestCallNanos).max().orElse(0) / 1e9);
        assertThat(failures).isEmpty();
    }

    @Test
    @Tag("slow")
    void seedThatReachesTheLimitsRunsTheSameWayTwice() {
        for (long seed = 1; seed <= BUG_SEEDS; seed++) {
            Totals first = new AdmissionSimulation(seed, null).run();
            if (first.evictions() > 0 && first.pauseChecks() > 0) {
                assertThat(new AdmissionSimulation(seed, null).run()).isEqualTo(first);
                return;
            }
        }
        throw new AssertionError("no seed fills a pool");
    }

    @ParameterizedTest
    @EnumSource(AdmissionBug.class)
    void bugChangesItsTargetMethod(AdmissionBug bug) throws ClassNotFoundException {
        assertThat(new MutantLoader(List.of(bug.change())).takesEffect(bug.change())).isTrue();
    }

    /** Each bug runs in its own copy of all classes, which is slow to warm up. */
    @ParameterizedTest
    @EnumSource(AdmissionBug.class)
    @EnabledIfSystemProperty(named = PROPERTY + "bugs", matches = "true")
    void bugIsFound(AdmissionBug bug) throws ReflectiveOperationException {
        ClassLoader loader = new MutantLoader(List.of(bug.change()));
        loader.loadClass(ServerSimulationCampaign.class.getName())
                .getMethod("quietLog")
                .invoke(null);
        Method run =
                loader.loadClass(AdmissionSimulation.class.getName())
                        .getMethod("run", long.class, Consumer.class);
        for (long seed = 1; seed <= BUG_SEEDS; seed++) {
            try {
                run.invoke(null, seed, null);
            } catch (InvocationTargetException e) {
                Throwable found = Objects.requireNonNull(e.getCause());
                assertThat(found.getClass().getName()).isEqualTo(Violation.class.getName());
                System.out.println(bug + ": seed " + seed + ": " + found.getMessage());
                return;
            }
        }
        throw new AssertionError(bug + " is not found in " + BUG_SEEDS + " seeds");
    }
}
