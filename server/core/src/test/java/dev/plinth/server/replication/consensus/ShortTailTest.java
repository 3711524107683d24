package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.MessageType;
import dev.plinth.walio.LogCursor;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A member that has left all but its last entries to the log's files. */
final class ShortTailTest {
    private static final int ENTRY_BYTES = 40_000;

    @TempDir Path dir;

    /** Where each read of the files begins. None of them ends. */
    private final List<Long> reads = new ArrayList<>();

    private MemberCluster cluster;
    private int leader;
    private int withFiles;

    @BeforeEach
    void start() {
        cluster = new MemberCluster(dir, 3);
        leader = cluster.leader();
        withFiles = (leader + 1) % 3;
        cluster.at(withFiles)
                .consensus
                .catchUpFrom(new TieredStorage.LogFiles(this::cursor, _ -> {}));
        write(leader, 5, ENTRY_BYTES);
    }

    private LogCursor cursor(long index) {
        reads.add(index);
        return new LogCursor(new LinuxDisk(), dir, index);
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    private void write(int place, int entries, int entryBytes) {
        for (int i = 0; i < entries; i++) {
            cluster.at(place).proposeBytes(entryBytes);
            cluster.pass(OneMember.TICK_NANOS);
        }
    }

    /** Resumes a member that has got nothing in the meantime. */
    private void reconnect(int place) {
        cluster.wire.clear();
        cluster.goOn(place);
    }

    @Test
    void followerInstallsASnapshot() {
        write(leader, 12, Long.BYTES);
        cluster.stop(withFiles);
        write(leader, 8, (int) OneMember.CATCH_UP_BYTES / 4);
        reconnect(withFiles);
        write(leader, 5, Long.BYTES);

        OneMember follower = cluster.at(withFiles);
        assertThat(follower.log.snapshots()).hasSize(1);
        assertThat(follower.consensus.member().appliedIndex())
                .isEqualTo(cluster.at(leader).log.durableIndex());
    }

    @Test
    void leaderSkipsADivergentTailWithoutReadingIt() {
        OneMember former = cluster.at(leader);
        long agreed = deposeLeaderWithTail(20);

        int third = (leader + 2) % 3;
        handOver(third);
        write(third, 30, ENTRY_BYTES);
        handOver(withFiles);
        reconnect(leader);
        for (int round = 0; round < 30; round++) {
            cluster.stop(leader);
            cluster.pass(OneMember.TICK_NANOS);
            assertThat(cluster.wire).noneMatch(sent -> sent.is(MessageType.SNAP));
            cluster.deliver(_ -> true);
            former.settle();
        }

        assertThat(reads).containsExactly(agreed + 1);
    }

    @Test
    void divergentTailDoesNotCountAsStoredWhileASnapshotWaitsForTheDisk() {
        OneMember former = cluster.at(leader);
        long agreed = deposeLeaderWithTail(5);
        int third = (leader + 2) % 3;
        handOver(third);
        write(third, 8, (int) OneMember.CATCH_UP_BYTES / 4);

        former.isLogStalled = true;
        reconnect(leader);
        cluster.pass(5 * OneMember.TICK_NANOS);
        assertThat(former.consensus.member().committedIndex()).isGreaterThan(agreed + 5);
        assertThat(former.consensus.member().storedIndex()).isEqualTo(agreed);

        former.isLogStalled = false;
        cluster.pass(5 * OneMember.TICK_NANOS);
        assertThat(former.log.snapshots()).hasSize(1);
        assertThat(former.consensus.member().storedIndex())
                .isEqualTo(cluster.at(third).log.durableIndex());
    }

    /** Pauses the leader with entries that nobody else gets. Returns the index before those. */
    private long deposeLeaderWithTail(int entries) {
        OneMember former = cluster.at(leader);
        long agreed = former.log.durableIndex();
        cluster.stop(leader);
        for (int i = 0; i < entries; i++) {
            former.propose();
        }
        former.settle();
        cluster.wire.clear();
        cluster.pass(30 * OneMember.TICK_NANOS);
        return agreed;
    }

    private void handOver(int place) {
        cluster.at(cluster.leaderSeenBy(place))
                .consensus
                .raftLoop()
                .transferLeader(OneMember.id(place));
        cluster.pass(OneMember.TICK_NANOS);
        assertThat(cluster.leaderSeenBy(place)).isEqualTo(place);
    }
}
