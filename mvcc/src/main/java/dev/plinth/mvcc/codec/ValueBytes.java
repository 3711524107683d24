package dev.plinth.mvcc.codec;

/** The value of a put, wherever it is. The store copies it from there to its final place. */
public interface ValueBytes {
    int length();

    /** Copies all {@link #length} bytes. */
    void copyTo(byte[] target, int offset);

    /** All of an array. */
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
