package dev.plinth.pagestore.typed;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.Function;

/**
 * Converts keys or values to bytes and back. Any thread may use a codec.
 *
 * <p>A bucket sorts its keys as unsigned bytes, so a codec for keys decides their order. The codecs
 * here keep the natural order of their types. They throw {@link IllegalArgumentException} for bytes
 * that they could not have written.
 *
 * @param <T> the type of the keys or values
 */
public final class Codec<T> {
    /** The bytes themselves. */
    public static final Codec<byte[]> BYTES = of(bytes -> bytes, bytes -> bytes);

    /**
     * UTF-8, which sorts by code points. That differs from {@link String#compareTo} only for
     * characters above U+FFFF. Rejects a string with an unpaired surrogate.
     */
    public static final Codec<String> STRING = of(Codec::encodeString, Codec::decodeString);

    /** Four bytes, big-endian. The sign bit is inverted, so that negative numbers come first. */
    public static final Codec<Integer> INT =
            of(
                    value -> ByteBuffer.allocate(4).putInt(value ^ Integer.MIN_VALUE).array(),
                    bytes -> wrapNumber(bytes, Integer.BYTES).getInt() ^ Integer.MIN_VALUE);

    /** Eight bytes, big-endian. The sign bit is inverted, so that negative numbers come first. */
    public static final Codec<Long> LONG =
            of(
                    value -> ByteBuffer.allocate(8).putLong(value ^ Long.MIN_VALUE).array(),
                    bytes -> wrapNumber(bytes, Long.BYTES).getLong() ^ Long.MIN_VALUE);

    /** Eight bytes, in the order of {@link Double#compare}. */
    public static final Codec<Double> DOUBLE =
            LONG.map(
                    value -> mirrorNegative(Double.doubleToLongBits(value)),
                    bits -> Double.longBitsToDouble(mirrorNegative(bits)));

    private final Function<T, byte[]> encoder;
    private final Function<byte[], T> decoder;

    private Codec(Function<T, byte[]> encoder, Function<byte[], T> decoder) {
        this.encoder = encoder;
        this.decoder = decoder;
    }

    /**
     * A codec from two functions that undo each other. The decoder need not copy the array that it
     * is given, and may keep a reference to it.
     */
    public static <T> Codec<T> of(Function<T, byte[]> encoder, Function<byte[], T> decoder) {
        return new Codec<>(encoder, decoder);
    }

    /**
     * A codec for another type, whose values are converted to this codec's type, and are stored and
     * sorted as that type.
     */
    public <U> Codec<U> map(Function<U, T> toStored, Function<T, U> fromStored) {
        return of(toStored.andThen(encoder), decoder.andThen(fromStored));
    }

    /** The bytes that represent a value. */
    public byte[] encode(T value) {
        return encoder.apply(value);
    }

    /** The value that the bytes represent. */
    public T decode(byte[] bytes) {
        return decoder.apply(bytes);
    }

    private static byte[] encodeString(String text) {
        for (int i = 0; i < text.length(); ) {
            int point = text.codePointAt(i);
            // The JDK would write a question mark, and so give two strings the same key.
            if (point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE) {
                throw new IllegalArgumentException("unpaired surrogate at index " + i);
            }
            i += Character.charCount(point);
        }
        return text.getBytes(UTF_8);
    }

    private static String decodeString(byte[] bytes) {
        String text = new String(bytes, UTF_8);
        // The JDK decodes invalid bytes as U+FFFD, but a valid string may contain that too.
        if (text.indexOf('\uFFFD') >= 0 && !Arrays.equals(text.getBytes(UTF_8), bytes)) {
            throw new IllegalArgumentException("expected a string, but found invalid UTF-8");
        }
        return text;
    }

    private static ByteBuffer wrapNumber(byte[] bytes, int length) {
        if (bytes.length != length) {
            throw new IllegalArgumentException(
                    "expected a number of " + length + " bytes, but found " + bytes.length);
        }
        return ByteBuffer.wrap(bytes);
    }

    /**
     * Inverts all bits of a negative double except the sign, so that the longs sort like the
     * doubles. Without this, negative doubles would sort in reverse. Applying it twice restores the
     * bits.
     */
    private static long mirrorNegative(long bits) {
        return bits < 0 ? bits ^ Long.MAX_VALUE : bits;
    }
}
