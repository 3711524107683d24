package dev.plinth.lab.torture.history;

import dev.plinth.client.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Locale;

/**
 * The values that the clients of a torture round write. Each write has its own number, so a value
 * identifies its write. After the number comes padding whose length and content depend on the
 * number, which reveals damaged and truncated values.
 */
public final class NumberedValues {
    /** Stands for a value that nobody wrote. */
    static final long DAMAGED = -1;

    private static final int DIGITS = 19;
    private static final int SHORT_PADDING_MAX = 64;
    private static final int LONG_PADDING_MAX = 4096;

    private NumberedValues() {}

    /** The value for a write. It has a few dozen bytes, or up to 4 KiB for one write in sixteen. */
    public static Bytes of(long number) {
        byte[] value = new byte[DIGITS + paddingLength(number)];
        Arrays.fill(value, paddingByte(number));
        byte[] digits =
                String.format(Locale.ROOT, "%019d", number).getBytes(StandardCharsets.US_ASCII);
        System.arraycopy(digits, 0, value, 0, DIGITS);
        return Bytes.copyOf(value);
    }

    /**
     * The number of the write that a value belongs to; {@link #DAMAGED} if there is no such write.
     * Returns 0 for an empty value, which is only written by calls that are not recorded, such as
     * those of the client library's locks.
     */
    static long numberOf(Bytes value) {
        if (value.isEmpty()) {
            return 0;
        }
        long number = 0;
        if (value.size() < DIGITS) {
            return DAMAGED;
        }
        for (int i = 0; i < DIGITS; i++) {
            int digit = value.at(i) - '0';
            if (digit < 0 || digit > 9) {
                return DAMAGED;
            }
            number = number * 10 + digit;
        }
        if (value.size() != DIGITS + paddingLength(number)) {
            return DAMAGED;
        }
        byte paddingByte = paddingByte(number);
        for (int i = DIGITS; i < value.size(); i++) {
            if (value.at(i) != paddingByte) {
                return DAMAGED;
            }
        }
        return number;
    }

    private static int paddingLength(long number) {
        // Hash the number to 31 bits. The lowest four choose a long padding once in sixteen, and
        // the others its length.
        int mixed = (int) ((number * 0x9E3779B97F4A7C15L) >>> 33);
        return (mixed & 15) == 0
                ? (mixed >>> 4) % LONG_PADDING_MAX
                : (mixed >>> 4) % SHORT_PADDING_MAX;
    }

    private static byte paddingByte(long number) {
        return (byte) ('a' + number % 26);
    }
}
