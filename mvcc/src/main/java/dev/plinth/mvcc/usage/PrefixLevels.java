package dev.plinth.mvcc.usage;

import java.util.Arrays;

/**
 * Groups the keys below a prefix like files in folders, with {@code /} between the levels.
 * Immutable.
 *
 * <p>A key's group is its folder, cut off {@code depth} levels below the prefix. A key that lies
 * directly below the prefix is a group of its own. So with an empty prefix and depth 2, {@code
 * /a/b/c/d} and {@code /a/b/e} belong to {@code /a/b/}, {@code /a/f} to {@code /a/}, and {@code /g}
 * to {@code /g}.
 */
public final class PrefixLevels {
    /** The deepest grouping. */
    public static final int DEPTH_MAX = 32;

    /** A group's name ends at most this many bytes after the prefix, which bounds its memory. */
    public static final int NAME_BYTES_MAX = 256;

    private final byte[] prefix;
    private final int depth;

    /**
     * Creates the grouping.
     *
     * @param prefix empty for all keys
     * @param depth from 1 to {@value #DEPTH_MAX}
     * @throws IllegalArgumentException for another depth
     */
    public PrefixLevels(byte[] prefix, int depth) {
        if (depth < 1 || depth > DEPTH_MAX) {
            throw new IllegalArgumentException(
                    "the depth must be between 1 and " + DEPTH_MAX + ", not " + depth);
        }
        this.prefix = prefix.clone();
        this.depth = depth;
    }

    /** Whether a key begins with the prefix. */
    public boolean covers(byte[] key) {
        return key.length >= prefix.length
                && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }

    /** How many bytes at the start of a key decide whether it is covered, and its group. */
    public int relevantBytes() {
        return prefix.length + NAME_BYTES_MAX;
    }

    /**
     * Returns the name of a key's group, which is a beginning of that key. The key must begin with
     * the prefix.
     */
    public byte[] groupOf(byte[] key) {
        int limit = Math.min(key.length, relevantBytes());
        int end = limit;
        int levels = 0;
        // A slash directly after the prefix ends no level, so the prefixes "/a" and "/a/" group
        // keys alike.
        for (int at = prefix.length + 1; at < limit && levels < depth; at++) {
            if (key[at] == '/') {
                levels++;
                end = at + 1;
            }
        }
        return Arrays.copyOf(key, end);
    }
}
