package dev.plinth.keyspaces.catalog;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * The rows of the main store's database in which the catalog is stored. A row becomes durable
 * together with the index of the log entry that has written it.
 */
public interface CatalogRows {
    /**
     * The prefix of the keys of the catalog's rows, which are in the bucket {@code cluster}. etcd
     * and earlier releases preserve such rows, and backups contain them. A new bucket would need a
     * new format of the backup.
     */
    String PREFIX = "plinthCatalog/";

    /** Returns all rows by their keys, without the prefix. */
    Map<String, ByteString> all();

    void put(String key, ByteString value);

    void delete(String key);

    static CatalogRows of(Supplier<Backend> backend) {
        return new CatalogRows() {
            @Override
            public Map<String, ByteString> all() {
                Map<String, ByteString> rows = new TreeMap<>();
                backend.get()
                        .forEach(
                                SchemaBucket.CLUSTER,
                                (key, value) -> {
                                    String text = new String(key, UTF_8);
                                    if (text.startsWith(PREFIX)) {
                                        rows.put(
                                                text.substring(PREFIX.length()),
                                                ByteString.copyFrom(value));
                                    }
                                });
                return rows;
            }

            @Override
            public void put(String key, ByteString value) {
                backend.get()
                        .put(
                                SchemaBucket.CLUSTER,
                                (PREFIX + key).getBytes(UTF_8),
                                value.toByteArray());
            }

            @Override
            public void delete(String key) {
                backend.get().delete(SchemaBucket.CLUSTER, (PREFIX + key).getBytes(UTF_8));
            }
        };
    }
}
