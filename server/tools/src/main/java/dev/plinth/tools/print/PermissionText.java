package dev.plinth.tools.print;

import com.google.protobuf.ByteString;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.text.RawText;

/** Formats key ranges for permissions. */
public final class PermissionText {
    private PermissionText() {}

    /**
     * Formats a range as {@code key}, {@code [key, end)} or {@code [key, <open ended>}. As in
     * etcdctl, the last form has no closing bracket. As in etcd's protocol, an empty end means a
     * single key, and an end of one zero byte means that the range has no end.
     */
    public static String range(ByteString key, ByteString end) {
        String first = RawText.decode(key.toByteArray());
        if (end.isEmpty()) {
            return first;
        }
        if (end.equals(KeyBytes.ZERO)) {
            return "[" + first + ", <open ended>";
        }
        return "[" + first + ", " + RawText.decode(end.toByteArray()) + ")";
    }

    /**
     * Formats a range like {@link #range}, and adds the prefix if the range covers exactly the keys
     * with one prefix.
     */
    static String rangeOrPrefix(ByteString key, ByteString end) {
        boolean isPrefix = !key.isEmpty() && end.equals(KeyBytes.prefixEnd(key));
        return isPrefix
                ? range(key, end) + " (prefix " + RawText.decode(key.toByteArray()) + ")"
                : range(key, end);
    }
}
