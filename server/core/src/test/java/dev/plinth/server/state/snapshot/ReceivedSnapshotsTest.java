package dev.plinth.server.state.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.snapshot.SnapshotSink.IncomingDatabase;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.Mapping;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReceivedSnapshotsTest {
    private static final long MEMBER = 7;
    private static final long INDEX = 12;
    private static final long TERM = 3;

    @TempDir Path dir;

    private final CapturedLog log = new CapturedLog();
    private ReceivedSnapshots received;
    private byte[] database;

    /** A database that contains a member and everything up to {@link #INDEX}. */
    @BeforeEach
    void make() throws IOException {
        received =
                new ReceivedSnapshots(
                        new LinuxDisk(), dir, log.log(), new Metrics(), new SystemClock());
        Path file = dir.resolve("sent");
        try (Backend backend =
                Backend.open(
                        Database.open(new LinuxDisk(), file, Backend.databaseOptions()),
                        BackendOptions.DEFAULT)) {
            Membership members = new Membership(backend, MEMBER, 1, 1, QuietLog.create());
            members.load();
            backend.beginEntry(INDEX, TERM);
            var member = new ClusterMember(MEMBER, "m", List.of("http://m:1"), List.of(), false);
            members.apply(
                    new ConfChange(
                            1,
                            ConfChangeType.ADD_NODE,
                            MEMBER,
                            Bytes.utf8(MemberJson.write(member))));
            backend.endEntry();
            backend.forceCommit();
        }
        database = Files.readAllBytes(file);
    }

    /** Receives a database like the server, which discards it after a failure. */
    private Snapshot receive(long announced) throws IOException {
        return receive(announced, "members");
    }

    private Snapshot receive(long announced, String store) throws IOException {
        Snapshot snapshot =
                new Snapshot(
                        Bytes.utf8(store),
                        new SnapshotMetadata(
                                ConfState.of(List.of(MEMBER), List.of()), announced, TERM - 1));
        IncomingDatabase incoming = received.begin(snapshot.metadata());
        try {
            incoming.write(ByteBuffer.wrap(database));
            return incoming.persist(snapshot);
        } catch (IOException e) {
            incoming.discard();
            throw e;
        }
    }

    @Test
    void keepsTheAnnouncedDatabase() throws IOException {
        Snapshot kept = receive(INDEX);
        assertThat(kept.data()).isEqualTo(Bytes.utf8("members"));
        assertThat(received.has(INDEX)).isTrue();
    }

    /** An etcd that restarted announces the last index of which it knows that it is committed. */
    @Test
    void newerDatabaseCountsWithItsOwnIndexTermAndMembers() throws IOException {
        Snapshot kept = receive(INDEX - 4);
        assertThat(kept.index()).isEqualTo(INDEX);
        assertThat(kept.term()).isEqualTo(TERM);
        assertThat(kept.metadata().confState().voters()).containsExactly(MEMBER);
        byte[] data = Objects.requireNonNull(kept.data()).toArray();
        assertThat(new String(data, StandardCharsets.UTF_8)).contains("http://m:1");
        assertThat(received.has(INDEX)).isTrue();
        assertThat(received.has(INDEX - 4)).isFalse();
    }

    @Test
    void newerDatabaseDoesNotHideV2Keys() throws IOException {
        String store = "{\"Root\":{\"Children\":{\"1\":{\"Children\":{\"key\":{}}}}}}";
        Snapshot kept = receive(INDEX - 4, store);
        assertThat(kept.index()).isEqualTo(INDEX);
        assertThat(kept.data()).isEqualTo(Bytes.utf8(store));
    }

    @Test
    void databaseIsDeletedOnceTheMemberHasOvertakenIt() throws IOException {
        receive(INDEX);
        received.removeBelow(INDEX);
        assertThat(received.has(INDEX)).isTrue();
        received.removeBelow(INDEX + 1);
        assertThat(received.has(INDEX)).isFalse();
        assertThat(dir.resolve("sent")).exists();
    }

    @Test
    void refusesAnOlderDatabaseAndDeletesIt() {
        assertThatThrownBy(() -> receive(INDEX + 1))
                .isInstanceOf(IOException.class)
                .hasMessage("not a database at index 13: its consistent index is 12");
        assertThat(dir.resolve("tmp1")).doesNotExist();
        assertThat(log.text()).doesNotContain("cannot remove unfinished snapshot");
    }

    @Test
    void onlyTheStartOfALargeDatabaseStaysInThePageCache() throws IOException {
        Assumptions.assumeFalse(
                Files.getFileStore(dir).type().equals("tmpfs"),
                "the temporary folder is in memory");
        int more = 8 << 20;
        database = Arrays.copyOf(database, ReceivedSnapshots.CACHED_BYTES + more);

        receive(INDEX);

        try (DiskFile file = new LinuxDisk().open(received.path(INDEX), 0, OpenFlag.READ);
                Mapping mapping = file.map(0, database.length, false)) {
            List<Mapping.Range> dropped = mapping.uncached(ReceivedSnapshots.CACHED_BYTES, more);
            assertThat(dropped.stream().mapToLong(Mapping.Range::length).sum())
                    .isGreaterThan(more / 2);
        }
    }
}
