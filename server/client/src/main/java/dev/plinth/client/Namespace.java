package dev.plinth.client;

import com.google.protobuf.ByteString;
import dev.plinth.server.key.KeyBytes;
import org.jspecify.annotations.Nullable;

/**
 * The key prefix of a client from {@link PlinthClient#namespace(Bytes)}. The client adds it to keys
 * that it sends and strips it from keys that it receives.
 */
record Namespace(Bytes prefix) {
    static final Namespace NONE = new Namespace(Bytes.EMPTY);

    /**
     * The start and the exclusive end of a range as the protocol encodes them. An empty end stands
     * for the single key {@code key}, and a zero byte for no end.
     */
    record Interval(ByteString key, ByteString end) {}

    /** Returns a namespace inside this one, whose prefix is followed by {@code inner}. */
    Namespace nested(Bytes inner) {
        return new Namespace(prefix.concat(inner));
    }

    /**
     * Adds the prefix to a key.
     *
     * @throws EtcdException.Refused for an empty key. The server refuses an empty key, but would
     *     not notice one behind the prefix
     */
    ByteString prefixedKey(Bytes key) {
        if (prefix.isEmpty()) {
            return key.content();
        }
        if (key.isEmpty()) {
            throw EtcdException.of(Reason.KEY_NOT_PROVIDED);
        }
        return prefix.content().concat(key.content());
    }

    /** Encodes a range for the protocol, with the prefix added. */
    Interval interval(KeyRange range) {
        return switch (range) {
            case KeyRange.Single(Bytes key) -> new Interval(prefixedKey(key), ByteString.EMPTY);
            case KeyRange.Prefix(Bytes start) -> interval(start, start.prefixEnd());
            case KeyRange.Between(Bytes from, Bytes to) -> interval(from, to);
            case KeyRange.From(Bytes from) -> interval(from, /* to= */ null);
            case KeyRange.All() -> interval(Bytes.EMPTY, /* to= */ null);
        };
    }

    /**
     * Adds the prefix to both ends. Without {@code to}, the range extends to the end of the
     * namespace.
     */
    private Interval interval(Bytes from, @Nullable Bytes to) {
        if (to != null) {
            return new Interval(prefixedStart(from), prefix.content().concat(to.content()));
        }
        Bytes end = prefix.prefixEnd();
        return new Interval(prefixedStart(from), end == null ? KeyBytes.ZERO : end.content());
    }

    /**
     * Adds the prefix to the start of a range. An empty result becomes a zero byte, the smallest
     * key, because servers reject an empty key.
     */
    private ByteString prefixedStart(Bytes from) {
        Bytes start = prefix.concat(from);
        return start.isEmpty() ? KeyBytes.ZERO : start.content();
    }

    Bytes strip(ByteString key) {
        return prefix.isEmpty() ? Bytes.of(key) : Bytes.of(key.substring(prefix.size()));
    }

    boolean contains(ByteString key) {
        return key.startsWith(prefix.content());
    }
}
