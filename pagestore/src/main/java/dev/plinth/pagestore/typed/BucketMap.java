package dev.plinth.pagestore.typed;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Transaction;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A bucket as a sorted map. It is valid as long as its bucket, and the same threads may use it. The
 * keys and values that it returns are copies, so they outlive the transaction.
 *
 * <p>Reads skip nested buckets. Changes throw the same exceptions as those of {@link Bucket}, for
 * example for a key of zero bytes.
 *
 * @param <K> the type of the keys
 * @param <V> the type of the values
 */
public final class BucketMap<K, V> {
    final Bucket bucket;
    final Codec<K> keyCodec;
    final Codec<V> valueCodec;

    private BucketMap(Bucket bucket, Codec<K> keyCodec, Codec<V> valueCodec) {
        this.bucket = bucket;
        this.keyCodec = keyCodec;
        this.valueCodec = valueCodec;
    }

    /** A view of any bucket. */
    public static <K, V> BucketMap<K, V> of(Bucket bucket, Codec<K> keyCodec, Codec<V> valueCodec) {
        return new BucketMap<>(bucket, keyCodec, valueCodec);
    }

    /**
     * A view of the top-level bucket with this name, which is stored as UTF-8. A write transaction
     * creates the bucket if it does not exist.
     *
     * @throws DatabaseException.BucketNotFound if a read transaction has no such bucket
     */
    public static <K, V> BucketMap<K, V> open(
            Transaction transaction, String name, Codec<K> keyCodec, Codec<V> valueCodec) {
        byte[] bytes = Codec.STRING.encode(name);
        Bucket bucket =
                transaction instanceof WriteTransaction writer
                        ? writer.createBucketIfMissing(bytes)
                        : transaction.bucket(bytes);
        if (bucket == null) {
            throw new DatabaseException.BucketNotFound();
        }
        return of(bucket, keyCodec, valueCodec);
    }

    /** The bucket that this is a view of. */
    public Bucket bucket() {
        return bucket;
    }

    /** The value of a key, or null if there is none. */
    public @Nullable V get(K key) {
        byte[] value = bucket.getBytes(keyCodec.encode(key));
        return value == null ? null : valueCodec.decode(value);
    }

    /** The value of a key, or {@code fallback} if there is none. */
    public V getOrDefault(K key, V fallback) {
        V value = get(key);
        return value == null ? fallback : value;
    }

    /** Inserts or replaces a value. */
    public void put(K key, V value) {
        bucket.put(keyCodec.encode(key), valueCodec.encode(value));
    }

    /** Inserts a value unless its key has one. Returns whether it has inserted it. */
    public boolean putIfAbsent(K key, V value) {
        return bucket.putIfAbsent(keyCodec.encode(key), valueCodec.encode(value));
    }

    /** Deletes a key. Does nothing if it does not exist. */
    public void delete(K key) {
        bucket.delete(keyCodec.encode(key));
    }

    /** Deletes all entries. The map stays valid, and nested buckets stay as they are. */
    public void clear() {
        bucket.clear();
    }

    /** The entry with the greatest key that is not above this one, or null. */
    public Map.@Nullable Entry<K, V> floor(K key) {
        return entries().through(key).reversed().first();
    }

    /** The entry with the least key that is not below this one, or null. */
    public Map.@Nullable Entry<K, V> ceiling(K key) {
        return entries().from(key).first();
    }

    /** All entries in ascending order. The result can be narrowed and reversed. */
    public Entries<K, V> entries() {
        return new Entries<>(
                this, /* start= */ new byte[0], /* end= */ null, /* isReversed= */ false);
    }
}
