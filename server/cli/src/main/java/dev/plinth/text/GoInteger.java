package dev.plinth.text;

import java.math.BigInteger;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads integers in Go's syntax: decimal, or with the prefix {@code 0x}, {@code 0b}, {@code 0o} or
 * {@code 0}. An underscore may follow the prefix, and separate digits.
 */
public final class GoInteger {
    private static final Pattern DIGITS = Pattern.compile("[0-9a-fA-F]+(?:_[0-9a-fA-F]+)*");

    private GoInteger() {}

    /** Returns null if the text is not an integer. */
    public static @Nullable BigInteger parse(String text) {
        boolean isSigned = text.startsWith("-") || text.startsWith("+");
        String digits = isSigned ? text.substring(1) : text;
        int radix = 10;
        if (digits.length() > 1 && digits.charAt(0) == '0') {
            char kind = Character.toLowerCase(digits.charAt(1));
            radix = kind == 'x' ? 16 : kind == 'b' ? 2 : 8;
            digits = digits.substring(kind == 'x' || kind == 'b' || kind == 'o' ? 2 : 1);
            digits = digits.startsWith("_") ? digits.substring(1) : digits;
        }
        if (!DIGITS.matcher(digits).matches()) {
            return null;
        }
        try {
            BigInteger value = new BigInteger(digits.replace("_", ""), radix);
            return text.startsWith("-") ? value.negate() : value;
        } catch (NumberFormatException _) {
            // A digit is too high for the radix.
            return null;
        }
    }
}
