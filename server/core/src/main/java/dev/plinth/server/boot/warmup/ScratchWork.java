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
    private static final int FIRST_ROUNDS = 200;

    /**
     * The rounds of {@link #allCalls}. The optimizing compiler takes a method after up to 5,000
     * calls.
     */
    private static final int ROUNDS = 6000;

    private static final Duration PAUSE = Duration.ofMillis(2);
    private static final Duration COMPILER_POLL = Duration.ofMillis(100);

    private final ServerConfig real;
    private final ScratchHost.Starter starter;
    private final int millicores;
    private final Clock clock;
    private final Log log;

    ScratchWork(
            ServerConfig real, ScratchHost.Starter starter, int millicores, Clock clock, Log log) {
        this.real = real;
        this.starter = starter;
        this.millicores = millicores;
        this.clock = clock;
        this.log = log;
    }

    @Override
    public void firstCalls(BooleanSupplier isWanted)
            throws StartException, IOException, InterruptedException {
        run(ScratchCluster.Shape.PLAIN, FIRST_ROUNDS, () -> require(isWanted));
        HttpGateway.warmUp();
    }

    @Override
    public void allCalls(boolean isAlone, boolean hasMember, BooleanSupplier isWanted)
            throws StartException, IOException, GeneralSecurityException, InterruptedException {
        var system = (UnixOperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
        Headroom headroom = Headroom.ofProcess(system, clock);
        try (RunQueue machine = RunQueue.open(Path.of("/"))) {
            IdleCpuDetector spare =
                    new IdleCpuDetector(
                            millicores, clock, system::getProcessCpuTime, machine::hasIdleCore);
            WarmUpPacer pace =
                    () -> {
                        while (true) {
                            require(isWanted);
                            headroom.require();
                            if (spare.exists()) {
                                return;
                            }
                            Thread.sleep(PAUSE);
                        }
                    };
            pace.awaitTurn();
            if (!hasMember) {
                // Before a take-over, no request waits for the compilers, so lower their priority.
                // That cannot be undone, so it happens only after awaitTurn has found an idle core.
                // On a machine that never has an idle core, the member starts without a warm-up,
                // and needs its compilers.
                ThreadScheduling.settleCompilers(log);
            }
            run(ScratchCluster.Shape.of(real, isAlone), ROUNDS, pace);
        }
        // Poll until the optimizing compiler has finished, because the virtual machine has no event
        // for that.
        while (ThreadScheduling.isOptimizing()) {
            require(isWanted);
            Thread.sleep(COMPILER_POLL);
        }
    }

    /** Ends the calls with an exception if they are no longer wanted. */
    private static void require(BooleanSupplier isWanted) throws InterruptedException {
        if (!isWanted.getAsBoolean()) {
            throw new InterruptedException();
        }
    }

    /**
     * Runs the rounds, and replaces the cluster whenever its log is full. That bounds the memory,
     * and the compilers also see the branches that only new connections and stores take.
     */
    private void run(ScratchCluster.Shape shape, int rounds, WarmUpPacer pace)
            throws StartException, IOException, InterruptedException {
        SplittableRandom random = new SplittableRandom(/* seed= */ 0);
        for (int round = 0; round < rounds; ) {
            try (ScratchCluster cluster = new ScratchCluster(shape, clock)) {
                ScratchLoad load =
                        new ScratchLoad(cluster.start(starter, ScratchLoad.CLIENTS, pace), random);
                for (;
                        round < rounds && load.writtenBytes() < ScratchCluster.WRITTEN_BYTES_MAX;
                        round++) {
                    pace.awaitTurn();
                    load.round();
                }
            }
        }
    }
}
