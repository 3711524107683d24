package dev.plinth.lab.torture.history;

import dev.plinth.client.Bytes;
import java.util.Locale;

/**
 * Lets a short name stand for a long key, so that the history of a torture round stays small. The
 * name {@code long/000300~a} stands for the key in which the tilde is repeated 300 times. Keys sort
 * like their names. A name that does not begin with {@code long/} is its own key.
 */
public final class LongKeys {
    private static final String ROOT = "long/";

    /** The length of the prefix and the six digits, after which the tildes begin. */
    private static final int HEAD_LENGTH = ROOT.length() + 6;

    private LongKeys() {}

    /**
     * Returns the name of the long key that has {@code padding} tildes, 1 to 999,999, and ends with
     * {@code last}.
     */
    public static String name(int padding, char last) {
        return String.format(Locale.ROOT, "%s%06d~%c", ROOT, padding, last);
    }

    /** Returns the key that a name stands for. */
    public static Bytes key(String name) {
        if (!name.startsWith(ROOT)) {
            return Bytes.of(name);
        }
        int padding = Integer.parseInt(name, ROOT.length(), HEAD_LENGTH, /* radix= */ 10);
        return Bytes.of(name.replace("~", "~".repeat(padding)));
    }

    /** The name of a key. A long key that is damaged gets a name that nobody has written. */
    public static String name(Bytes key) {
        String text = key.utf8();
        // A long key has at least one tilde and its last character after the head.
        if (!text.startsWith(ROOT) || text.length() < HEAD_LENGTH + 2) {
            return text;
        }
        String name = text.substring(0, HEAD_LENGTH) + "~" + text.charAt(text.length() - 1);
        return name.matches("long/[0-9]{6}~.") && key(name).equals(key)
                ? name
                : name + " (damaged)";
    }
}
