package dev.plinth.testing.examples;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PagestoreExampleTest {
    @Test
    void aTransactionChangesTheFileCompletelyOrNotAtAll(@TempDir Path folder) {
        Path file = folder.resolve("shop.db");
        try (Database database = Database.open(new LinuxDisk(), file, Options.defaults())) {
            database.update(transaction -> {
                Bucket stock = transaction.createBucketIfMissing(bytes("stock"));
                stock.put(bytes("pears"), bytes("3"));
                stock.put(bytes("apples"), bytes("12"));
            });
        }
        assertThatThrownBy(() -> sellOutAndFail(file))
                .isInstanceOf(DatabaseException.KeyRequired.class);

        assertThat(stock(file)).containsExactly(Map.entry("apples", "12"), Map.entry("pears", "3"));
    }

    private static void sellOutAndFail(Path file) {
        try (Database database = Database.open(new LinuxDisk(), file, Options.defaults());
                WriteTransaction transaction = database.beginWrite()) {
            Bucket stock = transaction.createBucketIfMissing(bytes("stock"));
            stock.delete(bytes("apples"));
            stock.put(bytes(""), bytes("0"));
            transaction.commit();
        }
    }

    private static Map<String, String> stock(Path file) {
        Map<String, String> found = new LinkedHashMap<>();
        Options readOnly = Options.defaults().withReadOnly(true);
        try (Database database = Database.open(new LinuxDisk(), file, readOnly);
                ReadTransaction transaction = database.beginRead()) {
            Cursor cursor = Objects.requireNonNull(transaction.bucket(bytes("stock"))).cursor();
            for (boolean more = cursor.first(); more; more = cursor.next()) {
                byte[] value = cursor.value().toArray(JAVA_BYTE);
                found.put(new String(cursor.keyBytes(), UTF_8), new String(value, UTF_8));
            }
        }
        return found;
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
