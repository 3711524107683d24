package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.ShortcutStatus;
import dev.plinth.server.boot.WholeMember.Loop;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests flags for elections in a cluster of two, where the other member never answers. */
class ElectionFlagsTest {
    private static final long MILLI = 1_000_000L;

    private final List<Message> sent = new ArrayList<>();
    private long nanos = 1_000 * MILLI;
    private ShortcutStatus shortcuts = ShortcutStatus.IN_USE;
    private long unstoredBytesMax;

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

    private final PeerTransport network =
            new PeerTransport() {
                @Override
                public void send(List<Message> messages) {
                    sent.addAll(messages);
                }

                @Override
                public void setMembers(ClusterView view) {}

                @Override
                public OptionalLong connectedSinceNanos(long memberId) {
                    return OptionalLong.empty();
                }
            };

    /** Milliseconds until the member first requests a vote. */
    private long millisBeforeElection(String... flags) throws Exception {
        sent.clear();
        List<String> all =
                new ArrayList<>(
                        List.of(
                                "--name=m0",
                                "--data-dir=/data",
                                "--initial-cluster=m0=http://m0:1,m1=http://m1:1",
                                "--initial-advertise-peer-urls=http://m0:1"));
        all.addAll(List.of(flags));
        var config = WholeMember.config(all);
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(config.identity().dataDir());
        WholeMember member =
                WholeMember.start(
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
                                (_, _, _) -> network));
        member.begin(_ -> {});
        long begun = nanos;
        while (sent.isEmpty()) {
            nanos += MILLI;
            while (member.agent(Loop.RAFT).doWork()
                            + member.agent(Loop.WAL).doWork()
                            + member.agent(Loop.APPLY).doWork()
                    > 0) {
                // Run all loops until they are idle.
            }
        }
        shortcuts = member.shortcuts();
        unstoredBytesMax = member.member().disk().unstoredBytesMax();
        member.drop();
        disk.endProcess();
        return (nanos - begun) / MILLI;
    }

    @Test
    void preVoteRequestsComeBeforeAnElection() throws Exception {
        var _ = millisBeforeElection();
        assertThat(sent.getFirst().type()).isEqualTo(MessageType.PRE_VOTE);
        var _ = millisBeforeElection("--pre-vote=false");
        assertThat(sent.getFirst().type()).isEqualTo(MessageType.VOTE);
    }

    @Test
    void shortcutsWaitForALeaderUnlessTheyAreOff() throws Exception {
        var _ = millisBeforeElection();
        assertThat(shortcuts).isEqualTo(ShortcutStatus.NOT_OFFERED);
        var _ = millisBeforeElection("--one-round-trip=false");
        assertThat(shortcuts).isEqualTo(ShortcutStatus.OFF);
    }

    @Test
    void memberMayRunAheadOfItsDiskUnlessThatIsOff() throws Exception {
        var _ = millisBeforeElection();
        assertThat(unstoredBytesMax).isPositive();
        var _ = millisBeforeElection("--hide-slow-disk=false");
        assertThat(unstoredBytesMax).isZero();
    }

    @Test
    void electionTimeoutAndHeartbeatIntervalSetTheWait() throws Exception {
        assertThat(millisBeforeElection()).isBetween(1000L, 2100L);
        assertThat(millisBeforeElection("--election-timeout=5000")).isBetween(5000L, 10_100L);
        assertThat(millisBeforeElection("--election-timeout=100", "--heartbeat-interval=10"))
                .isBetween(100L, 210L);
    }
}
