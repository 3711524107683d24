package dev.plinth.jmh.pagestore;

import java.nio.file.Path;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.CompressionType;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Snapshot;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;

/**
 * Runs the operations of {@link StoreComparison} on RocksDB, which has a log and a tree of sorted
 * files. A read transaction is a snapshot.
 */
final class RocksStore implements Store {
    static final String DESCRIPTION =
            "called through JNI, with a cache for all records, Bloom filters and no compression. It"
                    + " is fully compacted before the reads. Its writes only reach its log and its"
                    + " memory, and their later compaction is not timed";

    private static final long CACHE_BYTES = 1L << 30;
    private static final int FILTER_BITS_PER_KEY = 10;

    /** The size of the largest values in the comparison. */
    private static final int VALUE_BYTES_MAX = 4096;

    static {
        RocksDB.loadLibrary();
    }

    private final LRUCache cache = new LRUCache(CACHE_BYTES);
    private final BloomFilter filter = new BloomFilter(FILTER_BITS_PER_KEY);
    private final Options options =
            new Options()
                    .setCreateIfMissing(true)
                    .setCompressionType(CompressionType.NO_COMPRESSION)
                    .setTableFormatConfig(
                            new BlockBasedTableConfig()
                                    .setBlockCache(cache)
                                    .setFilterPolicy(filter));
    private final WriteOptions writeOptions = new WriteOptions();
    private final RocksDB database;

    private interface Call<T> {
        T run() throws RocksDBException;
    }

    /** Adds the put or delete of the record at a position to a batch. */
    private interface Change {
        void add(WriteBatch batch, long position) throws RocksDBException;
    }

    RocksStore(Path directory, boolean isDurable) {
        writeOptions.setSync(isDurable);
        database = unchecked(() -> RocksDB.open(options, directory.toString()));
    }

    private static <T> T unchecked(Call<T> call) {
        try {
            return call.run();
        } catch (RocksDBException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    public void put(Records records, long from, long to) {
        write(from, to, (batch, i) -> batch.put(records.key(i), records.value()));
    }

    @Override
    public void delete(Records records, long from, long to) {
        write(from, to, (batch, i) -> batch.delete(records.key(i)));
    }

    private void write(long from, long to, Change change) {
        try (WriteBatch batch = new WriteBatch()) {
            for (long i = from; i < to; i++) {
                change.add(batch, i);
            }
            database.write(writeOptions, batch);
        } catch (RocksDBException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    public long getInOneTransaction(Records records, long from, long to) {
        Snapshot snapshot = database.getSnapshot();
        try (ReadOptions readOptions = new ReadOptions()) {
            return unchecked(() -> get(readOptions.setSnapshot(snapshot), records, from, to));
        } finally {
            database.releaseSnapshot(snapshot);
        }
    }

    /** Uses no snapshot, because a single get is atomic by itself. */
    @Override
    public long getEach(Records records, long from, long to) {
        try (ReadOptions readOptions = new ReadOptions()) {
            return unchecked(() -> get(readOptions, records, from, to));
        }
    }

    private long get(ReadOptions readOptions, Records records, long from, long to)
            throws RocksDBException {
        byte[] value = new byte[VALUE_BYTES_MAX];
        long sum = 0;
        for (long i = from; i < to; i++) {
            int length = database.get(readOptions, records.key(i), value);
            if (length == RocksDB.NOT_FOUND) {
                throw new IllegalStateException("record " + records.numberAt(i) + " is missing");
            }
            sum += Records.digest(value, length);
        }
        return sum;
    }

    @Override
    public long copyEach(Records records, long from, long to) {
        return unchecked(() -> {
            long sum = 0;
            for (long i = from; i < to; i++) {
                byte[] value = database.get(records.key(i));
                sum += Records.digest(value, value.length);
            }
            return sum;
        });
    }

    @Override
    public long scan() {
        byte[] key = new byte[Records.KEY_BYTES];
        byte[] value = new byte[VALUE_BYTES_MAX];
        long checksum = 0;
        try (RocksIterator iterator = database.newIterator()) {
            for (iterator.seekToFirst(); iterator.isValid(); iterator.next()) {
                iterator.key(key);
                int length = iterator.value(value);
                checksum =
                        Records.addToChecksum(
                                checksum, Records.numberOf(key), Records.digest(value, length));
            }
        }
        return checksum;
    }

    @Override
    public Runnable beginReader() {
        Snapshot snapshot = database.getSnapshot();
        return () -> database.releaseSnapshot(snapshot);
    }

    @Override
    public void finishWrites() {
        try {
            database.syncWal();
            database.pauseBackgroundWork(); // waits for running flushes and compactions
            database.continueBackgroundWork();
        } catch (RocksDBException e) {
            throw new IllegalStateException(e);
        }
    }

    /**
     * Compacts the database before closing it, so that its files are as small and as fast to read
     * as possible.
     */
    @Override
    public void close() {
        try (cache;
                filter;
                options;
                writeOptions;
                database) {
            database.compactRange();
        } catch (RocksDBException e) {
            throw new IllegalStateException(e);
        }
    }
}
