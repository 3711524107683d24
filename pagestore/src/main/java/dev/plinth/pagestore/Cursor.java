package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.ScanWindow;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.tree.IntactKeys;
import dev.plinth.pagestore.tree.TreeCursor;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/**
 * A position in a bucket that moves in key order. Belongs to one thread. In a read transaction,
 * moving it allocates nothing for each element.
 *
 * <p>A new cursor has no <em>position</em> until {@link #first}, {@link #last} or a seek. It is
 * <em>on an element</em> only if its last move has returned true and the bucket has not changed
 * since. Otherwise, the methods that return the key or the value throw.
 *
 * <p>At the end, {@link #next} returns false, but the cursor keeps its position. {@link #previous}
 * then moves to the second-last element. The same applies at the start. A seek past the last key
 * leaves the cursor after the last element.
 *
 * <p>Any change to the bucket, by this cursor or otherwise, means that the cursor is no longer on
 * an element. The next step then moves to the nearest key after or before its old position.
 *
 * <p>A cursor is valid as long as its {@link Bucket}, and then throws the same exceptions.
 */
public final class Cursor {
    private final Bucket bucket;
    private final Transaction transaction;
    private final boolean isWritable;
    private final TreeCursor cursor;

    Cursor(Bucket bucket, @Nullable ScanWindow window, @Nullable UsedPages usedPages) {
        this.bucket = bucket;
        this.transaction = bucket.transaction();
        this.isWritable = bucket.tree().isWritable();
        this.cursor =
                new TreeCursor(
                        bucket.tree(),
                        window,
                        usedPages == null ? null : usedPages.listenerFor(bucket));
    }

    /** Moves to the first element. Returns false if the bucket is empty. */
    public boolean first() {
        requireValid();
        return cursor.first();
    }

    /** Moves to the last element. Returns false if the bucket is empty. */
    public boolean last() {
        requireValid();
        return cursor.last();
    }

    /**
     * Moves to the first element whose key is equal to or greater than the given one. Returns false
     * if there is none.
     */
    public boolean seek(byte[] key) {
        requireValid();
        return cursor.seek(key, key.length);
    }

    /**
     * Moves to the last element whose key is equal to or less than the given one. Returns false if
     * there is none; to go on in that case, call {@link #first}.
     */
    public boolean seekFloor(byte[] key) {
        if (!seek(key)) {
            return cursor.last();
        }
        int order =
                Bytes.compare(
                        cursor.segment(), cursor.keyOffset(), cursor.keySize(), key, key.length);
        return order == 0 || cursor.previous();
    }

    /**
     * Seeks as {@link #seek(byte[])} does, but passes over damaged pages, so that a scan can
     * continue after one. It works only in a read transaction.
     *
     * @throws DatabaseException.Corrupted if the bucket's root is damaged
     */
    public boolean seekIntact(byte[] key) {
        requireValid();
        if (isWritable) {
            throw new IllegalStateException("only for a read transaction");
        }
        byte[] intact = IntactKeys.firstAtOrAfter(bucket.tree(), key);
        return intact != null && seek(intact);
    }

    /** Seeks as {@link #seek(byte[])} does, for a key in a segment. */
    public boolean seek(MemorySegment key) {
        return seek(key.toArray(ValueLayout.JAVA_BYTE));
    }

    /**
     * Moves to the next element. Returns false if there is none, or if the cursor has no position.
     */
    public boolean next() {
        requireValid();
        return cursor.next();
    }

    /**
     * Moves to the previous element. Returns false if there is none, or if the cursor has no
     * position.
     */
    public boolean previous() {
        requireValid();
        return cursor.previous();
    }

    /** The key, as a slice that is valid until the transaction ends. */
    public MemorySegment key() {
        requireElement();
        return slice(cursor.keyOffset(), cursor.keySize());
    }

    /**
     * The value, as a slice that is valid until the transaction ends. The element must not be a
     * bucket.
     */
    public MemorySegment value() {
        requireElement();
        requireValue();
        return slice(cursor.valueOffset(), cursor.valueSize());
    }

    private MemorySegment slice(long offset, int length) {
        return transaction instanceof WriteTransaction writer
                ? writer.slice(cursor.segment(), offset, length)
                : transaction.memory().slice(offset, length);
    }

    /** Copies the key to a new array. */
    public byte[] keyBytes() {
        requireElement();
        return cursor.keyBytes();
    }

    /** Copies the value to a new array. The element must not be a bucket. */
    public byte[] valueBytes() {
        requireElement();
        requireValue();
        return Bytes.copy(cursor.segment(), cursor.valueOffset(), cursor.valueSize());
    }

    /** Points the view to the key. */
    public void key(ByteView view) {
        requireElement();
        view.set(transaction, cursor.segment(), cursor.keyOffset(), cursor.keySize());
    }

    /** Points the view to the value. The element must not be a bucket. */
    public void value(ByteView view) {
        requireElement();
        requireValue();
        long keyOffset = cursor.keyOffset(); // the value follows the key
        view.set(transaction, cursor.segment(), keyOffset + cursor.keySize(), cursor.valueSize());
    }

    /** Whether the element is a bucket. */
    public boolean isBucket() {
        requireElement();
        return cursor.isBucket();
    }

    /**
     * Deletes the element. After that, {@link #next} moves to its successor and {@link #previous}
     * to its predecessor. Does nothing if the cursor is not on an element, as after any change to
     * the bucket. Throws if the cursor has no position, or the element is a bucket.
     */
    public void delete() {
        requireValid();
        if (!isWritable) {
            throw new DatabaseException.TransactionNotWritable();
        }
        if (!cursor.isPositioned()) {
            throw new IllegalStateException("the cursor has no position yet");
        }
        if (cursor.isOnElement()) {
            if (cursor.isBucket()) {
                throw new DatabaseException.IncompatibleValue();
            }
            bucket.delete(cursor.keyBytes());
        }
    }

    /** A scan calls this three times for each key, and a reader's bucket cannot be deleted. */
    private void requireValid() {
        transaction.requireOpen();
        if (isWritable) {
            bucket.requireValid();
        }
    }

    private void requireElement() {
        requireValid();
        if (!cursor.isOnElement()) {
            throw new IllegalStateException("the cursor is not on an element");
        }
    }

    private void requireValue() {
        if (cursor.isBucket()) {
            throw new DatabaseException.IncompatibleValue();
        }
    }
}
