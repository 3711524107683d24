package dev.plinth.server.observability;

import java.util.Locale;

/** Formats sizes as etcd and its tools print them, such as {@code 4.1 kB} and {@code 29 MB}. */
public final class ByteSizes {
    private static final String[] UNITS = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};

    private ByteSizes() {}

    public static String text(long bytes) {
        if (bytes < 10) {
            return bytes + " B";
        }
        double value = (double) bytes;
        int unit = 0;
        while (value >= 1000 && unit + 1 < UNITS.length) {
            value /= 1000;
            unit++;
        }
        // One decimal below 10, rounded half up; none from 10 on, rounded half to even.
        double rounded = Math.floor(value * 10 + 0.5) / 10;
        String number =
                rounded < 10
                        ? String.format(Locale.ROOT, "%.1f", rounded)
                        : Long.toString((long) Math.rint(rounded));
        return number + " " + UNITS[unit];
    }
}
