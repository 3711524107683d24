package dev.plinth.client;

/** The keys that a request applies to. */
public sealed interface KeyRange {
    /** One key. The server rejects an empty key. */
    record Single(Bytes key) implements KeyRange {}

    /** All keys with a prefix. The empty prefix stands for all keys. */
    record Prefix(Bytes prefix) implements KeyRange {}

    /**
     * All keys from {@code from} (inclusive) to {@code toExclusive}.
     *
     * @param from the first key
     * @param toExclusive must be larger than {@code from} and larger than the smallest possible
     *     key, a single zero byte
     */
    record Between(Bytes from, Bytes toExclusive) implements KeyRange {
        private static final Bytes SMALLEST = Bytes.copyOf(new byte[1]);

        /**
         * Checks the order. It also rejects two ends that have a special meaning in the protocol:
         * an empty end selects a single key, and a zero byte means that there is no end.
         */
        public Between {
            if (from.compareTo(toExclusive) >= 0 || SMALLEST.compareTo(toExclusive) >= 0) {
                throw new IllegalArgumentException(
                        "no keys from \"" + from + "\" to \"" + toExclusive + "\"");
            }
        }
    }

    /** All keys from {@code from} on. */
    record From(Bytes from) implements KeyRange {}

    record All() implements KeyRange {}

    /** One key. */
    static KeyRange single(Bytes key) {
        return new Single(key);
    }

    /** All keys with a prefix. */
    static KeyRange prefix(Bytes prefix) {
        return new Prefix(prefix);
    }

    /**
     * All keys from {@code from} (inclusive) to {@code toExclusive}.
     *
     * @throws IllegalArgumentException if the range cannot contain a key
     */
    static KeyRange between(Bytes from, Bytes toExclusive) {
        return new Between(from, toExclusive);
    }

    /** All keys from {@code from} on. */
    static KeyRange from(Bytes from) {
        return new From(from);
    }

    static KeyRange all() {
        return new All();
    }
}
