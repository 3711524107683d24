package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.Pages;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The way to a nested bucket, for a walk that keeps its own stack because buckets nest to any
 * depth. Immutable. Going one bucket deeper takes constant time and memory.
 *
 * <p>In a damaged file, buckets can contain each other. A path notices that by Brent's method: it
 * compares each root page with the one at the last depth that is a power of two.
 */
public final class BucketPath {
    /** The bucket at which a walk begins. */
    public static final BucketPath TOP =
            new BucketPath(/* parent= */ null, new byte[0], /* depth= */ 0, /* markedRoot= */ 0);

    private final @Nullable BucketPath parent;
    private final byte[] name;
    private final int depth;
    private final long markedRoot;

    private BucketPath(@Nullable BucketPath parent, byte[] name, int depth, long markedRoot) {
        this.parent = parent;
        this.name = name;
        this.depth = depth;
        this.markedRoot = markedRoot;
    }

    /**
     * The path to a bucket inside this one.
     *
     * @param root its root page; 0 if it is inline
     * @throws DatabaseException.Corrupted if the path goes round in a cycle
     */
    public BucketPath child(byte[] childName, long root, Pages pages) {
        if (root == 0) {
            return new BucketPath(this, childName, depth, markedRoot);
        }
        if (root == markedRoot) {
            throw pages.corrupted(root, "buckets contain each other");
        }
        boolean isMarked = Integer.bitCount(depth + 1) == 1;
        return new BucketPath(this, childName, depth + 1, isMarked ? root : markedRoot);
    }

    /** A new list of the buckets' names, from the outermost one on. */
    public List<byte[]> names() {
        List<byte[]> names = new ArrayList<>();
        for (BucketPath path = this; path.parent != null; path = path.parent) {
            names.add(path.name);
        }
        Collections.reverse(names);
        return names;
    }
}
