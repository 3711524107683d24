package dev.plinth.nativebench.report;

import java.util.Locale;

/**
 * Formats times, sizes and rates for the reports of the disk benchmark. Times get three significant
 * digits.
 */
final class Units {
    private Units() {}

    static String time(long nanos) {
        if (nanos < 1_000) {
            return nanos + " ns";
        }
        if (nanos < 1_000_000) {
            return threeDigits(nanos / 1e3) + " µs";
        }
        if (nanos < 1_000_000_000) {
            return threeDigits(nanos / 1e6) + " ms";
        }
        return threeDigits(nanos / 1e9) + " s";
    }

    /** Formats a round time, such as the tick of an axis: "2 ms" instead of "2.00 ms". */
    static String roundTime(double nanos) {
        return time(Math.round(nanos)).replaceFirst("\\.0+ ", " ");
    }

    private static String threeDigits(double value) {
        String form = value >= 100 ? "%.0f" : value >= 10 ? "%.1f" : "%.2f";
        return String.format(Locale.ROOT, form, value);
    }

    static String bytes(long bytes) {
        if (bytes >= 1 << 20 && bytes % (1 << 20) == 0) {
            return (bytes >> 20) + " MiB";
        }
        return bytes % 1024 == 0 ? (bytes >> 10) + " KiB" : bytes + " B";
    }

    static String rate(double perSecond) {
        return String.format(Locale.ROOT, "%,.0f/s", perSecond);
    }

    static String number(double value) {
        return String.format(Locale.ROOT, "%.2f", value);
    }
}
