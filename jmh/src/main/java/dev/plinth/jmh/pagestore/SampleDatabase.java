package dev.plinth.jmh.pagestore;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.function.LongSupplier;

/** A database with a member's options and the keys of {@link SampleData}, for JMH benchmarks. */
final class SampleDatabase implements AutoCloseable {
    static final byte[] BUCKET = "bench".getBytes(StandardCharsets.US_ASCII);

    /** etcd's options, but without reading the whole file into memory when it is mapped. */
    private static final Options OPTIONS = Options.etcd().withPopulate(false);

    private final Path path;
    private Database database;

    SampleDatabase(Path directory) {
        this.path = directory.resolve("plinth.db");
        this.database = Database.open(new LinuxDisk(), path, OPTIONS);
    }

    Database database() {
        return database;
    }

    /** Puts a value under all keys. */
    void fill(byte[] value) {
        long[] next = {0};
        while (next[0] < SampleData.KEY_COUNT) {
            put(/* count= */ 10_000, /* fillFactor= */ 0.9, () -> next[0]++, value);
        }
    }

    /**
     * Puts a value under {@code count} keys in one transaction.
     *
     * @param fillFactor how full pages become when they are split, from 0 to 1
     */
    void put(int count, double fillFactor, LongSupplier keyNumbers, byte[] value) {
        byte[] key = new byte[SampleData.KEY_BYTES];
        database.update(transaction -> {
            Bucket bucket = transaction.createBucketIfMissing(BUCKET);
            bucket.setFillPercent(fillFactor);
            for (int i = 0; i < count; i++) {
                SampleData.writeKey(keyNumbers.getAsLong(), key);
                bucket.put(key, value);
            }
        });
    }

    /** Opens the file again, and sets whether commits are durable from now on. */
    void reopen(boolean durable) {
        // Sync now, or the first durable commit would also wait for all earlier writes.
        database.sync();
        database.close();
        Durability mode = durable ? Durability.EVERY_COMMIT : Durability.NEVER;
        database = Database.open(new LinuxDisk(), path, OPTIONS.withDurability(mode));
    }

    @Override
    public void close() {
        database.close();
    }
}
