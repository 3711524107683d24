package dev.plinth.raft.encoding;

import java.nio.charset.StandardCharsets;
import java.util.Locale;

/**
 * Formats bytes as text in double quotes with Go's escape sequences, as etcd's raft logs show
 * opaque bytes.
 */
public final class Quoted {
    private Quoted() {}

    public static String text(byte[] bytes) {
        StringBuilder out = new StringBuilder(bytes.length + 2).append('"');
        for (int i = 0; i < bytes.length; ) {
            int length = sequenceLength(bytes, i);
            if (length == 0) {
                out.append(String.format(Locale.ROOT, "\\x%02x", bytes[i] & 0xff));
                i++;
            } else {
                append(out, new String(bytes, i, length, StandardCharsets.UTF_8).codePointAt(0));
                i += length;
            }
        }
        return out.append('"').toString();
    }

    private static void append(StringBuilder out, int c) {
        switch (c) {
            case '"' -> out.append("\\\"");
            case '\\' -> out.append("\\\\");
            case 0x07 -> out.append("\\a");
            case '\b' -> out.append("\\b");
            case '\f' -> out.append("\\f");
            case '\n' -> out.append("\\n");
            case '\r' -> out.append("\\r");
            case '\t' -> out.append("\\t");
            case 0x0b -> out.append("\\v");
            default -> {
                if (isPrintable(c)) {
                    out.appendCodePoint(c);
                } else if (c < 0x80) {
                    out.append(String.format(Locale.ROOT, "\\x%02x", c));
                } else {
                    out.append(String.format(c < 0x10000 ? "\\u%04x" : "\\U%08x", c));
                }
            }
        }
    }

    private static boolean isPrintable(int c) {
        return switch (Character.getType(c)) {
            case Character.CONTROL,
                    Character.FORMAT,
                    Character.SURROGATE,
                    Character.PRIVATE_USE,
                    Character.UNASSIGNED,
                    Character.LINE_SEPARATOR,
                    Character.PARAGRAPH_SEPARATOR ->
                    false;
            case Character.SPACE_SEPARATOR -> c == ' ';
            default -> true;
        };
    }

    /** Length of the valid UTF-8 sequence at a position; 0 if there is none. */
    private static int sequenceLength(byte[] bytes, int at) {
        int first = bytes[at] & 0xff;
        // The first byte gives the length. 0x80 to 0xc1, and bytes above 0xf4, never start a
        // sequence.
        int length = first < 0x80 ? 1 : (first >= 0xf0 ? 4 : (first >= 0xe0 ? 3 : 2));
        if ((first >= 0x80 && (first < 0xc2 || first > 0xf4)) || at + length > bytes.length) {
            return 0;
        }
        int c = length == 1 ? first : first & (0x7f >> length);
        for (int i = 1; i < length; i++) {
            int next = bytes[at + i] & 0xff;
            if ((next & 0xc0) != 0x80) {
                return 0;
            }
            c = (c << 6) | (next & 0x3f);
        }
        // Reject needlessly long encodings, values beyond Unicode, and surrogates.
        boolean overlong = (length == 3 && c < 0x800) || (length == 4 && c < 0x10000);
        return overlong || c > 0x10ffff || (c >= 0xd800 && c < 0xe000) ? 0 : length;
    }
}
