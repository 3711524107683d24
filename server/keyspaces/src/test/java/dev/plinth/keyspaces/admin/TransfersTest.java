package dev.plinth.keyspaces.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.keyspaces.replica.ThrottledDisk;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Base64;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TransfersTest {
    private final Queue<Runnable> later = new ArrayDeque<>();
    private final byte[] file = snapshot();
    @TempDir private Path dataDir;
    private long nanos;
    private Runnable inPause = () -> {};
    private Transfers transfers;

    private static byte[] snapshot() {
        byte[] database = new byte[1024];
        new Random(1).nextBytes(database);
        return ByteBuffer.allocate(1056)
                .put(database)
                .put(SavedSnapshot.sha256().digest(database))
                .array();
    }

    @BeforeEach
    void open() {
        transfers =
                new Transfers(
                        new ThrottledDisk(new LinuxDisk(), TestClock.STOPPED, _ -> inPause.run()),
                        dataDir,
                        TestClock.ofNanos(() -> nanos),
                        new Random(1),
                        later::add,
                        QuietLog.create());
    }

    @AfterEach
    void close() {
        transfers.close();
    }

    private void write(String id, int from, int to) throws Exception {
        var _ =
                transfers.write(
                        id,
                        from,
                        Base64.getEncoder().encodeToString(Arrays.copyOfRange(file, from, to)));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 1024, 1030})
    void aPieceMayEndAnywhere(int cut) throws Exception {
        String id = transfers.beginUpload(file.length).id();
        write(id, 0, cut);
        write(id, cut, file.length);
        try (Upload upload = transfers.take(id)) {
            assertThat(upload.path()).hasBinaryContent(file);
        }
        assertThat(KeyspaceAdmin.uploadsFolder(dataDir)).isEmptyDirectory();
    }

    @Test
    void aGapOrAMissingEndRemovesTheUpload() throws Exception {
        String gap = transfers.beginUpload(file.length).id();
        assertThatThrownBy(() -> write(gap, 10, 20)).hasMessageContaining("at offset 0");
        String cut = transfers.beginUpload(file.length).id();
        write(cut, 0, 1024);
        assertThatThrownBy(() -> transfers.take(cut)).hasMessageContaining("not complete");
        assertThat(KeyspaceAdmin.uploadsFolder(dataDir)).isEmptyDirectory();
    }

    @Test
    void onlyAnIdleUploadExpires() throws Exception {
        String id = transfers.beginUpload(file.length).id();
        nanos += Transfers.IDLE_TIMEOUT_NANOS - 1;
        write(id, 0, 10);
        nanos += Transfers.IDLE_TIMEOUT_NANOS - 1;
        later.remove().run();
        assertThat(KeyspaceAdmin.uploadsFolder(dataDir)).isNotEmptyDirectory();
        nanos++;
        later.remove().run();
        assertThat(KeyspaceAdmin.uploadsFolder(dataDir)).isEmptyDirectory();
        assertThat(later).isEmpty();
        assertThatThrownBy(() -> write(id, 10, 20)).hasMessageContaining("idle");
    }

    @Test
    void anUploadBeginsWhileAnotherOnePauses() throws Exception {
        byte[] piece = new byte[1 << 20];
        String id = transfers.beginUpload(piece.length + 32).id();
        try (ExecutorService other = Executors.newSingleThreadExecutor()) {
            inPause =
                    () ->
                            assertThat(other.submit(() -> transfers.beginUpload(file.length)))
                                    .succeedsWithin(Duration.ofSeconds(30));
            var _ = transfers.write(id, 0, Base64.getEncoder().encodeToString(piece));
        }
        assertThat(KeyspaceAdmin.uploadsFolder(dataDir).toFile().list()).hasSizeGreaterThan(1);
    }

    @Test
    void theSpaceIsCheckedFirst() {
        assertThatThrownBy(() -> transfers.beginUpload((1L << 60) + 32))
                .hasMessageContaining("must stay free");
        assertThat(dataDir).isEmptyDirectory();
    }

    @Test
    void transfersAtATimeHaveALimit() throws Exception {
        for (int i = 0; i < 8; i++) {
            var _ = transfers.beginUpload(file.length);
        }
        assertThatThrownBy(() -> transfers.beginUpload(file.length))
                .hasMessageContaining("already transfers 8");
    }
}
