package dev.plinth.mvcc;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.mvcc.watch.History;
import dev.plinth.pagestore.Database;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoreHistoryTest {
    @Test
    void pageThatChangesAfterItsCheckGivesNoEvents(@TempDir Path folder) throws IOException {
        Path file = folder.resolve("db");
        Database database =
                Database.openWithChecksums(
                        new LinuxDisk(),
                        file,
                        Backend.databaseOptions().withInitialMapBytes(1 << 20));
        try (TestMember member =
                new TestMember(
                        Backend.open(database, BackendOptions.DEFAULT),
                        StoreOptions.DEFAULT,
                        LessorOptions.DEFAULT)) {
            member.put(new byte[] {'a'}, "balance=100".getBytes(ISO_8859_1), 0);
            member.put(new byte[] {'b'}, new byte[2000], 0);
            member.backend().forceCommit();
            History history = new StoreHistory(member.store());
            assertThat(history.read(2, _ -> true, 10, 1 << 20, 10).events()).hasSize(2);

            try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
                open.seek(Files.readString(file, ISO_8859_1).indexOf("balance=100"));
                open.write('v');
            }

            assertThatThrownBy(() -> history.read(2, _ -> true, 10, 1 << 20, 10))
                    .hasMessageContaining("checksum mismatch");
        }
    }
}
