package dev.plinth.server.boot.warmup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.boot.ScratchMembers;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(180)
@Tag("slow")
class ScratchClusterTest {
    /** Each rare call has come twice then. */
    private static final int ROUNDS = 260;

    @Test
    void aSoleMemberServesAllCallsWithoutASecondSegment() throws Exception {
        try (ScratchCluster cluster =
                new ScratchCluster(ScratchCluster.Shape.PLAIN, new SystemClock())) {
            List<ScratchHost> hosts = new ArrayList<>();
            ScratchHost.Starter starter =
                    (config, host) -> {
                        hosts.add(host);
                        return ScratchMembers.STARTER.start(config, host);
                    };
            ScratchLoad load = load(cluster, starter);
            while (load.writtenBytes() < ScratchCluster.WRITTEN_BYTES_MAX) {
                load.runRound();
            }
            assertThat(load.revision()).isGreaterThan(1000);
            assertThat(hosts.getFirst().disk().list(Path.of("/scratch0/member/wal")))
                    .filteredOn(name -> name.endsWith(".wal"))
                    .hasSize(1);
            assertThat(scratchFiles()).isNotEmpty();
        }
    }

    @Test
    void threeMembersServeAllCallsWithMutualTls() throws Exception {
        ScratchCluster.Shape shape =
                new ScratchCluster.Shape(
                        3, true, true, ScratchCertificate.make(), List.of("--client-cert-auth"));
        try (ScratchCluster cluster = new ScratchCluster(shape, new SystemClock())) {
            ScratchLoad load = load(cluster, ScratchMembers.STARTER);
            for (int round = 0; round < ROUNDS; round++) {
                load.runRound();
            }
            assertThat(load.revision()).isGreaterThan(ROUNDS);
        }
    }

    @Test
    void aStartThatIsNoLongerWantedStopsTheMembersThatRun() {
        ScratchCluster.Shape shape = new ScratchCluster.Shape(3, false, false, null, List.of());
        AtomicInteger turns = new AtomicInteger();
        WarmUpPacer twoMembers =
                () -> {
                    if (turns.incrementAndGet() > 2) {
                        throw new InterruptedException();
                    }
                };
        try (ScratchCluster cluster = new ScratchCluster(shape, new SystemClock())) {
            assertThatThrownBy(() -> cluster.start(ScratchMembers.STARTER, 1, twoMembers))
                    .isInstanceOf(InterruptedException.class);
        }
    }

    @AfterEach
    void noFileAndNoThreadIsLeft() throws Exception {
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            if (thread.getName().startsWith("warm-up-")) {
                thread.join();
            }
        }
        assertThat(scratchFiles()).isEmpty();
        assertThat(Path.of("/scratch0")).doesNotExist();
    }

    private static ScratchLoad load(ScratchCluster cluster, ScratchHost.Starter starter)
            throws Exception {
        return new ScratchLoad(
                cluster.start(starter, ScratchLoad.CLIENTS, () -> {}), new SplittableRandom(0));
    }

    /** The files in memory that this process has open or mapped. */
    private static List<String> scratchFiles() throws IOException {
        List<String> files = new ArrayList<>(Files.readAllLines(Path.of("/proc/self/maps")));
        try (Stream<Path> descriptors = Files.list(Path.of("/proc/self/fd"))) {
            for (Path descriptor : descriptors.toList()) {
                try {
                    files.add(Files.readSymbolicLink(descriptor).toString());
                } catch (NoSuchFileException _) {
                    // Another thread has closed it.
                }
            }
        }
        return files.stream().filter(file -> file.contains("plinth-scratch")).toList();
    }
}
