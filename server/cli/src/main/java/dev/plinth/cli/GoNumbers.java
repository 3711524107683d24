package dev.plinth.cli;

import dev.plinth.text.GoInteger;
import java.math.BigInteger;
import java.util.regex.Pattern;

/** Parses numbers like Go's package {@code strconv}, with the same error messages. */
public final class GoNumbers {
    /**
     * As a base, this means that the prefix of the number, such as {@code 0x}, chooses the base, as
     * in Go.
     */
    private static final int BASE_FROM_PREFIX = 0;

    /** Go's syntax of a finite number. An underscore may follow the prefix, and separate digits. */
    private static final Pattern FLOAT =
            Pattern.compile(
                    "(?i)[+-]?(?:(?:#(?:\\.#?)?|\\.#)(?:e[+-]?#)?|0x(?:_?@(?:\\.@?)?|\\.@)p[+-]?#)"
                            .replace("#", "(?:\\d++(?:_\\d++)*+)")
                            .replace("@", "(?:\\p{XDigit}++(?:_\\p{XDigit}++)*+)"));

    private GoNumbers() {}

    /** Parses an unsigned 64-bit number in decimal, which is how commands read their arguments. */
    public static long parseDecimalUint(String text) throws CommandFailure {
        return parseUint(text, 10);
    }

    /**
     * Parses a signed 64-bit number that may have a prefix for its base, as the values of flags
     * may.
     */
    public static long parseInt(String text) throws CommandFailure {
        return parseInt(text, BASE_FROM_PREFIX);
    }

    /** Parses a signed 64-bit number in a given base, without a prefix. */
    public static long parseInt(String text, int base) throws CommandFailure {
        return parse("ParseInt", text, base, Long.SIZE - 1);
    }

    /** Parses an unsigned 64-bit number that may have a prefix for its base. */
    public static long parseUint(String text) throws CommandFailure {
        return parseUint(text, BASE_FROM_PREFIX);
    }

    /** Parses an unsigned 64-bit number in a given base, without a prefix. */
    public static long parseUint(String text, int base) throws CommandFailure {
        return parse("ParseUint", text, base, Long.SIZE);
    }

    /** Parses an unsigned 32-bit number that may have a prefix for its base. */
    public static long parseUint32(String text) throws CommandFailure {
        return parse("ParseUint", text, BASE_FROM_PREFIX, Integer.SIZE);
    }

    /** Parses a 64-bit floating-point number. */
    public static double parseFloat(String text) throws CommandFailure {
        if (text.matches("(?i)[+-]?inf(inity)?")) {
            return text.startsWith("-") ? Double.NEGATIVE_INFINITY : Double.POSITIVE_INFINITY;
        }
        if (text.matches("(?i)nan")) {
            return Double.NaN;
        }
        // Java's parser alone would also accept spaces, and a suffix such as "f".
        if (!FLOAT.matcher(text).matches()) {
            throw syntaxError("ParseFloat", text);
        }
        double value = Double.parseDouble(text.replace("_", ""));
        if (Double.isInfinite(value)) {
            throw rangeError("ParseFloat", text);
        }
        return value;
    }

    /**
     * Parses a number of at most {@code bitsWithoutSign} bits. {@code function} is the name of Go's
     * function, which error messages quote; {@code ParseUint} also refuses a sign.
     */
    private static long parse(String function, String text, int base, int bitsWithoutSign)
            throws CommandFailure {
        boolean hasSign = text.startsWith("-") || text.startsWith("+");
        BigInteger value =
                base == BASE_FROM_PREFIX ? GoInteger.parse(text) : GoInteger.parse(text, base);
        if (value == null || (hasSign && function.equals("ParseUint"))) {
            throw syntaxError(function, text);
        }
        if (value.bitLength() > bitsWithoutSign) {
            throw rangeError(function, text);
        }
        return value.longValue();
    }

    private static CommandFailure rangeError(String function, String text) {
        return new CommandFailure(
                "strconv.%s: parsing %s: value out of range"
                        .formatted(function, GoText.quote(text)));
    }

    private static CommandFailure syntaxError(String function, String text) {
        return new CommandFailure(
                "strconv.%s: parsing %s: invalid syntax".formatted(function, GoText.quote(text)));
    }
}
