package dev.plinth.server.process.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.MemoryGroup;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.process.hostile.ContainerLoads.Load;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * What etcd serves in a container, Plinth serves in one of the same size. What etcd does not
 * survive, Plinth may refuse or time out on, but it must go on. Needs the right to create control
 * groups.
 *
 * <p>{@code -Dplinth.container.mib} sets the size, and {@code -Dplinth.container.seed} the loads.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
class SameContainerIT {
    private static final long MIB = Long.getLong("plinth.container.mib", 256);
    private static final long SEED = Long.getLong("plinth.container.seed", 1);
    private static final long FULL_MARGIN_MIB = 5;
    private static final String SERVED = "served";

    @Test
    void plinthServesWhatEtcdServes(@TempDir Path dir) throws Exception {
        ContainerLoads generated = new ContainerLoads(SEED, MIB / 256.0);
        List<Load> loads = new ArrayList<>(generated.filling());
        loads.addAll(generated.others());
        List<String> plinth = onPlinth(dir.resolve("plinth"), loads);
        List<String> etcd = onEtcd(dir.resolve("etcd"), loads);

        List<String> missed = new ArrayList<>();
        for (int i = 0; i < loads.size(); i++) {
            String row =
                    "%s: etcd %s, Plinth %s"
                            .formatted(loads.get(i).name(), etcd.get(i), plinth.get(i));
            System.out.println(row);
            if (!plinth.get(i).equals(SERVED)
                    && (hasResponded(etcd.get(i)) || !isOrderlyFailure(plinth.get(i)))) {
                missed.add(row);
            }
        }
        assertThat(missed).as("seed %d in %d MiB", SEED, MIB).isEmpty();
        assertThat(etcd)
                .as("the loads suit the container")
                .filteredOn(SameContainerIT::hasResponded)
                .hasSizeGreaterThan(loads.size() / 3);
    }

    /** After a fill that it did not survive, etcd responds with too few keys. That counts too. */
    private static boolean hasResponded(String outcome) {
        return outcome.equals(SERVED) || outcome.startsWith("wrong");
    }

    private static boolean isOrderlyFailure(String outcome) {
        return outcome.contains("memory budget exceeded") || outcome.contains("request timed out");
    }

    private static List<String> onPlinth(Path dir, List<Load> loads) throws Exception {
        List<String> outcomes = new ArrayList<>();
        try (MemoryGroup group = MemoryGroup.of(MIB << 20);
                ServerProcess plinth = ServerProcess.plinthStartingBy(group.runner(), dir)) {
            plinth.awaitReady();
            for (Load load : loads) {
                outcomes.add(outcome(load, plinth));
                assertThat(outcome(ContainerLoads.onePut(), plinth))
                        .as(() ->
                                "a put after "
                                        + load.name()
                                        + "; the log ends with "
                                        + plinth.log().getLast())
                        .isEqualTo(SERVED);
                System.out.println(
                        load.name() + ": Plinth has " + MemoryGroup.anonymousMiB(plinth) + " MiB");
            }
        }
        return outcomes;
    }

    /** Starts etcd again after each load that it did not serve. */
    private static List<String> onEtcd(Path dir, List<Load> loads) throws Exception {
        List<String> outcomes = new ArrayList<>();
        try (MemoryGroup group = MemoryGroup.of(MIB << 20)) {
            while (outcomes.size() < loads.size()) {
                // With its default, a restart would replay all earlier loads.
                try (ServerProcess etcd =
                                ServerProcess.etcdStartingBy(
                                        group.runner(), dir, "--snapshot-count=10");
                        ScheduledExecutorService watch =
                                Executors.newSingleThreadScheduledExecutor()) {
                    var _ =
                            watch.scheduleWithFixedDelay(
                                    () -> endIfFull(group, etcd), 0, 100, TimeUnit.MILLISECONDS);
                    if (!starts(etcd)) {
                        outcomes.addAll(
                                Collections.nCopies(
                                        loads.size() - outcomes.size(), "does not start again"));
                        break;
                    }
                    do {
                        outcomes.add(outcome(loads.get(outcomes.size()), etcd));
                    } while (outcomes.size() < loads.size() && outcomes.getLast().equals(SERVED));
                }
            }
        }
        return outcomes;
    }

    /** Before the kernel ends a process that fills its group, it reloads its code for minutes. */
    private static void endIfFull(MemoryGroup group, ServerProcess etcd) {
        if (group.unreclaimableMiB(etcd) >= MIB - FULL_MARGIN_MIB) {
            etcd.kill();
        }
    }

    private static boolean starts(ServerProcess etcd) {
        try {
            etcd.awaitReady();
            return true;
        } catch (AssertionError _) {
            return false;
        }
    }

    private static String outcome(Load load, ServerProcess server) throws InterruptedException {
        try {
            load.run(server.endpoint());
            return SERVED;
        } catch (ExecutionException e) {
            if (e.getCause() instanceof StatusRuntimeException failed) {
                return "failed (" + failed.getMessage() + ")";
            }
            return "wrong (" + e.getCause() + ")";
        }
    }
}
