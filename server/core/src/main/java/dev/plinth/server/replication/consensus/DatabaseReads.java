package dev.plinth.server.replication.consensus;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.error.NotCachedException;
import java.util.function.Supplier;

/** Tells the loops what would wait for a read from the database file. No method waits itself. */
public interface DatabaseReads {
    /** See {@link Backend#oldestPageLoad}. */
    long oldestPageLoad();

    /** Whether a prefix has a quota. A write then reads the size of the pair that it replaces. */
    boolean hasPrefixQuotas();

    /** Whether the key's pair, if there is one, can be read without the disk. */
    boolean isCached(byte[] key);

    static DatabaseReads of(KeyValueStore store, Supplier<Backend> backend) {
        return new DatabaseReads() {
            @Override
            public long oldestPageLoad() {
                return backend.get().oldestPageLoad();
            }

            @Override
            public boolean hasPrefixQuotas() {
                return !store.quotas().isEmpty();
            }

            @Override
            public boolean isCached(byte[] key) {
                try (ReadView view = store.readCached()) {
                    var _ = view.range(RangeQuery.ofKey(key));
                    return true;
                } catch (NotCachedException | DatabaseException | StoreCorruptedException _) {
                    // The apply loop deals with damage, if the entry really needs the pair.
                    return false;
                }
            }
        };
    }
}
