package dev.plinth.pagestore;

/**
 * Size and shape of a bucket, including all nested buckets.
 *
 * @param branchPages branch pages, without their overflow pages
 * @param branchOverflowPages overflow pages of branches: pages that continue one too large for a
 *     single page
 * @param leafPages leaf pages, without their overflow pages; an inline bucket, which is stored
 *     inside its parent's page, has none
 * @param leafOverflowPages overflow pages of leaves
 * @param keys number of keys, including nested buckets' keys and names
 * @param depth levels of the tree, plus those of the deepest nested bucket
 * @param branchBytes size of the branch pages
 * @param branchUsedBytes how many of the branch pages' bytes are in use
 * @param leafBytes size of the leaf pages
 * @param leafUsedBytes how many of the leaf pages' bytes are in use
 * @param buckets number of buckets, including this one
 * @param inlineBuckets number of buckets stored inside their parent's page
 * @param inlineUsedBytes how many bytes inline buckets use in their parents' pages
 */
public record BucketStats(
        long branchPages,
        long branchOverflowPages,
        long leafPages,
        long leafOverflowPages,
        long keys,
        int depth,
        long branchBytes,
        long branchUsedBytes,
        long leafBytes,
        long leafUsedBytes,
        long buckets,
        long inlineBuckets,
        long inlineUsedBytes) {
    /** The stats of an empty set of buckets. */
    public static final BucketStats NONE = new BucketStats(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    /** Combines two buckets: adds all numbers, except that the depth is the larger one. */
    public BucketStats plus(BucketStats other) {
        return new BucketStats(
                branchPages + other.branchPages,
                branchOverflowPages + other.branchOverflowPages,
                leafPages + other.leafPages,
                leafOverflowPages + other.leafOverflowPages,
                keys + other.keys,
                Math.max(depth, other.depth),
                branchBytes + other.branchBytes,
                branchUsedBytes + other.branchUsedBytes,
                leafBytes + other.leafBytes,
                leafUsedBytes + other.leafUsedBytes,
                buckets + other.buckets,
                inlineBuckets + other.inlineBuckets,
                inlineUsedBytes + other.inlineUsedBytes);
    }
}
