package dev.plinth.server.audit;

import com.google.protobuf.ByteString;
import dev.plinth.server.observability.SafeText;
import dev.plinth.text.JsonStrings;

/**
 * Builds one line of the audit log, which is a JSON object. Fields with an empty text or a zero are
 * left out. Everything from a client passes through {@link SafeText}, so a line contains no control
 * characters, even after it is decoded.
 */
final class AuditLineBuilder {
    /**
     * How many keys the line of a failed call may list. Anybody can make calls fail, so those lines
     * must be short.
     */
    static final int FAILED_CALL_KEYS_MAX = 16;

    /** How many bytes of each key or text the line of a failed call may show. */
    static final int FAILED_CALL_TEXT_BYTES_MAX = 512;

    /**
     * How many bytes of each key or text any other line may show, and from how many characters on
     * it lists no further keys. A line must fit into the queue, or it would be lost as a whole.
     */
    static final int TEXT_BYTES_MAX = 32 << 10;

    static final int KEYS_CHARS_MAX = 1 << 20;

    private final StringBuilder line = new StringBuilder(256).append('{');
    private final StringBuilder keys = new StringBuilder();

    private final boolean isFailedCall;

    private int keyCount;

    /** Whether a key or text was left out or shortened. */
    private boolean isTruncated;

    AuditLineBuilder(boolean isFailedCall) {
        this.isFailedCall = isFailedCall;
    }

    AuditLineBuilder text(String name, String text) {
        if (!text.isEmpty()) {
            appendJsonString(appendName(name), ByteString.copyFromUtf8(text));
        }
        return this;
    }

    AuditLineBuilder number(String name, long number) {
        if (number != 0) {
            appendName(name).append(number);
        }
        return this;
    }

    /** Adds the ID of a member or a lease in hexadecimal, as the tools print it. */
    AuditLineBuilder id(String name, long id) {
        return text(name, id == 0 ? "" : Long.toHexString(id));
    }

    AuditLineBuilder flag(String name, boolean value) {
        appendName(name).append(value);
        return this;
    }

    /** Adds a key, or a range if there is an end, to the list at the end of the line. */
    void key(String operation, ByteString key, ByteString end) {
        if ((isFailedCall && keyCount == FAILED_CALL_KEYS_MAX) || keys.length() > KEYS_CHARS_MAX) {
            isTruncated = true;
            return;
        }
        keys.append(keyCount++ == 0 ? "" : ",").append("{\"op\":\"").append(operation);
        appendJsonString(keys.append("\",\"key\":"), key);
        if (!end.isEmpty()) {
            appendJsonString(keys.append(",\"end\":"), end);
        }
        keys.append('}');
    }

    boolean hasKeys() {
        return keyCount > 0;
    }

    /** Adds the keys, and returns the finished line with its line break. */
    String finish() {
        if (hasKeys()) {
            appendName("keys").append('[').append(keys).append(']');
        }
        if (isTruncated) {
            flag("cut", true);
        }
        return line.append("}\n").toString();
    }

    /** Appends the name of a field, and returns the line so that its value can follow. */
    private StringBuilder appendName(String name) {
        return line.append(line.length() == 1 ? "\"" : ",\"").append(name).append("\":");
    }

    private void appendJsonString(StringBuilder out, ByteString bytes) {
        int bytesMax = isFailedCall ? FAILED_CALL_TEXT_BYTES_MAX : TEXT_BYTES_MAX;
        boolean isLong = bytes.size() > bytesMax;
        isTruncated |= isLong;
        ByteString shown = isLong ? bytes.substring(0, bytesMax) : bytes;
        JsonStrings.appendAsGo(out, SafeText.of(shown.toByteArray()));
    }
}
