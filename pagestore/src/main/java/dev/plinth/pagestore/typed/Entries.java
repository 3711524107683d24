package dev.plinth.pagestore.typed;

import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import java.util.Arrays;
import java.util.Iterator;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * A range of a {@link BucketMap}'s entries, in one direction. Immutable: methods such as {@link
 * #from} and {@link #before} return a narrower range. They refer to the ascending order of the
 * keys, even if the range is reversed.
 *
 * <p>Iterators and streams read the bucket as they advance, so use them before the transaction
 * ends. They need not be closed. A write transaction may change the bucket meanwhile; they then
 * continue after the last entry that they have read. {@code hasNext} reads the entry that {@code
 * next} returns. If the bucket is deleted, they throw {@link DatabaseException.BucketNotFound}.
 *
 * @param <K> the type of the keys
 * @param <V> the type of the values
 */
public final class Entries<K, V> implements Iterable<Map.Entry<K, V>> {
    private final BucketMap<K, V> map;

    /** The least key of the range. */
    private final byte[] start;

    /** The least key above the range, or null if there is no upper bound. */
    private final byte @Nullable [] end;

    private final boolean isReversed;

    Entries(BucketMap<K, V> map, byte[] start, byte @Nullable [] end, boolean isReversed) {
        this.map = map;
        this.start = start;
        this.end = end;
        this.isReversed = isReversed;
    }

    /** The entries with this key or a greater one. */
    public Entries<K, V> from(K key) {
        return startingAt(encode(key));
    }

    /** The entries with a greater key. */
    public Entries<K, V> after(K key) {
        return startingAt(successor(encode(key)));
    }

    /** The entries with a lesser key. */
    public Entries<K, V> before(K key) {
        return endingAt(encode(key));
    }

    /** The entries with this key or a lesser one. */
    public Entries<K, V> through(K key) {
        return endingAt(successor(encode(key)));
    }

    /** The entries whose key's bytes begin with those of the prefix. */
    public Entries<K, V> withPrefix(K prefix) {
        byte[] bytes = encode(prefix);
        // To get the end of the range, drop the prefix's trailing 0xFF bytes and increment its last
        // byte. If no byte is left, there is no upper bound.
        int length = bytes.length;
        while (length > 0 && bytes[length - 1] == (byte) 0xFF) {
            length--;
        }
        if (length == 0) {
            return startingAt(bytes);
        }
        byte[] above = Arrays.copyOf(bytes, length);
        above[length - 1]++;
        return startingAt(bytes).endingAt(above);
    }

    /** The same entries in the opposite direction. */
    public Entries<K, V> reversed() {
        return new Entries<>(map, start, end, !isReversed);
    }

    /** The first entry in this direction, or null if the range is empty. */
    public Map.@Nullable Entry<K, V> first() {
        Iterator<Map.Entry<K, V>> entries = iterator();
        return entries.hasNext() ? entries.next() : null;
    }

    /** An iterator for one thread. In a write transaction, it can remove entries. */
    @Override
    public Iterator<Map.Entry<K, V>> iterator() {
        return new EntryIterator();
    }

    @Override
    public Spliterator<Map.Entry<K, V>> spliterator() {
        return Spliterators.spliteratorUnknownSize(
                iterator(), Spliterator.ORDERED | Spliterator.NONNULL);
    }

    /** A sequential stream. */
    public Stream<Map.Entry<K, V>> stream() {
        return StreamSupport.stream(spliterator(), /* parallel= */ false);
    }

    /** Encodes a key. Returns a copy, because the bytes may be an array that the caller reuses. */
    private byte[] encode(K key) {
        return map.keyCodec.encode(key).clone();
    }

    /** Returns the least key that is greater than this one, by appending a zero byte. */
    private static byte[] successor(byte[] key) {
        return Arrays.copyOf(key, key.length + 1);
    }

    private Entries<K, V> startingAt(byte[] key) {
        return Arrays.compareUnsigned(key, start) > 0
                ? new Entries<>(map, key, end, isReversed)
                : this;
    }

    private Entries<K, V> endingAt(byte[] key) {
        return isBelowEnd(key) ? new Entries<>(map, start, key, isReversed) : this;
    }

    private boolean isBelowEnd(byte[] key) {
        return end == null || Arrays.compareUnsigned(key, end) < 0;
    }

    private final class EntryIterator implements Iterator<Map.Entry<K, V>> {
        private final Cursor cursor = map.bucket.cursor();
        private boolean hasStarted;
        private boolean hasEnded;

        /** The key and the value that {@link #hasNext} has read ahead. */
        private Map.@Nullable Entry<byte[], byte[]> nextEntry;

        /** The key that {@link #next} has returned last; null if there is none to remove. */
        private byte @Nullable [] lastReturnedKey;

        @Override
        public boolean hasNext() {
            map.bucket.requireValid();
            while (nextEntry == null && !hasEnded) {
                byte[] key = advanceCursor() ? cursor.keyBytes() : null;
                if (key == null || Arrays.compareUnsigned(key, start) < 0 || !isBelowEnd(key)) {
                    hasEnded = true;
                } else if (!cursor.isBucket()) {
                    nextEntry = Map.entry(key, cursor.valueBytes());
                }
            }
            return nextEntry != null;
        }

        private boolean advanceCursor() {
            if (hasStarted) {
                return isReversed ? cursor.previous() : cursor.next();
            }
            hasStarted = true;
            if (!isReversed) {
                return cursor.seek(start);
            }
            return (end != null && cursor.seek(end)) ? cursor.previous() : cursor.last();
        }

        @Override
        public Map.Entry<K, V> next() {
            Map.Entry<byte[], byte[]> entry = hasNext() ? nextEntry : null;
            if (entry == null) {
                throw new NoSuchElementException();
            }
            nextEntry = null;
            byte[] key = entry.getKey();
            // The decoder may give its array to the caller, who may change it.
            lastReturnedKey =
                    map.bucket.transaction() instanceof WriteTransaction ? key.clone() : key;
            return Map.entry(map.keyCodec.decode(key), map.valueCodec.decode(entry.getValue()));
        }

        @Override
        public void remove() {
            if (lastReturnedKey == null) {
                throw new IllegalStateException("call next before each remove");
            }
            map.bucket.delete(lastReturnedKey);
            lastReturnedKey = null;
        }
    }
}
