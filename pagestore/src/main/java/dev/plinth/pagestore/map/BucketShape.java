package dev.plinth.pagestore.map;

import java.util.ArrayList;
import java.util.List;

/**
 * The figures that a {@link PageMap} shows for a top-level bucket and everything nested in it: its
 * keys, and its pages level by level.
 */
final class BucketShape {
    private final byte[] name;
    private final List<Level> levels = new ArrayList<>();
    private long keys;
    private long pages;
    private long nestedBuckets;
    private long leaves;

    /** Number of leaves that begin in the file where the previous leaf in key order ends. */
    private long sequentialLeaves;

    private long lastLeafEnd = -1;

    BucketShape(byte[] name) {
        this.name = name;
    }

    /** The pages at one distance from the root. */
    static final class Level {
        long branches;
        long leaves;
        long usedBytes;
        long allocatedBytes;
    }

    byte[] name() {
        return name;
    }

    List<Level> levels() {
        return levels;
    }

    long keys() {
        return keys;
    }

    /** Number of pages, including overflow pages. */
    long pages() {
        return pages;
    }

    long nestedBuckets() {
        return nestedBuckets;
    }

    /**
     * The share of leaves that begin in the file where the previous leaf in key order ends, from 0
     * to 1. The first leaf does not count.
     */
    double sequentialShare() {
        return leaves < 2 ? 1 : (double) sequentialLeaves / (leaves - 1);
    }

    void addKeys(long count) {
        keys += count;
    }

    /**
     * Adds a bucket inside this one.
     *
     * @param inlineKeys the number of its keys if it is stored inline, in a leaf of its parent.
     *     Otherwise 0, because its keys are counted with its own pages
     */
    void addNestedBucket(long inlineKeys) {
        nestedBuckets++;
        keys += inlineKeys;
    }

    /**
     * Adds a page of a tree. Leaves come in the order of their keys.
     *
     * @param level distance from the root
     * @param runPages 1 plus the number of its overflow pages
     */
    void addPage(
            int level, boolean isBranch, long id, long runPages, long usedBytes, int pageSize) {
        while (levels.size() <= level) {
            levels.add(new Level());
        }
        Level levelStats = levels.get(level);
        levelStats.usedBytes += usedBytes;
        levelStats.allocatedBytes += runPages * pageSize;
        pages += runPages;
        if (isBranch) {
            levelStats.branches++;
            return;
        }
        levelStats.leaves++;
        leaves++;
        sequentialLeaves += id == lastLeafEnd ? 1 : 0;
        lastLeafEnd = id + runPages;
    }
}
