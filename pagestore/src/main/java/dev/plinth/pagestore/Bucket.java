package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.error.NotCachedException;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.tree.BucketTree;
import dev.plinth.pagestore.tree.BucketTree.Entry;
import dev.plinth.pagestore.tree.TreeSearch;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * An ordered set of keys, each with a value or a nested bucket. Keys are ordered as unsigned bytes;
 * a prefix comes before the longer key.
 *
 * <p>In a read transaction, any thread may use a bucket. In a write transaction, only the
 * transaction's thread may, and the same name always returns the same object.
 *
 * <p>A bucket copies the keys and values passed to it. The segments it returns are valid until the
 * transaction ends. In a write transaction, they also become invalid with the next change of the
 * bucket.
 *
 * <p>The object follows its bucket through a {@linkplain #moveBucket move}. After the end of the
 * transaction, reads and changes throw {@link DatabaseException.TransactionClosed}. Once the
 * bucket, or one that contains it, is deleted, they throw {@link DatabaseException.BucketNotFound},
 * even if a new bucket has the same name.
 */
public final class Bucket {
    /** Maximum length of a key or a bucket name in bytes. */
    public static final int KEY_BYTES_MAX = 32768;

    /** Maximum length of a value in bytes. */
    public static final int VALUE_BYTES_MAX = (1 << 31) - 2;

    private final Transaction transaction;
    private final BucketTree tree;

    /** The nested buckets that a write transaction has opened. */
    private final Map<byte[], Bucket> children;

    Bucket(Transaction transaction, BucketTree tree) {
        this.transaction = transaction;
        this.tree = tree;
        this.children =
                tree.isWritable() ? new TreeMap<>(Arrays::compareUnsigned) : Collections.emptyMap();
    }

    BucketTree tree() {
        return tree;
    }

    /** The transaction that this bucket belongs to. */
    public Transaction transaction() {
        return transaction;
    }

    /**
     * Throws unless this object can still be used.
     *
     * @throws DatabaseException.TransactionClosed if the transaction has ended
     * @throws DatabaseException.BucketNotFound if the bucket has been deleted
     */
    public void requireValid() {
        transaction.requireOpen();
        if (tree.isDeleted()) {
            throw new DatabaseException.BucketNotFound();
        }
    }

    // ---------------------------------------------------------------- reading

    /** A copy of the value of a key, or null if there is none. It outlives the transaction. */
    public byte @Nullable [] getBytes(byte[] key) {
        ByteView view = new ByteView();
        return get(key, view) ? view.toByteArray() : null;
    }

    /**
     * The value of a key, as a slice that is valid until the transaction ends. Null if there is
     * none.
     *
     * <p>Once a transaction has returned a slice, ending it takes many microseconds, because the
     * JVM must stop each thread briefly to invalidate the slices. That does not apply in {@link
     * Database#view}. In a short transaction, prefer {@link #getBytes} or a {@link ByteView}.
     */
    public @Nullable MemorySegment get(byte[] key) {
        return get(key, key.length);
    }

    /** Returns the value of a key as {@link #get(byte[])} does, for a key in a segment. */
    public @Nullable MemorySegment get(MemorySegment key) {
        if (isTooLongToExist(key)) {
            return null;
        }
        byte[] bytes = key.toArray(ValueLayout.JAVA_BYTE);
        return get(bytes, bytes.length);
    }

    private @Nullable MemorySegment get(byte[] key, int keyLength) {
        requireValid();
        if (!tree.isWritable()) {
            long element = tree.findElement(key, keyLength);
            if (element == TreeSearch.NOT_FOUND) {
                return null;
            }
            MemorySegment map = transaction.pages().map();
            if (LeafPage.isBucket(map, element)) {
                return null;
            }
            return transaction
                    .memory()
                    .slice(LeafPage.valueOffset(map, element), LeafPage.valueSize(map, element));
        }
        Entry entry = tree.find(key, keyLength);
        if (entry == null || entry.isBucket()) {
            return null;
        }
        return ((WriteTransaction) transaction)
                .slice(entry.segment(), entry.valueOffset(), entry.valueSize());
    }

    /**
     * Points the view to the value of a key. Allocates nothing in a read transaction.
     *
     * @return false if there is no such value; the view then stays unchanged
     */
    public boolean get(byte[] key, ByteView view) {
        return get(key, key.length, view, /* used= */ null, /* mayWait= */ true);
    }

    /**
     * Points the view to the value of a key, and adds the key's leaf page to {@code used}, so that
     * the caller can verify its checksum after copying the value. A commit checks its pages by
     * itself, so a write transaction adds nothing.
     *
     * <p>The branches above the leaf are not added. A damaged branch can hide the key or lead to an
     * older value of it. If that matters, use {@link #cursor(UsedPages)}.
     */
    public boolean get(byte[] key, ByteView view, UsedPages used) {
        return get(key, key.length, view, used, /* mayWait= */ true);
    }

    /**
     * Works as {@link #get(byte[], ByteView, UsedPages)} does, for a thread that must not wait for
     * the device. That needs {@link Database#loadPagesOutsideJava}, and a read transaction.
     *
     * @throws NotCachedException if a page on the way to the value is not in memory
     */
    public boolean getIfCached(byte[] key, ByteView view, UsedPages used) {
        return get(key, key.length, view, used, /* mayWait= */ false);
    }

    /**
     * Works as {@link #get(byte[], ByteView)} does, for a key in a segment. The key is copied to an
     * array that the view keeps for reuse.
     */
    public boolean get(MemorySegment key, ByteView view) {
        return !isTooLongToExist(key)
                && get(
                        view.copyToScratch(key),
                        (int) key.byteSize(),
                        view,
                        /* used= */ null,
                        /* mayWait= */ true);
    }

    /** Whether a key can be treated as missing without a copy, which might not fit an array. */
    private boolean isTooLongToExist(MemorySegment key) {
        requireValid();
        return key.byteSize() > KEY_BYTES_MAX;
    }

    private boolean get(
            byte[] key, int keyLength, ByteView view, @Nullable UsedPages used, boolean mayWait) {
        requireValid();
        if (!tree.isWritable()) {
            LongConsumer pageListener = used == null ? null : used.listenerFor(this);
            long element =
                    TreeSearch.find(
                            transaction.pages(),
                            tree.committedRootOffset(mayWait),
                            key,
                            keyLength,
                            pageListener,
                            mayWait);
            if (element == TreeSearch.NOT_FOUND) {
                return false;
            }
            MemorySegment map = transaction.pages().map();
            if (LeafPage.isBucket(map, element)) {
                return false;
            }
            view.set(
                    transaction,
                    map,
                    LeafPage.valueOffset(map, element),
                    LeafPage.valueSize(map, element));
            return true;
        }
        Entry entry = tree.find(key, keyLength);
        if (entry == null || entry.isBucket()) {
            return false;
        }
        view.set(transaction, entry.segment(), entry.valueOffset(), entry.valueSize());
        return true;
    }

    /** Creates a cursor for the calling thread. It has no position yet. */
    public Cursor cursor() {
        requireValid();
        return new Cursor(this, /* window= */ null, /* usedPages= */ null);
    }

    /**
     * Creates a cursor that adds each page that it enters to {@code used}, so that the caller can
     * verify their checksums after copying from them.
     */
    public Cursor cursor(UsedPages used) {
        requireValid();
        return new Cursor(this, /* window= */ null, used);
    }

    /** The nested bucket with this name, or null if there is none. */
    public @Nullable Bucket bucket(byte[] name) {
        requireValid();
        if (!tree.isWritable()) {
            BucketTree child = tree.openChild(name);
            return child == null ? null : new Bucket(transaction, child);
        }
        Bucket known = children.get(name);
        if (known != null) {
            return known;
        }
        BucketTree child = tree.openChild(name);
        return child == null ? null : cacheChild(name, child);
    }

    private Bucket cacheChild(byte[] name, BucketTree child) {
        Bucket bucket = new Bucket(transaction, child);
        children.put(name.clone(), bucket);
        return bucket;
    }

    /** A number stored with the bucket, initially 0. Unsigned. */
    public long sequence() {
        requireValid();
        return tree.sequence();
    }

    /** Size and shape of the bucket as of the last commit. Reads all of its pages. */
    public BucketStats stats() {
        requireValid();
        return BucketStatsCollector.of(transaction.pages(), tree);
    }

    /** Whether the bucket is stored inside its parent's page, as of the last commit. */
    public boolean isInline() {
        return tree.isInline();
    }

    /** Root page as of the last commit; 0 if the bucket is inline. */
    public long rootPage() {
        return tree.rootPage();
    }

    // ---------------------------------------------------------------- changing

    /** Inserts or replaces a value. */
    public void put(byte[] key, byte[] value) {
        checkPut(key.length, value.length);
        tree.put(key, key.length, value, /* isBucket= */ false);
    }

    /** Inserts or replaces a value. */
    public void put(byte[] key, MemorySegment value) {
        checkPut(key.length, value.byteSize());
        tree.put(key, key.length, value, /* isBucket= */ false);
    }

    /** Inserts or replaces a value. */
    public void put(MemorySegment key, MemorySegment value) {
        byte[] scratch = requireWritable().copyToScratch(key);
        int keyLength = (int) key.byteSize();
        checkPut(keyLength, value.byteSize());
        tree.put(scratch, keyLength, value, /* isBucket= */ false);
    }

    /** Inserts a value unless its key has one. Returns whether it has inserted it. */
    public boolean putIfAbsent(byte[] key, byte[] value) {
        requireWritable();
        if (get(key, new ByteView())) {
            return false;
        }
        put(key, value);
        return true;
    }

    private void checkPut(int keyLength, long valueSize) {
        requireWritable();
        if (keyLength == 0) {
            throw new DatabaseException.KeyRequired();
        }
        if (keyLength > KEY_BYTES_MAX) {
            throw new DatabaseException.KeyTooLarge();
        }
        if (valueSize > VALUE_BYTES_MAX) {
            throw new DatabaseException.ValueTooLarge();
        }
    }

    /** Deletes a key. Does nothing if it does not exist. */
    public void delete(byte[] key) {
        delete(key, key.length);
    }

    /** Deletes a key. Does nothing if it does not exist. */
    public void delete(MemorySegment key) {
        WriteTransaction writer = requireWritable();
        if (!isTooLongToExist(key)) {
            delete(writer.copyToScratch(key), (int) key.byteSize());
        }
    }

    private void delete(byte[] key, int keyLength) {
        requireWritable();
        tree.delete(key, keyLength);
    }

    /** Deletes all values. The nested buckets and the sequence stay. */
    public void clear() {
        requireWritable();
        Cursor cursor = cursor();
        // Deleting from the end of a leaf moves no other elements.
        for (boolean more = cursor.last(); more; more = cursor.previous()) {
            if (!cursor.isBucket()) {
                cursor.delete();
            }
        }
    }

    /** Creates a nested bucket. Fails if it exists. */
    public Bucket createBucket(byte[] name) {
        requireWritable();
        checkName(name);
        switch (tree.kindOf(name, name.length)) {
            case BUCKET -> throw new DatabaseException.BucketExists();
            case VALUE -> throw new DatabaseException.IncompatibleValue();
            case MISSING -> {}
        }
        return cacheChild(name, tree.createChild(name));
    }

    /** The nested bucket with this name. Creates it if it does not exist. */
    public Bucket createBucketIfMissing(byte[] name) {
        requireWritable();
        checkName(name);
        Bucket bucket = bucket(name);
        return bucket != null ? bucket : createBucket(name);
    }

    private static void checkName(byte[] name) {
        if (name.length == 0) {
            throw new DatabaseException.BucketNameRequired();
        }
        if (name.length > KEY_BYTES_MAX) {
            throw new DatabaseException.KeyTooLarge();
        }
    }

    /**
     * Deletes a nested bucket with all its content. If this fails halfway, because a page is
     * damaged, the transaction can no longer be committed.
     */
    public void deleteBucket(byte[] name) {
        WriteTransaction writer = requireWritable();
        requireBucket(name);
        try {
            tree.deleteChild(name, writer.pageSink());
        } catch (Throwable e) {
            writer.forbidCommit(e); // it would free pages that the tree still has
            throw e;
        }
        children.remove(name);
    }

    private void requireBucket(byte[] name) {
        switch (tree.kindOf(name, name.length)) {
            case MISSING -> throw new DatabaseException.BucketNotFound();
            case VALUE -> throw new DatabaseException.IncompatibleValue();
            case BUCKET -> {}
        }
    }

    /**
     * Moves a nested bucket into another bucket of this transaction, under the same name. Changes
     * already made to it in this transaction are kept.
     */
    public void moveBucket(byte[] name, Bucket target) {
        requireWritable();
        if (target.transaction != transaction) {
            throw new DatabaseException.DifferentDatabases();
        }
        target.requireValid();
        requireBucket(name);
        if (target == this) {
            throw new DatabaseException.SameBuckets();
        }
        switch (target.tree.kindOf(name, name.length)) {
            case BUCKET -> throw new DatabaseException.BucketExists();
            case VALUE -> throw new DatabaseException.IncompatibleValue();
            case MISSING -> {}
        }
        Bucket moved = bucket(name);
        // "moved" is never null after requireBucket. A target inside the moved bucket would
        // disconnect it from the root, and gets the same error as a move to the same bucket.
        if (moved == null || target.tree.isWithin(moved.tree)) {
            throw new DatabaseException.SameBuckets();
        }
        BucketTree movedTree = tree.detachChild(name);
        children.remove(name);
        target.tree.attachChild(name, movedTree);
        target.children.put(name.clone(), moved);
    }

    /** Sets the number that {@link #sequence} returns. */
    public void setSequence(long value) {
        requireWritable();
        tree.setSequence(value);
    }

    /** Adds one to the sequence and returns it. */
    public long nextSequence() {
        setSequence(tree.sequence() + 1);
        return tree.sequence();
    }

    /**
     * Sets how full pages are after a split, from 0.1 to 1.0. Applies to this transaction only.
     *
     * <p>Without this call, a split leaves pages half full, with two exceptions. Keys that are
     * added after all others fill their pages completely. A value of at least eight pages that is
     * put between other keys does not share its leaf with another such value. With {@link
     * dev.plinth.pagestore.options.FreelistKind#ARRAY}, which produces the same file as bbolt,
     * there are no exceptions.
     */
    public void setFillPercent(double value) {
        requireWritable();
        tree.setFillPercent(value);
    }

    /**
     * The bucket's transaction, as a write transaction. Throws if it has ended or is read-only, so
     * each change calls this first.
     */
    private WriteTransaction requireWritable() {
        requireValid();
        if (transaction instanceof WriteTransaction writer) {
            return writer;
        }
        throw new DatabaseException.TransactionNotWritable();
    }
}
