package dev.plinth.mvcc.backend;

import dev.plinth.mvcc.codec.Crc32c;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Scan;
import dev.plinth.pagestore.Transaction;
import java.util.Arrays;
import java.util.Set;
import java.util.TreeSet;

/**
 * Computes the CRC-32C of the whole database, for etcd's call Maintenance.Hash. For each bucket,
 * sorted by name, it covers the name, then all keys and values in order. It skips the entries that
 * may differ between members.
 */
public final class BackendHash {
    private static final Set<byte[]> IGNORED_IN_META = ignored();

    private BackendHash() {}

    private static Set<byte[]> ignored() {
        Set<byte[]> keys = new TreeSet<>(Arrays::compareUnsigned);
        keys.add(MetaKeys.consistentIndex());
        keys.add(MetaKeys.term());
        keys.add(MetaKeys.storageVersion());
        return keys;
    }

    /** Computes the hash of the state that a transaction sees. */
    public static long of(Transaction read) {
        try (Scan scan = new Scan()) {
            return of(read, scan);
        }
    }

    private static long of(Transaction read, Scan scan) {
        Crc32c crc = new Crc32c();
        ByteView view = new ByteView();
        Cursor names = read.root().cursor();
        for (boolean more = names.first(); more; more = names.next()) {
            byte[] name = names.keyBytes();
            crc.update(name);
            Bucket bucket = read.bucket(name);
            if (bucket == null) {
                continue;
            }
            boolean isMeta = Arrays.equals(name, SchemaBucket.META.nameBytes());
            Cursor cursor = scan.cursor(bucket);
            for (boolean hasEntry = cursor.first(); hasEntry; hasEntry = cursor.next()) {
                if (isMeta && IGNORED_IN_META.contains(cursor.keyBytes())) {
                    continue;
                }
                cursor.key(view);
                crc.update(view.segment(), view.offset(), view.length());
                cursor.value(view);
                crc.update(view.segment(), view.offset(), view.length());
                Paced.betweenSteps(); // may pause, so that other threads get the core
            }
        }
        return crc.value();
    }
}
