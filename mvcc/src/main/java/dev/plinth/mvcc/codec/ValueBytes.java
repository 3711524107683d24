package dev.plinth.mvcc.codec;

/**
 * The value of a put, which need not be a byte array of its own. The store calls {@link #copyTo} to
 * copy the bytes directly to their destination.
 */
public interface ValueBytes {
    int length();

    /** Copies all {@link #length} bytes. */
    void copyTo(byte[] target, int offset);

    /** Returns a value that consists of the whole array, without copying it. */
    static ValueBytes of(byte[] bytes) {
        return new ValueBytes() {
            @Override
            public int length() {
                return bytes.length;
            }

            @Override
            public void copyTo(byte[] target, int offset) {
                System.arraycopy(bytes, 0, target, offset, bytes.length);
            }
        };
    }
}
