package dev.plinth.pagestore.check;

/**
 * The options of a {@link ConsistencyChecker}: what to check, and how to print keys.
 *
 * @param startPage check only the tree below this page; 0 for the whole file
 * @param printableKeys print readable keys as text, like the command line does; otherwise all keys
 *     are in hexadecimal
 */
public record CheckOptions(long startPage, boolean printableKeys) {
    /** Returns options that check the whole file and print keys in hexadecimal. */
    public static CheckOptions wholeFile() {
        return new CheckOptions(/* startPage= */ 0, /* printableKeys= */ false);
    }
}
