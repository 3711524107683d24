package dev.plinth.server.state.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DataDirTest {
    @TempDir Path root;

    @Test
    void temporaryFilesAreDeletedOnlyAfterLockingTheDatabase() throws IOException, StartException {
        DataDir dir = new DataDir(new LinuxDisk(), root, null, QuietLog.create());
        dir.prepare();
        Path temporary = Files.createFile(dir.snap().resolve("tmp1"));
        dir.prepare();
        assertThat(temporary).exists();
        dir.removeLeftovers();
        assertThat(temporary).doesNotExist();
    }

    @Test
    void missingDirectoriesAboveTheLogAreCreated() throws IOException, StartException {
        Path wal = root.resolve("disk2/etcd/wal");
        new DataDir(new LinuxDisk(), root.resolve("data"), wal, QuietLog.create()).prepare();
        assertThat(wal).isEmptyDirectory();
        assertThat(Files.getPosixFilePermissions(wal.getParent()))
                .isEqualTo(PosixFilePermissions.fromString("rwx------"));
    }
}
