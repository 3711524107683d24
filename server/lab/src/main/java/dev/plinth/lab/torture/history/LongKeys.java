package dev.plinth.lab.torture.history;

import dev.plinth.client.Bytes;
import java.util.Locale;

/**
 * Lets a short name stand for a long key, so that the history of a torture round stays small. The
 * name {@code long/000300~a} stands for the key in which the tilde is repeated 300 times. Keys sort
 * like their names. All other names are the key itself.
 */
public final class LongKeys {
    private static final String ROOT = "long/";
    private static final int HEAD = ROOT.length() + 6;

    private LongKeys() {}

    /**
     * The name of a key that shares at least {@code padding} bytes with others. {@code padding} is
     * 1 to 999,999.
     */
    public static String name(int padding, char last) {
        return String.format(Locale.ROOT, "%s%06d~%c", ROOT, padding, last);
    }

    public static Bytes key(String name) {
        if (!name.startsWith(ROOT)) {
            return Bytes.of(name);
        }
        int padding = Integer.parseInt(name, ROOT.length(), HEAD, 10);
        return Bytes.of(name.replace("~", "~".repeat(padding)));
    }

    /** The name of a key. A long key that is damaged gets a name that nobody has written. */
    public static String name(Bytes key) {
        String text = key.utf8();
        if (!text.startsWith(ROOT) || text.length() < HEAD + 2) {
            return text;
        }
        String name = text.substring(0, HEAD) + "~" + text.charAt(text.length() - 1);
        return name.matches("long/[0-9]{6}~.") && key(name).equals(key)
                ? name
                : name + " (damaged)";
    }
}
