package dev.plinth.jmh.pagestore;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Objects;

/** Runs the operations of {@link StoreComparison} on Plinth's page store. */
final class PlinthStore implements Store {
    static final String DESCRIPTION =
            "the page store with its default options. Without syncs, its large commits write"
                    + " through a mapping if the file is on ext4";

    private static final byte[] BUCKET = "bench".getBytes(StandardCharsets.US_ASCII);

    private final Database database;

    PlinthStore(Path directory, boolean isDurable) {
        Options options =
                isDurable
                        ? Options.defaults()
                        : Options.defaults().withDurability(Durability.NEVER);
        database = Database.open(new LinuxDisk(), directory.resolve("plinth.db"), options);
        database.update(transaction -> transaction.createBucketIfMissing(BUCKET));
    }

    @Override
    public void put(Records records, long from, long to) {
        database.update(transaction -> {
            Bucket bucket = Objects.requireNonNull(transaction.bucket(BUCKET));
            for (long i = from; i < to; i++) {
                bucket.put(records.key(i), records.value());
            }
        });
    }

    @Override
    public void delete(Records records, long from, long to) {
        database.update(transaction -> {
            Bucket bucket = Objects.requireNonNull(transaction.bucket(BUCKET));
            for (long i = from; i < to; i++) {
                bucket.delete(records.key(i));
            }
        });
    }

    /** Gets all records in one transaction, and returns the sum of their digests. */
    @Override
    public long getInOneTransaction(Records records, long from, long to) {
        ByteView value = new ByteView();
        long sum = 0;
        try (ReadTransaction transaction = database.beginRead()) {
            Bucket bucket = bucket(transaction);
            for (long i = from; i < to; i++) {
                sum += getDigest(bucket, records.key(i), value);
            }
        }
        return sum;
    }

    @Override
    public long getEach(Records records, long from, long to) {
        ByteView value = new ByteView();
        long sum = 0;
        for (long i = from; i < to; i++) {
            try (ReadTransaction transaction = database.beginRead()) {
                sum += getDigest(bucket(transaction), records.key(i), value);
            }
        }
        return sum;
    }

    @Override
    public long copyEach(Records records, long from, long to) {
        long sum = 0;
        for (long i = from; i < to; i++) {
            try (ReadTransaction transaction = database.beginRead()) {
                byte[] value = Objects.requireNonNull(bucket(transaction).getBytes(records.key(i)));
                sum += Records.digest(value, value.length);
            }
        }
        return sum;
    }

    @Override
    public long scan() {
        ByteView key = new ByteView();
        ByteView value = new ByteView();
        long checksum = 0;
        try (ReadTransaction transaction = database.beginRead()) {
            Cursor cursor = bucket(transaction).cursor();
            for (boolean more = cursor.first(); more; more = cursor.next()) {
                cursor.key(key);
                cursor.value(value);
                checksum =
                        Records.addToChecksum(
                                checksum,
                                key.getLongBigEndian(Records.NUMBER_OFFSET),
                                digest(value));
            }
        }
        return checksum;
    }

    private static Bucket bucket(ReadTransaction transaction) {
        return Objects.requireNonNull(transaction.bucket(BUCKET));
    }

    private static long getDigest(Bucket bucket, byte[] key, ByteView value) {
        if (!bucket.get(key, value)) {
            throw new IllegalStateException("record " + Records.numberOf(key) + " is missing");
        }
        return digest(value);
    }

    /**
     * What a value adds to a checksum, as in {@link Records#digest}: its first eight bytes plus its
     * length.
     */
    private static long digest(ByteView value) {
        return value.getLongBigEndian(0) + value.length();
    }

    /** Begins a read transaction, and returns the action that ends it. */
    @Override
    public Runnable beginReader() {
        return database.beginRead()::close;
    }

    @Override
    public void finishWrites() {
        database.sync();
    }

    @Override
    public void close() {
        database.close();
    }
}
