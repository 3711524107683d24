package dev.plinth.tools.print;

import com.google.protobuf.ByteString;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.text.RawText;

/** Formats key ranges for permissions. */
public final class PermissionText {
    private PermissionText() {}

    /**
     * {@code key}, {@code [key, end)} or {@code [key, <open ended>}, without a last bracket like in
     * etcdctl. As in etcd's protocol, an empty end means a single key, and one zero byte no end.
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
     * Like {@link #range}, and adds the prefix if the range covers exactly the keys with one
     * prefix.
     */
    static String rangeOrPrefix(ByteString key, ByteString end) {
        boolean isPrefix = !key.isEmpty() && end.equals(KeyBytes.prefixEnd(key));
        return isPrefix
                ? range(key, end) + " (prefix " + RawText.decode(key.toByteArray()) + ")"
                : range(key, end);
    }
}
