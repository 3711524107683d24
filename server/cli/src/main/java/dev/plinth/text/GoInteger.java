package dev.plinth.text;

import java.math.BigInteger;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads integers in Go's syntax: decimal, or with the prefix {@code 0x}, {@code 0b}, {@code 0o} or
 * {@code 0}. An underscore may follow the prefix, and separate digits.
 */
public final class GoInteger {
    private static final Pattern DIGITS = Pattern.compile("[0-9a-fA-F]++(?:_[0-9a-fA-F]++)*+");

    /** Converting takes quadratic time. With this many digits, a number fits no 64-bit type. */
    private static final int DIGITS_MAX = 128;

    private GoInteger() {}

    /**
     * Returns null if the text is not an integer. Of a number with more than {@value #DIGITS_MAX}
     * significant digits, the rest is only checked.
     */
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
        return parse((text.startsWith("-") ? "-" : "") + digits.replace("_", ""), radix);
    }

    /** Like {@link #parse(String)}, for a sign and ASCII digits without a prefix or underscores. */
    public static @Nullable BigInteger parse(String text, int radix) {
        int start = text.startsWith("-") || text.startsWith("+") ? 1 : 0;
        if (start == text.length()
                || !text.chars()
                        .skip(start)
                        .allMatch(c -> c < 0x80 && Character.digit(c, radix) >= 0)) {
            return null;
        }
        while (start < text.length() && text.charAt(start) == '0') {
            start++;
        }
        return new BigInteger(
                text.substring(0, Math.min(text.length(), start + DIGITS_MAX)), radix);
    }
}
