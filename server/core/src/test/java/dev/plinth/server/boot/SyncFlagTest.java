package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.server.boot.WholeMember.Loop;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests which acknowledged writes survive a power loss. */
class SyncFlagTest {
    private static final long MILLI = 1_000_000L;
    private static final int LOSSES = 24;

    private static final PeerTransport NOBODY =
            new PeerTransport() {
                @Override
                public void send(List<Message> messages) {}

                @Override
                public void setMembers(ClusterView view) {}

                @Override
                public OptionalLong connectedSinceNanos(long memberId) {
                    return OptionalLong.empty();
                }
            };

    private long nanos = 1_000 * MILLI;

    private final Clock clock =
            new Clock() {
                @Override
                public long monotonicNanos() {
                    return nanos;
                }

                @Override
                public long wallMillis() {
                    return nanos / MILLI;
                }
            };

    private WholeMember start(ServerConfig config, SimulatedDisk disk) throws StartException {
        return WholeMember.start(
                config,
                null,
                new WholeMember.Surroundings(
                        disk,
                        clock,
                        new Random(1),
                        QuietLog.create(),
                        Runnable::run,
                        log -> log,
                        WholeMember.Limits.USUAL,
                        () -> {},
                        (_, _, _) -> NOBODY));
    }

    /**
     * Whether a committed entry is still in the log after a power loss. The seed decides what is
     * lost.
     */
    private boolean isKept(long seed, String... flags) throws Exception {
        List<String> all =
                new ArrayList<>(
                        List.of(
                                "--name=m0",
                                "--data-dir=/data",
                                "--initial-cluster=m0=http://m0:1",
                                "--initial-advertise-peer-urls=http://m0:1"));
        all.addAll(List.of(flags));
        ServerConfig config = WholeMember.config(all);
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(config.identity().dataDir());
        WholeMember member = start(config, disk);
        member.begin(_ -> {});
        while (member.member().leaderId() == 0 || member.member().committedIndex() < 2) {
            nanos += MILLI;
            while (member.agent(Loop.RAFT).doWork()
                            + member.agent(Loop.WAL).doWork()
                            + member.agent(Loop.APPLY).doWork()
                    > 0) {
                // Run all loops until they are idle.
            }
        }
        long committed = member.member().committedIndex();
        SimulatedDisk found = disk.crash(seed);
        member.drop();
        disk.endProcess();
        try {
            WholeMember again = start(config, found);
            List<Entry> entries = again.foundEntries();
            again.drop();
            return !entries.isEmpty() && entries.getLast().index() >= committed;
        } catch (StartException _) {
            return false;
        } finally {
            found.endProcess();
        }
    }

    private long kept(String... flags) {
        return LongStream.range(0, LOSSES)
                .filter(seed -> {
                    try {
                        return isKept(seed, flags);
                    } catch (Exception e) {
                        throw new IllegalStateException("seed " + seed, e);
                    }
                })
                .count();
    }

    @Test
    void unsafeNoFsyncLosesAcknowledgedWrites() {
        assertThat(kept()).isEqualTo(LOSSES);
        assertThat(kept("--unsafe-no-fsync")).isLessThan(LOSSES);
    }
}
