package dev.plinth.pagestore.file;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The first sync of a checkpoint fails. */
class FailedCheckpointTest {
    private static final Path FOLDER = Path.of("/data");
    private static final Options OPTIONS =
            Options.etcd()
                    .withInitialMapBytes(16 << 20)
                    .withDurability(Durability.AT_CHECKPOINT)
                    .withPopulate(false);

    private final SimulatedDisk disk = new SimulatedDisk();
    private Database database;

    @BeforeEach
    void changeAndFailTheNextSync() {
        disk.makeDurableDirectory(FOLDER);
        database = Database.open(disk, FOLDER.resolve("db"), OPTIONS);
        database.update(write -> write.createBucketIfMissing("b".getBytes(US_ASCII)));
        disk.faults().fail(CallKind.SYNC, 1, Errno.EIO);
    }

    @Test
    void closeReportsTheFailureAndClosesTheFile() {
        assertThatThrownBy(database::close)
                .isInstanceOf(DatabaseException.Failed.class)
                .hasMessageContaining("checkpoint");

        assertThat(disk.openFileCount()).isZero();
        assertThatThrownBy(database::beginRead).isInstanceOf(DatabaseException.NotOpen.class);
        database.close();
    }

    @Test
    void everyLaterCheckpointNamesTheFirstFailure() {
        Throwable first = catchThrowable(database::checkpoint);

        for (int i = 0; i < 3; i++) {
            assertThatThrownBy(database::checkpoint)
                    .isInstanceOf(DatabaseException.Failed.class)
                    .cause()
                    .isSameAs(first.getCause());
        }
        assertThatThrownBy(database::close)
                .hasMessageContaining("lost the commits")
                .cause()
                .isSameAs(first.getCause());
        assertThat(disk.openFileCount()).isZero();
        assertThatThrownBy(database::checkpoint).isInstanceOf(DatabaseException.Failed.class);
    }
}
