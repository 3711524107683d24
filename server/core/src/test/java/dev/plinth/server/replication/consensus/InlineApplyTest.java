package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.server.replication.member.EntryProposal;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a socket's thread applies on a leader, and what it leaves to the apply loop's thread. */
final class InlineApplyTest {
    @TempDir Path dir;

    private final AtomicInteger wakes = new AtomicInteger();
    private MemberCluster cluster;
    private OneMember leader;
    private ApplyLoop apply;

    @BeforeEach
    void start() {
        cluster = new MemberCluster(dir, 3);
        leader = cluster.at(cluster.leader());
        leader.isApplyStalled = true;
        apply = leader.consensus.applyLoop();
        apply.connect(leader.consensus.raftLoop(), wakes::incrementAndGet);
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    private void commitPuts(int count) {
        byte[] entry =
                InternalRaftRequest.newBuilder()
                        .setPut(PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("some key")))
                        .build()
                        .toByteArray();
        ConsensusMember member = leader.consensus.member();
        for (int i = 0; i < count; i++) {
            member.propose(
                    new EntryProposal(member.nextRequestId(), entry) {
                        @Override
                        public void applied(ApplyResult result) {}

                        @Override
                        public void failed(RefusedException reason) {}
                    });
        }
        cluster.settle();
        wakes.set(0);
    }

    private void assertLeftToOwnThread(int entries) {
        assertThat(apply.doWorkInline()).isZero();
        assertThat(wakes).hasValue(1);
        assertThat(apply.doWork()).isEqualTo(entries);
    }

    @Test
    void fewSmallWritesWakeNobody() {
        commitPuts(InlineApplyLimits.ENTRIES_MAX);
        assertThat(apply.doWorkInline()).isEqualTo(InlineApplyLimits.ENTRIES_MAX);
        assertThat(leader.consensus.member().appliedIndex())
                .isEqualTo(leader.consensus.member().committedIndex());
        assertThat(wakes).hasValue(0);
    }

    @Test
    void largerBatchIsLeft() {
        commitPuts(InlineApplyLimits.ENTRIES_MAX + 1);
        assertLeftToOwnThread(InlineApplyLimits.ENTRIES_MAX + 1);
    }

    @Test
    void smallWriteDoesNotOvertakeAnotherEntry() {
        leader.propose();
        cluster.settle();
        commitPuts(1);
        assertLeftToOwnThread(2);
    }

    @Test
    void inlineTurnDoesNotWaitForTheApplyLock() throws Exception {
        commitPuts(1);
        leader.backend.beginMaintenance();
        try {
            assertThat(CompletableFuture.supplyAsync(apply::doWorkInline).get()).isZero();
        } finally {
            leader.backend.endMaintenance();
        }
        assertThat(wakes).hasValue(1);
        assertThat(CompletableFuture.supplyAsync(apply::doWorkInline).get()).isEqualTo(1);
        assertThat(apply.doWork()).isZero();
        commitPuts(1);
        assertThat(apply.doWorkInline()).as("the other thread has released it").isEqualTo(1);
    }

    @Test
    void slowTurnPreventsInlineTurnsUntilItIsPaidFor() {
        commitPuts(1);
        leader.beforeApplying = () -> leader.stall(InlineApplyLimits.TOLERANCE_NANOS);
        assertThat(apply.doWorkInline()).isEqualTo(1);
        leader.beforeApplying = () -> {};
        commitPuts(1);
        assertLeftToOwnThread(1);
        cluster.pass(InlineApplyLimits.TIME_SHARE_DIVISOR * InlineApplyLimits.TOLERANCE_NANOS);
        commitPuts(1);
        assertThat(apply.doWorkInline()).isEqualTo(1);
    }
}
