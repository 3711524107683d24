package dev.plinth.server.state.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchException;

import dev.plinth.pagestore.Database;
import dev.plinth.server.lifecycle.StartException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A start that finds the same damage again must recognize it, or the member crashes in a loop. */
class DamageExceptionTest {
    private static final int PAGE_BYTES = 4096;
    private static final int TRANSACTION_ID_OFFSET = 64;

    @TempDir Path dir;

    @Test
    void aTruncatedFileIsDamage() throws IOException {
        assertFoundAsDamage(file -> Arrays.copyOf(file, PAGE_BYTES));
    }

    @Test
    void aFileOfZerosIsDamage() throws IOException {
        assertFoundAsDamage(file -> new byte[file.length]);
    }

    @Test
    void wrongChecksumsInBothMetaPagesAreDamage() throws IOException {
        assertFoundAsDamage(file -> {
            file[TRANSACTION_ID_OFFSET] ^= 1;
            file[PAGE_BYTES + TRANSACTION_ID_OFFSET] ^= 1;
            return file;
        });
    }

    @Test
    void aFailureOfTheMachineIsNoDamage() {
        StartException failure =
                DamageException.forFailedStart("open", new IOException("no space"));
        assertThat(DamageException.isDamage(failure)).isFalse();
        assertThat(DamageException.findDatabaseDamage(failure)).isNull();
    }

    private void assertFoundAsDamage(UnaryOperator<byte[]> damage) throws IOException {
        Path file = dir.resolve("db");
        Database.open(file).close();
        Files.write(file, damage.apply(Files.readAllBytes(file)));
        Exception cause = catchException(() -> Database.open(file).close());

        StartException failure = DamageException.forFailedStart("open", cause);

        assertThat(DamageException.isDamage(failure)).isTrue();
        assertThat(DamageException.findDatabaseDamage(failure)).isEqualTo(cause.getMessage());
    }
}
