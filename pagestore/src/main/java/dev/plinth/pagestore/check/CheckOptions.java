package dev.plinth.pagestore.check;

/**
 * The options of a {@link ConsistencyChecker}: what to check, and how to print keys.
 *
 * @param startPage check only the tree below this page; 0 for the whole file
 * @param printableKeys print readable keys as text, like the command line does; otherwise all keys
 *     are in hexadecimal
 */
public record CheckOptions(long startPage, boolean printableKeys) {
    /** Checks the whole file and prints keys in hexadecimal. */
    public static CheckOptions wholeFile() {
        return new CheckOptions(0, false);
    }
}
