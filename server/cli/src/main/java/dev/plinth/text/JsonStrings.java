package dev.plinth.text;

/** Formats strings as JSON, in the two ways that etcd uses. Thread-safe. */
public final class JsonStrings {
    private static final char[] HEX = "0123456789abcdef".toCharArray();

    private JsonStrings() {}

    /** Quotes a string with as few escapes as possible, as in log lines and error bodies. */
    public static String quote(String text) {
        return append(new StringBuilder(text.length() + 2), text).toString();
    }

    /** Appends the result of {@link #quote}. */
    public static StringBuilder append(StringBuilder out, String text) {
        out.append('"');
        for (int i = 0; i < text.length(); i++) {
            appendCharacter(out, text.charAt(i));
        }
        return out.append('"');
    }

    /**
     * Appends a string like Go's {@code encoding/json}, which also escapes characters with a
     * special meaning in HTML and JavaScript. The result must be the same as etcd's, because
     * members of a cluster compare such JSON byte by byte.
     */
    public static StringBuilder appendAsGo(StringBuilder out, String text) {
        out.append('"');
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            switch (c) {
                case '\b' -> out.append("\\b");
                case '\f' -> out.append("\\f");
                case '<', '>', '&', 0x2028, 0x2029 -> appendUnicodeEscape(out, c);
                default -> appendCharacter(out, c);
            }
        }
        return out.append('"');
    }

    /** Appends an array of strings like Go's {@code encoding/json}. */
    public static StringBuilder appendAsGo(StringBuilder out, Iterable<String> items) {
        out.append('[');
        String separator = "";
        for (String item : items) {
            appendAsGo(out.append(separator), item);
            separator = ",";
        }
        return out.append(']');
    }

    private static void appendCharacter(StringBuilder out, char c) {
        switch (c) {
            case '"' -> out.append("\\\"");
            case '\\' -> out.append("\\\\");
            case '\n' -> out.append("\\n");
            case '\r' -> out.append("\\r");
            case '\t' -> out.append("\\t");
            default -> {
                if (c < 0x20) {
                    appendUnicodeEscape(out, c);
                } else {
                    out.append(c);
                }
            }
        }
    }

    private static void appendUnicodeEscape(StringBuilder out, char c) {
        out.append("\\u");
        for (int shift = 12; shift >= 0; shift -= 4) {
            out.append(HEX[(c >> shift) & 15]);
        }
    }
}
