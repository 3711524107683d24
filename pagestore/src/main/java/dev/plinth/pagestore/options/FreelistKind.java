package dev.plinth.pagestore.options;

/**
 * How a commit chooses the free pages that it writes to. A run is a series of adjacent pages. The
 * file format is the same for all kinds.
 */
public enum FreelistKind {
    /**
     * Like bbolt's free list of type "array", this uses the lowest sufficiently long run of free
     * pages, and nodes are split only by bbolt's rule. The same operations produce the same file as
     * bbolt, byte for byte. Each commit writes the whole stored list of free pages.
     */
    ARRAY,
    /**
     * The default, which replaces bbolt's free list of type "hashmap". It aims at few, long writes:
     * it puts all pages of a commit into one run if possible. Otherwise, it extends the file, or,
     * if many pages are free, uses them in ascending order.
     */
    BITMAP
}
