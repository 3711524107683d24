package dev.plinth.server.audit;

import com.google.protobuf.ByteString;
import dev.plinth.server.observability.SafeText;
import dev.plinth.text.JsonStrings;

/**
 * Builds one line of the audit log, which is a JSON object. Fields with an empty text or a zero are
 * left out. Everything from a client passes through {@link SafeText}, so a line contains no control
 * characters, even after it is decoded.
 */
final class AuditFields {
    /**
     * How many keys the line of a failed call may list. Anybody can make calls fail, so those lines
     * must be short.
     */
    static final int REFUSED_KEYS_MAX = 16;

    /** How many bytes of each key or text the line of a failed call may show. */
    static final int REFUSED_KEY_BYTES_MAX = 512;

    private final StringBuilder line = new StringBuilder(256).append('{');
    private final StringBuilder keys = new StringBuilder();

    /** Whether the line is about a failed call. */
    private final boolean isRefusal;

    private int keyCount;

    /** Whether a key or text was left out or shortened. */
    private boolean isCut;

    AuditFields(boolean isRefusal) {
        this.isRefusal = isRefusal;
    }

    AuditFields text(String name, String text) {
        if (!text.isEmpty()) {
            append(appendName(name), ByteString.copyFromUtf8(text));
        }
        return this;
    }

    AuditFields number(String name, long number) {
        if (number != 0) {
            appendName(name).append(number);
        }
        return this;
    }

    /** Adds the ID of a member or a lease in hexadecimal, as the tools print it. */
    AuditFields id(String name, long id) {
        return text(name, id == 0 ? "" : Long.toHexString(id));
    }

    AuditFields flag(String name, boolean value) {
        appendName(name).append(value);
        return this;
    }

    /** Adds a key, or a range if there is an end, to the list at the end of the line. */
    void key(String operation, ByteString key, ByteString end) {
        if (isRefusal && keyCount == REFUSED_KEYS_MAX) {
            isCut = true;
            return;
        }
        keys.append(keyCount++ == 0 ? "" : ",").append("{\"op\":\"").append(operation);
        append(keys.append("\",\"key\":"), key);
        if (!end.isEmpty()) {
            append(keys.append(",\"end\":"), end);
        }
        keys.append('}');
    }

    boolean hasKeys() {
        return keyCount > 0;
    }

    /** Adds the keys, and returns the finished line with its line break. */
    String end() {
        if (hasKeys()) {
            appendName("keys").append('[').append(keys).append(']');
        }
        if (isCut) {
            flag("cut", true);
        }
        return line.append("}\n").toString();
    }

    /** Appends the name of a field, and returns the line so that its value can follow. */
    private StringBuilder appendName(String name) {
        return line.append(line.length() == 1 ? "\"" : ",\"").append(name).append("\":");
    }

    private void append(StringBuilder out, ByteString bytes) {
        boolean isLong = isRefusal && bytes.size() > REFUSED_KEY_BYTES_MAX;
        isCut |= isLong;
        ByteString shown = isLong ? bytes.substring(0, REFUSED_KEY_BYTES_MAX) : bytes;
        JsonStrings.appendAsGo(out, SafeText.of(shown.toByteArray()));
    }
}
