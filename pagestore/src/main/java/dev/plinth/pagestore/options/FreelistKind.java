package dev.plinth.pagestore.options;

/** How a commit chooses its pages. The file format is the same for all kinds. */
public enum FreelistKind {
    /**
     * Like bbolt's array, this uses the lowest sufficiently long run of free pages, and nodes are
     * split only by bbolt's rule. The same operations produce the same file as bbolt, byte for
     * byte. Each commit writes the whole stored list of free pages.
     */
    ARRAY,
    /**
     * The default, in place of bbolt's hash map. It aims at few, long writes: it puts all pages of
     * a commit into one run if possible. Otherwise, it extends the file, or uses free pages in
     * ascending order if there are many.
     */
    BITMAP
}
