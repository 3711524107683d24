package dev.plinth.cli;

import dev.plinth.text.JsonStrings;
import dev.plinth.text.RawText;
import java.nio.charset.StandardCharsets;
import java.util.Locale;

/** Formats texts like Go's packages {@code fmt} and {@code strconv}. */
public final class GoText {
    private GoText() {}

    /** Quotes a text like Go's format {@code %q}. */
    public static String quote(String text) {
        return quote(text.getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Quotes bytes like Go's format {@code %q}. Bytes that are not valid UTF-8 are escaped one by
     * one.
     */
    public static String quote(byte[] bytes) {
        StringBuilder quoted = new StringBuilder(bytes.length + 2).append('"');
        int at = 0;
        while (at < bytes.length) {
            int length = RawText.sequenceLength(bytes, at, bytes.length);
            if (length == 0) {
                quoted.append(String.format(Locale.ROOT, "\\x%02x", bytes[at]));
                at++;
            } else {
                escape(
                        quoted,
                        new String(bytes, at, length, StandardCharsets.UTF_8).codePointAt(0));
                at += length;
            }
        }
        return quoted.append('"').toString();
    }

    private static void escape(StringBuilder quoted, int codePoint) {
        switch (codePoint) {
            case '"' -> quoted.append("\\\"");
            case '\\' -> quoted.append("\\\\");
            case 0x07 -> quoted.append("\\a");
            case '\b' -> quoted.append("\\b");
            case '\f' -> quoted.append("\\f");
            case '\n' -> quoted.append("\\n");
            case '\r' -> quoted.append("\\r");
            case '\t' -> quoted.append("\\t");
            case 0x0B -> quoted.append("\\v");
            default -> {
                if (isPrintable(codePoint)) {
                    quoted.appendCodePoint(codePoint);
                } else if (codePoint < 0x80) {
                    quoted.append(String.format(Locale.ROOT, "\\x%02x", codePoint));
                } else if (codePoint < 0x10000) {
                    quoted.append(String.format(Locale.ROOT, "\\u%04x", codePoint));
                } else {
                    quoted.append(String.format(Locale.ROOT, "\\U%08x", codePoint));
                }
            }
        }
    }

    /** Whether Go's {@code strconv.IsPrint} accepts the character. */
    private static boolean isPrintable(int codePoint) {
        return switch (Character.getType(codePoint)) {
            case Character.CONTROL,
                    Character.FORMAT,
                    Character.SURROGATE,
                    Character.PRIVATE_USE,
                    Character.UNASSIGNED,
                    Character.LINE_SEPARATOR,
                    Character.PARAGRAPH_SEPARATOR ->
                    false;
            case Character.SPACE_SEPARATOR -> codePoint == ' ';
            default -> true;
        };
    }

    /** Formats a JSON string like Go's {@code encoding/json}, which also escapes HTML. */
    public static String json(byte[] bytes) {
        StringBuilder json = new StringBuilder(bytes.length + 2);
        String quoted =
                JsonStrings.appendAsGo(new StringBuilder(), RawText.decode(bytes)).toString();
        for (int codePoint : quoted.codePoints().toArray()) {
            // RawText.decode has turned each byte that is not valid UTF-8 into a lone surrogate. Go
            // writes the replacement character for such a byte.
            if (Character.getType(codePoint) == Character.SURROGATE) {
                json.append("\\ufffd");
            } else {
                json.appendCodePoint(codePoint);
            }
        }
        return json.toString();
    }
}
