package dev.plinth.server.boot.warmup;

import com.sun.management.UnixOperatingSystemMXBean;
import dev.plinth.server.clients.gateway.HttpGateway;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.threads.ThreadScheduling;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;

/**
 * Does the work of a {@link WarmUp}: runs a {@link ScratchLoad} against scratch clusters, which are
 * temporary clusters in this process with their files in memory.
 */
final class ScratchWork implements WarmUp.Work {
    /**
     * The rounds of {@link #firstCalls}; each makes one call or more. The virtual machine decides
     * whether to compile a method after 256 calls.
     */
    private static final int FIRST_CALLS_ROUNDS = 200;

    /**
     * The rounds of {@link #fullWarmUp}. A method may need up to 5,000 calls before the optimizing
     * compiler compiles it.
     */
    private static final int FULL_WARM_UP_ROUNDS = 6000;

    private static final Duration SPARE_CPU_POLL = Duration.ofMillis(2);
    private static final Duration COMPILER_POLL = Duration.ofMillis(100);

    private final ServerConfig realConfig;
    private final ScratchHost.Starter starter;
    private final int millicores;
    private final Clock clock;
    private final Log log;

    ScratchWork(
            ServerConfig realConfig,
            ScratchHost.Starter starter,
            int millicores,
            Clock clock,
            Log log) {
        this.realConfig = realConfig;
        this.starter = starter;
        this.millicores = millicores;
        this.clock = clock;
        this.log = log;
    }

    @Override
    public void firstCalls(BooleanSupplier isWanted)
            throws StartException, IOException, InterruptedException {
        run(ScratchCluster.Shape.PLAIN, FIRST_CALLS_ROUNDS, () -> requireWanted(isWanted));
        HttpGateway.warmUp();
    }

    @Override
    public void fullWarmUp(boolean isAlone, boolean lowersCompilers, BooleanSupplier isWanted)
            throws StartException, IOException, GeneralSecurityException, InterruptedException {
        var system = (UnixOperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
        Headroom headroom = Headroom.ofProcess(system, clock);
        try (RunQueue runQueue = RunQueue.open(Path.of("/"))) {
            IdleCpuDetector idleCpu =
                    new IdleCpuDetector(
                            millicores, clock, system::getProcessCpuTime, runQueue::hasIdleCore);
            WarmUpPacer pacer =
                    () -> {
                        while (true) {
                            requireWanted(isWanted);
                            headroom.requireEnough();
                            if (idleCpu.hasSpareCpu()) {
                                return;
                            }
                            Thread.sleep(SPARE_CPU_POLL);
                        }
                    };
            pacer.awaitSpareCpu();
            if (lowersCompilers) {
                // This process has yet to take over from the running one. No request waits for its
                // JIT compilers, so lower their priority. That cannot be undone, so it happens only
                // after the pacer has found an idle core. On a machine that never has an idle core,
                // the member starts without a warm-up, and needs its compilers.
                ThreadScheduling.setFinalCompilerPriorities(log);
            }
            run(ScratchCluster.Shape.of(realConfig, isAlone), FULL_WARM_UP_ROUNDS, pacer);
        }
        // Poll until the optimizing compiler has finished, because the virtual machine has no event
        // for that.
        while (ThreadScheduling.isOptimizingCompilerBusy()) {
            requireWanted(isWanted);
            Thread.sleep(COMPILER_POLL);
        }
    }

    /** Aborts the warm-up with an exception if it is no longer wanted. */
    private static void requireWanted(BooleanSupplier isWanted) throws InterruptedException {
        if (!isWanted.getAsBoolean()) {
            throw new InterruptedException();
        }
    }

    /**
     * Runs the rounds, and replaces the cluster whenever its log is full. That bounds the memory,
     * and the compilers also see the branches that only new connections and stores take.
     */
    private void run(ScratchCluster.Shape shape, int rounds, WarmUpPacer pacer)
            throws StartException, IOException, InterruptedException {
        SplittableRandom random = new SplittableRandom(/* seed= */ 0);
        for (int round = 0; round < rounds; ) {
            try (ScratchCluster cluster = new ScratchCluster(shape, clock)) {
                ScratchLoad load =
                        new ScratchLoad(cluster.start(starter, ScratchLoad.CLIENTS, pacer), random);
                for (;
                        round < rounds && load.writtenBytes() < ScratchCluster.WRITTEN_BYTES_MAX;
                        round++) {
                    pacer.awaitSpareCpu();
                    load.runRound();
                }
            }
        }
    }
}
