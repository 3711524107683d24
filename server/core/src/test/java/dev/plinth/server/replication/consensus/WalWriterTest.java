package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.HardState;
import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.timeline.SpanRing;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class WalWriterTest {
    private static final long SELF = 1;
    private static final ConfState MEMBERS = ConfState.of(List.of(1L, 2L, 3L), List.of());

    private final MemoryLog log = new MemoryLog();
    private final List<Runnable> installations = new ArrayList<>();
    private final List<Long> marked = new ArrayList<>();
    private final WalWriter writer =
            new WalWriter(
                    log,
                    new MemoryStorage(),
                    HardState.EMPTY,
                    new OneMember.ManualClock(),
                    new SpanRing(0),
                    (_, _) -> {},
                    _ -> {});

    @BeforeEach
    void connect() {
        writer.connect(_ -> {}, () -> {}, (_, done) -> installations.add(done), () -> {});
    }

    private static Message.Builder append() {
        return Message.of(MessageType.STORAGE_APPEND).to(-1).from(SELF);
    }

    private void appendEntries(int count, long commit) {
        List<Entry> entries = new ArrayList<>();
        for (int i = 1; i <= count; i++) {
            entries.add(Entry.of(1, i, EntryType.NORMAL, Bytes.utf8("x" + i)));
        }
        writer.append(append().entries(entries).hardState(new HardState(1, 2, commit)).build());
    }

    private void mark(long index) {
        writer.markSnapshot(new SnapshotMetadata(MEMBERS, index, 1), () -> marked.add(index));
    }

    private List<Long> marksInLog() {
        return log.snapshots().stream().map(SnapshotMetadata::index).toList();
    }

    @Test
    void checkpointOfReplacedStateIsNotRecordedAfterTheLeadersSnapshot() {
        appendEntries(100, 100);
        writer.doWork();
        Snapshot snapshot = new Snapshot(Bytes.EMPTY, new SnapshotMetadata(MEMBERS, 500, 2));
        writer.append(append().snapshot(snapshot).hardState(new HardState(2, 0, 500)).build());
        mark(90);
        writer.doWork();
        installations.forEach(Runnable::run);
        writer.doWork();
        writer.doWork();
        assertThat(marksInLog()).containsExactly(500L);
        assertThat(log.releasedTo()).isEqualTo(500);
        assertThat(marked).isEmpty();
    }

    @Test
    void leadersSnapshotIsCommittedInTheLogBeforeTheEntriesThatFollowIt() {
        appendEntries(10, 10);
        Snapshot snapshot = new Snapshot(Bytes.EMPTY, new SnapshotMetadata(MEMBERS, 500, 2));
        HardState state = new HardState(2, 0, 501);
        writer.append(
                append().snapshot(snapshot).entries(List.of(entry(501))).hardState(state).build());
        writer.doWork();
        assertThat(log.durableIndex()).isEqualTo(501);
        assertThat(log.durableState()).isEqualTo(state);
    }

    @Test
    void appendsOfABatchAreReportedInOrderAndWakeRaftOnce() {
        List<String> events = new ArrayList<>();
        writer.connect(
                stored -> events.add("stored " + stored.index()),
                () -> events.add("wake"),
                (_, _) -> {},
                () -> {});
        writer.append(append().index(1).build());
        writer.append(append().index(2).build());
        writer.sync(() -> events.add("synced"));
        writer.append(append().index(3).build());
        writer.doWork();
        assertThat(events).containsExactly("stored 1", "stored 2", "synced", "stored 3", "wake");
    }

    private static Entry entry(long index) {
        return Entry.of(2, index, EntryType.NORMAL, Bytes.EMPTY);
    }

    static Stream<Arguments> harmfulWrites() {
        return Stream.of(
                arguments(
                        append().entries(List.of(entry(12))),
                        "entry 12 leaves a gap after entry 10"),
                arguments(
                        append().entries(List.of(entry(11), entry(13))),
                        "entries 11 to 13 have a gap"),
                arguments(
                        append().entries(List.of(entry(5))),
                        "entry 5 would replace entries that are committed up to 5"),
                arguments(append().hardState(new HardState(0, 2, 5)), "term 0 follows term 1"),
                arguments(append().hardState(new HardState(1, 3, 5)), "a second vote in term 1"),
                arguments(
                        append().hardState(new HardState(1, 2, 11)),
                        "entry 11 is committed, and the log ends with entry 10"));
    }

    @ParameterizedTest
    @MethodSource("harmfulWrites")
    void harmfulWriteStopsTheWriter(Message.Builder write, String reason) {
        appendEntries(10, 5);
        writer.doWork();
        writer.append(write.build());
        assertThatIllegalStateException().isThrownBy(writer::doWork).withMessage(reason);
    }

    @Test
    void logThatLostItsEndTakesTheEntriesAgain() {
        MemoryStorage storage = new MemoryStorage();
        WalWriter restarted =
                new WalWriter(
                        log,
                        storage,
                        new HardState(2, 0, 7),
                        new OneMember.ManualClock(),
                        new SpanRing(0),
                        (_, _) -> {},
                        _ -> {});
        restarted.append(append().entries(List.of(entry(1))).build());
        restarted.doWork();
        assertThat(storage.lastIndex()).isEqualTo(1);
    }

    @Test
    void snapshotRecordsOnlyMoveForward() {
        appendEntries(100, 100);
        mark(60);
        mark(50);
        mark(60);
        writer.doWork();
        mark(55);
        mark(70);
        writer.doWork();
        assertThat(marksInLog()).containsExactly(60L, 70L);
        assertThat(log.releasedTo()).isEqualTo(70);
        assertThat(marked).containsExactly(60L, 70L);
    }

    @Test
    void snapshotRecordIsNeverAboveTheCommitIndexInTheLog() {
        appendEntries(100, 40);
        mark(50);
        writer.doWork();
        assertThat(log.durableState()).isEqualTo(new HardState(1, 2, 50));
    }

    @Test
    void commitIndexIsWrittenWithTheNextEntryOrOnRequest() {
        appendEntries(10, 0);
        writer.doWork();
        writer.enqueueCommit(new HardState(1, 2, 10));
        writer.doWork();
        assertThat(log.durableState().commit()).isZero();
        List<Long> durableWhenDone = new ArrayList<>();
        writer.sync(() -> durableWhenDone.add(log.durableState().commit()));
        writer.doWork();
        assertThat(durableWhenDone).containsExactly(10L);
    }
}
