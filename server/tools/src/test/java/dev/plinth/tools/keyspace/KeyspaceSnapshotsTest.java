package dev.plinth.tools.keyspace;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.SnapshotResponse;
import dev.plinth.cli.Console;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.CRC32C;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class KeyspaceSnapshotsTest extends OnFakeCluster {
    @BeforeEach
    void save() {
        keyspace("create shop --port 3000");
        assertThat(keyspace("snapshot shop shop.db")).contains("Saved keyspace shop at shop.db");
    }

    @AfterEach
    void nothingIsLeftOver() {
        assertThat(folder.resolve("tmp")).isEmptyDirectory();
        Path uploads = first.folder.resolve("keyspaces/.uploads");
        if (Files.exists(uploads)) {
            assertThat(uploads).isEmptyDirectory();
        }
    }

    private long revision(String name) {
        return second.replica(name).services().state().store().currentRevision();
    }

    @Test
    void eachRestoreGoesBeyondTheLiveRevision() {
        assertThat(failing("restore shop --from shop.db")).contains("--confirm shop");
        assertThat(keyspace("restore shop --from shop.db --confirm shop"))
                .contains("revision 1000000001", "undelete shop --id a1");
        assertThat(revision("shop")).isEqualTo(1_000_000_001);
        keyspace("restore shop --from shop.db --confirm shop --bump-revision 5");
        assertThat(revision("shop")).isEqualTo(1_000_000_006);
    }

    @Test
    void aChangeWithASnapshotWarnsOnceOfAMemberThatCannotBeAsked() throws IOException {
        second.downgrade();
        assertThat(ctl("keyspace restore shop --from shop.db --confirm shop").err())
                .containsOnlyOnce("cannot ask member m2");
        assertThat(ctl("keyspace create copy --port 3001 --from shop.db").err())
                .containsOnlyOnce("cannot ask member m2");
    }

    @Test
    void aCreationKeepsTheRevisionOfAPackedSnapshot() throws IOException {
        keyspace("restore shop --from shop.db --confirm shop --bump-revision 41");
        keyspace("snapshot shop shop.db");
        try (OutputStream out =
                new GZIPOutputStream(Files.newOutputStream(folder.resolve("shop.gz")))) {
            Files.copy(folder.resolve("shop.db"), out);
        }
        keyspace("create plain --port 3001 --from shop.db");
        keyspace("create packed --port 3002 --from shop.gz");
        assertThat(revision("plain")).isEqualTo(revision("packed")).isEqualTo(42);
    }

    @Test
    void aMemberWithoutTheStreamSendsTheSameFileInPieces() {
        first.streamsSnapshots = false;

        keyspace("snapshot shop pieces.db");

        assertThat(folder.resolve("pieces.db")).hasSameBinaryContentAs(folder.resolve("shop.db"));
    }

    @Test
    void aStreamThatIsDamagedOrCutShortIsRefused() throws IOException {
        byte[] hash = new byte[32];
        CRC32C crc = new CRC32C();
        crc.update(1);
        crc.update(hash);
        byte[] checksum = ByteBuffer.allocate(4).putInt((int) crc.getValue()).array();

        assertThat(received(new byte[] {1}, hash, checksum)).isEqualTo(33);
        assertThatThrownBy(() -> received(new byte[] {2}, hash, checksum))
                .hasMessageContaining("has arrived damaged");
        assertThatThrownBy(() -> received(new byte[] {1}, hash))
                .hasMessageContaining("has arrived damaged");
    }

    private static long received(byte[]... blobs) throws IOException {
        OutputStream nowhere = OutputStream.nullOutputStream();
        Console console = Console.of(InputStream.nullInputStream(), nowhere, nowhere);
        try (StreamedSnapshot snapshot = new StreamedSnapshot(nowhere, console)) {
            for (byte[] blob : blobs) {
                snapshot.read(
                        SnapshotResponse.newBuilder().setBlob(ByteString.copyFrom(blob)).build());
            }
            return snapshot.verifiedSizeBytes();
        }
    }

    @Test
    void aRestartRemovesUploads() throws IOException {
        Files.writeString(
                Files.createDirectory(first.folder.resolve("keyspaces/.uploads")).resolve("1"),
                "part");
        first.admin.attach((_, _) -> {});
    }

    @Test
    void aLostMemberIsNamedAndTheOutcomeLeftOpen() {
        first.isLostInChange = true;
        assertThat(failing("create copy --port 3001 --from shop.db"))
                .contains("lost " + first.url(), "may still take effect");
    }

    @Test
    void aMemberLostInTheUploadIsNamedAndTheCommandCanBeRepeated() {
        first.beforePiece = FakeCluster::failAsLost;
        assertThat(failing("create copy --port 3001 --from shop.db"))
                .contains("lost " + first.url() + " during the transfer", "nothing was changed");
        assertThat(cluster.catalog.byName("copy")).isNull();

        first.beforePiece = () -> {};
        keyspace("create copy --port 3001 --from shop.db");
    }

    @Test
    void aMemberThatLosesItsQuorumDoesNotCountAsLost() {
        first.beforePiece = () -> first.main.member().failsReads = true;
        assertThat(failing("create copy --port 3001 --from shop.db"))
                .contains("the snapshot is uploaded")
                .endsWith("the main store has no quorum, so no keyspace can be changed\n")
                .doesNotContain("may still take effect");
    }

    @Test
    void aDamagedSnapshotChangesNothing() throws IOException {
        byte[] bytes = Files.readAllBytes(folder.resolve("shop.db"));
        bytes[5000] ^= 1;
        Files.write(folder.resolve("shop.db"), bytes);
        assertThat(failing("create copy --port 3001 --from shop.db")).contains("is damaged");
        assertThat(failing("restore shop --from shop.db --confirm shop")).contains("sha256");
        assertThat(failing("restore shop --from none.db")).contains("none.db: no such file");
        Files.write(folder.resolve("shop.db"), Arrays.copyOf(bytes, 5000));
        assertThat(failing("create copy --port 3001 --from shop.db"))
                .contains("shop.db does not end with a checksum: it is incomplete");
        assertThat(cluster.catalog.keyspaces()).hasSize(1);
    }
}
