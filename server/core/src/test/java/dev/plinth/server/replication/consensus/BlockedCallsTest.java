package dev.plinth.server.replication.consensus;

import static dev.plinth.server.replication.consensus.OneMember.TICK_NANOS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.consensus.OneMember.Outcome;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class BlockedCallsTest {
    /** The timeout has 70 ticks by default, and 520 with a heartbeat interval of 10 ms. */
    @ParameterizedTest
    @CsvSource({"70, 1", "99, 1", "100, 2", "520, 6"})
    void hundredAttemptsOutlastTheRequestTimeout(long timeoutTicks, long ticksPerAttempt) {
        assertThat(BlockedCalls.ticksPerAttempt(timeoutTicks)).isEqualTo(ticksPerAttempt);
    }

    /** A read from one member's database file does not end, while its log works. */
    @Nested
    final class WhileAReadHangs {
        private static final long SECOND = 10 * TICK_NANOS;

        @TempDir Path dir;

        @SuppressWarnings("NullAway.Init")
        private MemberCluster cluster;

        private int first;

        @BeforeEach
        void start() {
            cluster = new MemberCluster(dir, 3);
            first = cluster.leader();
        }

        @AfterEach
        void stop() {
            cluster.close();
        }

        private long term() {
            return cluster.at(first).consensus.member().raftTerm();
        }

        private void writeForSeconds(int seconds, OneMember member, Runnable eachTick) {
            for (int tick = 0; tick < 10 * seconds; tick++) {
                eachTick.run();
                member.propose();
                cluster.pass(TICK_NANOS);
            }
        }

        @Test
        void leaderHandsOverAfterAnElectionTimeout() {
            long term = term();
            cluster.at(first).reads.oldestPageLoad = 1;
            cluster.pass(SECOND - TICK_NANOS);
            assertThat(cluster.leader()).isEqualTo(first);

            cluster.pass(5 * SECOND);
            assertThat(cluster.leader()).isNotEqualTo(first);
            assertThat(term()).isEqualTo(term + 1);
        }

        @Test
        void statusHasTheReadFromAnElectionTimeoutUntilItEnds() {
            OneMember sick = cluster.at((first + 1) % 3);
            sick.reads.oldestPageLoad = 1;
            cluster.pass(SECOND - TICK_NANOS);
            assertThat(sick.consensus.member().disk().hungReadNanos()).isZero();

            cluster.pass(2 * SECOND);
            assertThat(sick.consensus.member().disk().hungReadNanos())
                    .isBetween(2 * SECOND, 3 * SECOND);

            sick.reads.oldestPageLoad = 0;
            cluster.pass(TICK_NANOS);
            assertThat(sick.consensus.member().disk().hungReadNanos()).isZero();
        }

        @Test
        void longApplyWithManyShortReadsChangesNothing() {
            OneMember leader = cluster.at(first);
            leader.isApplyStalled = true;
            writeForSeconds(3, leader, () -> leader.reads.oldestPageLoad++);
            assertThat(cluster.leader()).isEqualTo(first);
            assertThat(leader.consensus.member().disk().isBlocked()).isFalse();
        }

        @Test
        void followerSendsCallsAwayOnlyWhileItCannotApply() {
            OneMember sick = cluster.at((first + 1) % 3);
            sick.reads.oldestPageLoad = 1;
            writeForSeconds(2, cluster.at(first), () -> {});
            Outcome served = sick.propose();
            cluster.settle();
            assertThat(served.result).isNotNull();

            sick.isApplyStalled = true;
            writeForSeconds(1, cluster.at(first), () -> {});
            Outcome sentAway = sick.propose();
            cluster.pass(TICK_NANOS);
            assertThat(sentAway.refusedWith()).isEqualTo(EtcdError.SENT_AWAY);
            assertThat(sick.consensus.member().disk().isStuck()).isTrue();

            sick.reads.oldestPageLoad = 0;
            sick.isApplyStalled = false;
            cluster.pass(TICK_NANOS);
            assertThat(sick.consensus.member().disk().isBlocked()).isFalse();
        }

        @Test
        void termsLastAnElectionTimeoutIfAllReadsHang() {
            long term = term();
            for (int i = 0; i < 3; i++) {
                cluster.at(i).reads.oldestPageLoad = 1;
            }
            cluster.pass(5 * SECOND);
            assertThat(term()).isBetween(term + 1, term + 5);
        }
    }
}
