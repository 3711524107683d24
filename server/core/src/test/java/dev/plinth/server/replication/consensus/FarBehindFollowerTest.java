package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A follower lacks more data than the connection to it can hold. */
final class FarBehindFollowerTest {
    private static final int WRITES = 100;
    private static final int WRITE_BYTES = 1 << 20;

    @TempDir Path dir;

    @Test
    void onlyTheLeaderKeepsMoreThanTheSpareBytesAndOnlyForAFollowerThatLacksThem() {
        int entryBytes = (int) (OneMember.CATCH_UP_BYTES / 5) - 100;
        try (MemberCluster cluster = new MemberCluster(dir, 3)) {
            OneMember leader = cluster.at(cluster.leader());
            OneMember other = cluster.at((cluster.leader() + 1) % 3);
            Runnable writes =
                    () -> {
                        for (int i = 0; i < 5; i++) {
                            leader.proposeBytes(entryBytes);
                            cluster.pass(OneMember.TICK_NANOS);
                        }
                    };
            long spareMax = OneMember.SPARE_BYTES * 9 / 8;
            writes.run();
            assertThat(leader.consensus.logMemoryBytes()).isLessThan(spareMax);

            cluster.stop((cluster.leader() + 2) % 3);
            writes.run();
            assertThat(leader.consensus.logMemoryBytes()).isGreaterThan(5L * entryBytes);
            assertThat(other.consensus.logMemoryBytes()).isLessThan(spareMax);
        }
    }

    @Test
    void withFilesOnlyAShortTailStaysUnlessAFollowerWaitsForMore() {
        int entryBytes = 40_000;
        try (MemberCluster cluster = new MemberCluster(dir, 3)) {
            for (int i = 0; i < 3; i++) {
                cluster.at(i)
                        .consensus
                        .catchUpFrom(
                                new TieredStorage.LogFiles(
                                        _ -> {
                                            throw new AssertionError(
                                                    "the memory has what followers lack");
                                        },
                                        Runnable::run));
            }
            OneMember leader = cluster.at(cluster.leader());
            OneMember other = cluster.at((cluster.leader() + 1) % 3);
            int slow = (cluster.leader() + 2) % 3;
            Runnable writes =
                    () -> {
                        for (int i = 0; i < 5; i++) {
                            leader.proposeBytes(entryBytes);
                            cluster.pass(OneMember.TICK_NANOS);
                        }
                    };
            writes.run();
            assertThat(leader.consensus.logMemoryBytes()).isLessThan(3L * entryBytes);

            cluster.stop(slow);
            leader.consensus.receiver().unreachable(OneMember.id(slow));
            cluster.pass(OneMember.TICK_NANOS);
            writes.run();
            assertThat(leader.consensus.logMemoryBytes()).isGreaterThan(5L * entryBytes);
            assertThat(other.consensus.logMemoryBytes()).isLessThan(3L * entryBytes);

            cluster.goOn(slow);
            writes.run();
            assertThat(cluster.at(slow).log.durableIndex()).isEqualTo(leader.log.durableIndex());
            assertThat(leader.consensus.logMemoryBytes()).isLessThan(3L * entryBytes);
        }
    }

    @Test
    void eachEntryIsSentOnce() {
        try (MemberCluster cluster = new MemberCluster(dir, 2)) {
            OneMember leader = cluster.at(cluster.leader());
            int slow = 1 - cluster.leader();
            cluster.stop(slow);
            for (int i = 0; i < WRITES; i++) {
                leader.proposeBytes(WRITE_BYTES);
                cluster.settle();
            }

            int sent = 0;
            while (!cluster.wire.isEmpty()) {
                for (MemberCluster.Sent message : cluster.wire) {
                    sent += message.to() == slow ? message.message().entries().size() : 0;
                }
                cluster.deliver(_ -> true);
                cluster.at(slow).settle();
                leader.settle();
            }
            assertThat(cluster.at(slow).log.durableIndex()).isEqualTo(leader.log.durableIndex());
            assertThat(sent).isEqualTo(WRITES);
        }
    }
}
