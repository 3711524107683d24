package dev.plinth.server.state.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.WireForm;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.walio.io.SystemClock;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import dev.plinth.walio.snap.SnapshotDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class SnapFilesTest {
    private static final Path FOLDER = Path.of("/snap");
    private static final ConfState MEMBERS = ConfState.of(List.of(1L, 2L, 3L), List.of());

    private final SimulatedDisk disk = new SimulatedDisk();
    private final SnapFiles files =
            new SnapFiles(disk, FOLDER, WireForm.V3_7, new SystemClock(), new Metrics());

    @BeforeEach
    void makeFolder() {
        disk.makeDurableDirectory(FOLDER);
    }

    private void save(long term, long index) {
        try {
            files.save(
                    new Snapshot(
                            Bytes.utf8("members at " + index),
                            new SnapshotMetadata(MEMBERS, index, term)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String content(String name) throws IOException {
        byte[] data = SnapshotDirectory.read(disk, FOLDER.resolve(name)).data();
        return new String(data, StandardCharsets.UTF_8);
    }

    @Test
    void concurrentSnapshotsAreBothSaved() throws IOException {
        disk.faults().stall(CallKind.SYNC, 1, () -> save(2, 500));
        save(1, 90);
        assertThat(disk.list(FOLDER))
                .containsExactly(
                        "0000000000000001-000000000000005a.snap",
                        "0000000000000002-00000000000001f4.snap");
        assertThat(content("0000000000000001-000000000000005a.snap")).isEqualTo("members at 90");
        assertThat(content("0000000000000002-00000000000001f4.snap")).isEqualTo("members at 500");
    }

    @Test
    void filesThatDoNotMatchTheirNamesAreSetAside() throws IOException {
        save(1, 90);
        save(2, 500);
        Path newest = FOLDER.resolve("0000000000000002-00000000000001f4.snap");
        Path empty = FOLDER.resolve("0000000000000002-0000000000000200.snap");
        disk.rename(FOLDER.resolve("0000000000000001-000000000000005a.snap"), newest);
        disk.putDurableFile(empty, new byte[0]);
        save(1, 80);
        CapturedLog log = new CapturedLog();
        SnapFiles.setBrokenAside(disk, FOLDER, log.log());
        assertThat(disk.list(FOLDER))
                .containsExactly(
                        "0000000000000001-0000000000000050.snap",
                        "0000000000000002-00000000000001f4.snap.broken",
                        "0000000000000002-0000000000000200.snap.broken");
        assertThat(log.text())
                .contains("it holds the content of 0000000000000001-000000000000005a.snap");
        assertThat(files.has(1, 80)).isTrue();
        assertThat(files.has(2, 500)).isFalse();
    }
}
