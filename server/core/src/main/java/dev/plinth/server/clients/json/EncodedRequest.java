package dev.plinth.server.clients.json;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import java.util.Arrays;

/** The protobuf encoding of a request, while {@link JsonRequestReader} writes it. */
final class EncodedRequest {
    /** Room for the short fields around a long value, which would otherwise cause another copy. */
    private static final int SPARE_BYTES = 128;

    private final int bytesMax;
    private byte[] bytes = new byte[SPARE_BYTES];
    private int size;

    EncodedRequest(int bytesMax) {
        this.bytesMax = bytesMax;
    }

    int size() {
        return size;
    }

    /** Removes everything after the first {@code newSize} bytes. */
    void truncate(int newSize) {
        size = newSize;
    }

    void putTag(int fieldNumber, int wireType) throws JsonSyntaxException {
        putVarint(fieldNumber << 3 | wireType);
    }

    void putVarint(long number) throws JsonSyntaxException {
        makeRoom(CodedOutputStream.computeUInt64SizeNoTag(number));
        size = writeVarint(size, number);
    }

    private int writeVarint(int from, long number) {
        int at = from;
        long rest = number;
        for (; (rest & ~0x7FL) != 0; rest >>>= 7) {
            bytes[at++] = (byte) (rest | 0x80);
        }
        bytes[at] = (byte) rest;
        return at + 1;
    }

    /** Appends a field of the type {@code bytes} or {@code string}. */
    void putDelimited(int fieldNumber, ByteString value) throws JsonSyntaxException {
        putTag(fieldNumber, WireFormat.WIRETYPE_LENGTH_DELIMITED);
        putVarint(value.size());
        makeRoom(value.size());
        value.copyTo(bytes, size);
        size += value.size();
    }

    /** Begins a field whose length is not known yet. Pass the result to {@link #endDelimited}. */
    int beginDelimited(int fieldNumber) throws JsonSyntaxException {
        putTag(fieldNumber, WireFormat.WIRETYPE_LENGTH_DELIMITED);
        putVarint(0);
        return size;
    }

    /** Writes the field's length, and moves its content if that takes more than one byte. */
    void endDelimited(int contentStart) throws JsonSyntaxException {
        int length = size - contentStart;
        int moreBytes = CodedOutputStream.computeUInt32SizeNoTag(length) - 1;
        if (moreBytes > 0) {
            makeRoom(moreBytes);
            System.arraycopy(bytes, contentStart, bytes, contentStart + moreBytes, length);
            size += moreBytes;
        }
        var _ = writeVarint(contentStart - 1, length);
    }

    /**
     * Replaces everything from {@code from} on by some of its parts, in the given order.
     *
     * @param starts the index of each part's first byte
     * @param ends the index after each part's last byte
     */
    void rearrange(int from, int[] starts, int[] ends) {
        byte[] before = Arrays.copyOfRange(bytes, from, size);
        size = from;
        for (int i = 0; i < starts.length; i++) {
            int length = ends[i] - starts[i];
            if (length > 0) {
                System.arraycopy(before, starts[i] - from, bytes, size, length);
                size += length;
            }
        }
    }

    private void makeRoom(int moreBytes) throws JsonSyntaxException {
        long needed = (long) size + moreBytes;
        if (needed > bytesMax) {
            throw JsonSyntaxException.tooLarge("request larger than " + bytesMax + " bytes");
        }
        if (needed > bytes.length) {
            long wanted = Math.max(needed + SPARE_BYTES, bytes.length * 3L / 2);
            bytes = Arrays.copyOf(bytes, (int) Math.min(wanted, bytesMax));
        }
    }

    /** Returns the encoding without copying it. Do not use this object afterwards. */
    ByteString finish() {
        return UnsafeByteOperations.unsafeWrap(bytes, 0, size);
    }
}
