package dev.plinth.text;

import java.math.BigDecimal;
import java.util.Map;

/**
 * Durations in Go's format, which etcd's flags and logs use: a series of decimal numbers with
 * units, such as {@code 300ms}, {@code 1.5h} or {@code 2h45m}. Values are nanoseconds in a long.
 *
 * <p>Only the parsing of fractions uses {@link BigDecimal}. The rest avoids that class, because its
 * initialization takes 30 ms and every start of the program parses durations.
 */
public final class GoDuration {
    /**
     * The nanoseconds in each unit. Like Go, it has both the micro sign and the Greek letter mu,
     * which look alike.
     */
    private static final Map<String, Long> UNITS =
            Map.of(
                    "ns", 1L,
                    "us", 1_000L,
                    "µs", 1_000L,
                    "μs", 1_000L,
                    "ms", 1_000_000L,
                    "s", 1_000_000_000L,
                    "m", 60_000_000_000L,
                    "h", 3_600_000_000_000L);

    /** Later digits of a fraction are ignored, as in Go. Converting them takes quadratic time. */
    private static final int FRACTION_DIGITS_MAX = 40;

    private GoDuration() {}

    /**
     * Parses a duration.
     *
     * @throws IllegalArgumentException if the text is invalid or the value does not fit in 63 bits;
     *     the message quotes the text
     */
    public static long parseNanos(String text) {
        String rest = text;
        boolean negative = false;
        if (rest.startsWith("-") || rest.startsWith("+")) {
            negative = rest.charAt(0) == '-';
            rest = rest.substring(1);
        }
        if (rest.equals("0")) {
            return 0;
        }
        if (rest.isEmpty()) {
            throw invalid(text);
        }
        long total = 0;
        int at = 0;
        while (at < rest.length()) {
            int numberStart = at;
            while (at < rest.length() && isNumberPart(rest.charAt(at))) {
                at++;
            }
            String number = rest.substring(numberStart, at);
            if (number.isEmpty()
                    || number.equals(".")
                    || number.indexOf('.') != number.lastIndexOf('.')) {
                throw invalid(text);
            }
            int unitStart = at;
            while (at < rest.length() && !isNumberPart(rest.charAt(at))) {
                at++;
            }
            if (unitStart == at) {
                throw new IllegalArgumentException(
                        "time: missing unit in duration \"" + text + "\"");
            }
            Long unit = UNITS.get(rest.substring(unitStart, at));
            if (unit == null) {
                throw new IllegalArgumentException(
                        "time: unknown unit \""
                                + rest.substring(unitStart, at)
                                + "\" in duration \""
                                + text
                                + "\"");
            }
            try {
                total = Math.addExact(total, nanos(number, unit));
            } catch (ArithmeticException | NumberFormatException _) {
                throw invalid(text);
            }
        }
        return negative ? -total : total;
    }

    /**
     * Removes the spaces around units, as in {@code 1 h 30 m}. Only Plinth's own durations may
     * contain such spaces. The flags that etcd has too do not allow them, so that etcd accepts
     * every value that Plinth accepts.
     */
    public static String withoutSpaces(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (Character.isSpaceChar(text.charAt(i))) {
                return text.replaceAll("(?<=\\d)\\h+(?=\\p{L})|(?<=\\p{L})\\h+(?=\\d)", "");
            }
        }
        return text;
    }

    /**
     * Returns {@code number} times {@code unit}, which is in nanoseconds. Drops any fraction of a
     * nanosecond.
     */
    private static long nanos(String number, long unit) {
        int dot = number.indexOf('.');
        if (dot < 0) {
            return Math.multiplyExact(Long.parseLong(number), unit);
        }
        long whole = dot == 0 ? 0 : Long.parseLong(number, 0, dot, 10);
        String fraction =
                number.substring(dot, Math.min(number.length(), dot + 1 + FRACTION_DIGITS_MAX));
        BigDecimal exact = new BigDecimal(whole + fraction).multiply(BigDecimal.valueOf(unit));
        return exact.toBigInteger().longValueExact();
    }

    /** Formats nanoseconds like Go: {@code 0s}, {@code 1.5ms}, {@code 100ms}, {@code 1m0s}. */
    public static String format(long nanos) {
        if (nanos == 0) {
            return "0s";
        }
        String sign = nanos < 0 ? "-" : "";
        // Divides first, because Long.MIN_VALUE has no positive counterpart.
        long seconds = Math.abs(nanos / 1_000_000_000L);
        long rest = Math.abs(nanos % 1_000_000_000L);
        if (seconds == 0) {
            if (rest < 1_000L) {
                return sign + rest + "ns";
            }
            return sign
                    + (rest < 1_000_000L
                            ? decimal(rest, 1_000L) + "µs"
                            : decimal(rest, 1_000_000L) + "ms");
        }
        long hours = seconds / 3600;
        long minutes = seconds / 60 % 60;
        String tail = decimal(seconds % 60 * 1_000_000_000L + rest, 1_000_000_000L) + "s";
        if (hours > 0) {
            return sign + hours + "h" + minutes + "m" + tail;
        }
        return minutes > 0 ? sign + minutes + "m" + tail : sign + tail;
    }

    /** Formats nanoseconds in a unit that is a power of ten, without trailing zeros. */
    private static String decimal(long nanos, long unit) {
        StringBuilder text = new StringBuilder().append(nanos / unit);
        long fraction = nanos % unit;
        if (fraction != 0) {
            text.append('.');
        }
        for (long placeValue = unit / 10; fraction != 0; placeValue /= 10) {
            text.append(fraction / placeValue);
            fraction %= placeValue;
        }
        return text.toString();
    }

    private static boolean isNumberPart(char c) {
        return c == '.' || (c >= '0' && c <= '9');
    }

    private static IllegalArgumentException invalid(String text) {
        return new IllegalArgumentException("time: invalid duration \"" + text + "\"");
    }
}
