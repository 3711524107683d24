package dev.plinth.pagestore;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.model.ModelBucket;
import dev.plinth.pagestore.model.Replayer;
import dev.plinth.pagestore.model.Step;
import dev.plinth.pagestore.model.WorkloadGenerator;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.PowerLossException;
import dev.plinth.walio.io.sim.SimulatedDisk;
import dev.plinth.walio.peers.Sizes;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A sync fails and the process ends. The next process sees the page cache, which still shows the
 * data that the device has lost, and works until power is lost. After that, the file must be intact
 * and contain everything that was durable. {@code -Dplinth.crashes} sets the number of runs.
 */
class FailedSyncTest {
    private static final int RUNS = Integer.getInteger("plinth.crashes", Sizes.of(160, 400)) / 2;
    private static final Path DIRECTORY = Path.of("/data");
    private static final Path PATH = DIRECTORY.resolve("db");

    /**
     * Why a process ended (null if it ended normally), and the states that the next one may find.
     */
    private record End(
            SimulatedDisk disk, @Nullable RuntimeException cause, List<ModelBucket> survivors) {}

    @ParameterizedTest
    @EnumSource(
            value = Durability.class,
            names = {"EVERY_COMMIT", "AT_CHECKPOINT"})
    void processAfterAFailedSyncContinuesFromDurableData(Durability durability) {
        int failedSyncs = 0;
        for (long seed = 1; seed <= RUNS; seed++) {
            try {
                failedSyncs += run(seed, durability) ? 1 : 0;
            } catch (RuntimeException | AssertionError e) {
                throw new AssertionError("seed " + seed, e);
            }
        }
        assertThat(failedSyncs).isGreaterThan(RUNS / 4);
    }

    private static boolean run(long seed, Durability durability) {
        SplittableRandom random = new SplittableRandom(seed);
        Options options = ModelTest.options(seed, durability).withStrict(false);
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(DIRECTORY);
        disk.faults().afterFailedSync(random.nextBoolean() ? versions -> 0 : random::nextInt);
        disk.faults().fail(CallKind.SYNC, 2 + random.nextInt(10), Errno.EIO);
        End failed = live(disk, options, List.of(new ModelBucket()), seed);
        SimulatedDisk same = failed.disk;
        same.faults().losePowerAtCall(random.nextInt(150));
        End lost = live(same, options, failed.survivors, -seed);
        SimulatedDisk found =
                lost.cause instanceof PowerLossException ? lost.disk : lost.disk.crash(seed);
        Replayer.resumed(found, PATH, options, lost.survivors).close();
        return failed.cause != null;
    }

    /** Runs until the disk fails or the workload ends. */
    private static End live(
            SimulatedDisk disk, Options options, List<ModelBucket> found, long seed) {
        List<Step> workload = new WorkloadGenerator(seed, false).workload(12, 25);
        Replayer replayer = null;
        RuntimeException cause = null;
        try {
            replayer = Replayer.resumed(disk, PATH, options, found);
            replayer.play(workload, false);
        } catch (PowerLossException e) {
            cause = e;
        } catch (DatabaseException.Failed e) {
            assertThat(e).hasStackTraceContaining("injected");
            cause = e;
        }
        SimulatedDisk next = cause instanceof PowerLossException ? disk.crash(seed) : disk.kill();
        return new End(next, cause, survivors(replayer, found));
    }

    private static List<ModelBucket> survivors(
            @Nullable Replayer replayer, List<ModelBucket> found) {
        if (replayer == null) {
            return found;
        }
        replayer.database().abandon();
        return replayer.survivors();
    }
}
