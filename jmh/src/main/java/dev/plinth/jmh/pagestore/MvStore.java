package dev.plinth.jmh.pagestore;

import java.nio.file.Path;
import java.util.Objects;
import org.h2.mvstore.Cursor;
import org.h2.mvstore.MVMap;
import org.h2.mvstore.MVStore;
import org.h2.mvstore.type.ByteArrayDataType;

/**
 * Runs the operations of {@link StoreComparison} on H2's MVStore. MVStore has no read transactions,
 * so a reader registers its use of the current version, which the store must then keep.
 */
final class MvStore implements Store {
    static final String DESCRIPTION =
            "H2's store, with a cache that holds all records on the heap. It reuses free space at"
                    + " once, and its gets copy nothing";

    private static final int CACHE_MEGABYTES = 1024;

    private final MVStore store;
    private final MVMap<byte[], byte[]> map;
    private final boolean isDurable;

    MvStore(Path directory, boolean isDurable) {
        this.isDurable = isDurable;
        this.store =
                new MVStore.Builder()
                        .fileName(directory.resolve("mvstore").toString())
                        .autoCommitDisabled()
                        .autoCommitBufferSize(0)
                        .cacheSize(CACHE_MEGABYTES)
                        .open();
        store.setRetentionTime(0); // reuse free space at once
        this.map =
                store.openMap(
                        "bench",
                        new MVMap.Builder<byte[], byte[]>()
                                .keyType(ByteArrayDataType.INSTANCE)
                                .valueType(ByteArrayDataType.INSTANCE));
    }

    @Override
    public void put(Records records, long from, long to) {
        for (long i = from; i < to; i++) {
            map.put(records.key(i).clone(), records.value().clone()); // The map keeps the arrays.
        }
        commit();
    }

    @Override
    public void delete(Records records, long from, long to) {
        for (long i = from; i < to; i++) {
            map.remove(records.key(i));
        }
        commit();
    }

    private void commit() {
        store.commit();
        if (isDurable) {
            store.sync();
        }
    }

    @Override
    public long getInOneTransaction(Records records, long from, long to) {
        MVStore.TxCounter version = store.registerVersionUsage();
        try {
            return getEach(records, from, to);
        } finally {
            store.deregisterVersionUsage(version);
        }
    }

    /** Uses no transaction, because a single get is atomic by itself. */
    @Override
    public long getEach(Records records, long from, long to) {
        long sum = 0;
        for (long i = from; i < to; i++) {
            byte[] value = Objects.requireNonNull(map.get(records.key(i)));
            sum += Records.digest(value, value.length);
        }
        return sum;
    }

    /** Copies nothing, because the values that MVStore returns stay valid. */
    @Override
    public long copyEach(Records records, long from, long to) {
        return getEach(records, from, to);
    }

    @Override
    public long scan() {
        long checksum = 0;
        Cursor<byte[], byte[]> cursor = map.cursor(null); // from the first key
        while (cursor.hasNext()) {
            long number = Records.numberOf(cursor.next());
            byte[] value = cursor.getValue();
            checksum = Records.addToChecksum(checksum, number, Records.digest(value, value.length));
        }
        return checksum;
    }

    @Override
    public Runnable beginReader() {
        MVStore.TxCounter version = store.registerVersionUsage();
        return () -> store.deregisterVersionUsage(version);
    }

    @Override
    public void finishWrites() {
        store.sync();
    }

    @Override
    public void close() {
        store.close();
    }
}
