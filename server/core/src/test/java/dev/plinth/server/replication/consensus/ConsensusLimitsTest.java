package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.HardState;
import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.EntryProposal;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.timeline.SpanRing;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tries the limits of the log writer and of applying, just below and just above. */
class ConsensusLimitsTest {
    private final MemoryLog log = new MemoryLog();
    private final OneMember.ManualClock clock = new OneMember.ManualClock();
    private final List<Boolean> slowSyncs = new ArrayList<>();
    private final WalWriter writer =
            new WalWriter(
                    log,
                    new MemoryStorage(),
                    HardState.EMPTY,
                    clock,
                    new SpanRing(0),
                    (_, isSlow) -> slowSyncs.add(isSlow),
                    _ -> {});

    private void append(long index, int bytes) {
        Entry entry = Entry.of(1, index, EntryType.NORMAL, Bytes.wrap(new byte[bytes]));
        writer.append(
                Message.of(MessageType.STORAGE_APPEND)
                        .to(-1)
                        .from(1)
                        .entries(List.of(entry))
                        .hardState(new HardState(1, 2, 0))
                        .build());
    }

    @ParameterizedTest
    @CsvSource({"1000000000, false", "1000000001, true"})
    void syncOfOverASecondIsSlow(long nanos, boolean isSlow) {
        writer.connect(_ -> {}, () -> {}, (_, _) -> {}, () -> {});
        log.duringNextSync(() -> clock.nanos += nanos);
        append(1, 1);
        writer.doWork();
        assertThat(slowSyncs).containsExactly(isSlow);
    }

    @ParameterizedTest
    @CsvSource({"8388607, 2", "8388608, 1"})
    void writeEndsAtEightMiB(int firstBytes, long written) {
        writer.connect(_ -> {}, () -> {}, (_, _) -> {}, () -> {});
        append(1, firstBytes);
        append(2, 1);
        writer.doWork();
        assertThat(log.durableIndex()).isEqualTo(written);
        writer.doWork();
        assertThat(log.durableIndex()).isEqualTo(2);
    }

    @ParameterizedTest
    @CsvSource({"false, 5000", "true, 10000"})
    void proposalsAreRefusedWhileTooManyEntriesAreNotApplied(
            boolean isPriority, int gapMax, @TempDir Path folder) {
        try (OneMember member = new OneMember(folder.resolve("db"), log, 1, false)) {
            member.settle();
            member.isApplyStalled = true;
            List<EtcdError> refusals = new ArrayList<>();
            for (int i = 1; i <= gapMax + 1; i++) {
                propose(member, isPriority, refusals);
                if (i % 100 == 0 || i >= gapMax) {
                    member.settle();
                }
            }
            assertThat(refusals).isEmpty();
            propose(member, isPriority, refusals);
            assertThat(refusals).containsExactly(EtcdError.TOO_MANY_REQUESTS);
        }
    }

    private static void propose(OneMember member, boolean isPriority, List<EtcdError> refusals) {
        long id = member.consensus.member().nextRequestId();
        member.consensus
                .member()
                .propose(
                        new EntryProposal(id, ByteBuffer.allocate(Long.BYTES).putLong(id).array()) {
                            @Override
                            public boolean isPriority() {
                                return isPriority;
                            }

                            @Override
                            public void applied(ApplyResult result) {}

                            @Override
                            public void failed(RefusedException reason) {
                                refusals.add(reason.error());
                            }
                        });
    }
}
