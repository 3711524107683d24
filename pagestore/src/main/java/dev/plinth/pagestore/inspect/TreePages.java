package dev.plinth.pagestore.inspect;

/**
 * A visitor for {@link InspectedFile#scanTrees}. It receives each page of the file's trees once.
 */
public interface TreePages {
    /** Stands for the bucket that contains all top-level buckets. */
    int ROOT_BUCKET = -1;

    /**
     * A page of a tree. Parents come before children.
     *
     * @param id the page's id
     * @param bucket index of the top-level bucket that contains the page, directly or in a nested
     *     bucket; or {@link #ROOT_BUCKET}
     * @param isBranch true for a branch, false for a leaf
     * @param level distance from the root of the top-level bucket, including levels of nested
     *     buckets
     * @param elements number of elements
     * @param keys number of elements in a leaf that are not buckets
     * @param overflow number of overflow pages, which follow this page and belong to it
     * @param usedBytes size of the header, elements, keys and values
     */
    record TreePage(
            long id,
            int bucket,
            boolean isBranch,
            int level,
            int elements,
            int keys,
            long overflow,
            long usedBytes) {}

    /** Called for each page, once. */
    void page(TreePage page);

    /**
     * Called for each top-level bucket, before its pages.
     *
     * @param index position in the order of names, from 0
     * @param inlineKeys number of keys if the bucket is inline, which means that its parent's leaf
     *     contains it; otherwise 0
     */
    void topLevelBucket(int index, byte[] name, int inlineKeys);

    /**
     * Called for each nested bucket.
     *
     * @param bucket index of the top-level bucket
     * @param inlineKeys number of keys if the bucket is inline, otherwise 0
     */
    void nestedBucket(int bucket, int inlineKeys);

    /** Called if the tree points to an unreadable page. */
    void unreadable(long page);
}
