package dev.plinth.server.diagnostics;

import java.util.List;
import java.util.Locale;

/** Formats sizes and times for people, with about three digits. */
public final class Amounts {
    private static final List<String> UNITS = List.of("B", "KiB", "MiB", "GiB", "TiB");

    private Amounts() {}

    /** Formats a size, such as {@code 1.5 MiB}. */
    public static String bytes(double bytes) {
        int unit = 0;
        double size = bytes;
        while (size >= 1024 && unit < UNITS.size() - 1) {
            size /= 1024;
            unit++;
        }
        return String.format(Locale.ROOT, unit == 0 ? "%.0f %s" : "%.1f %s", size, UNITS.get(unit));
    }

    /** Formats a duration, such as {@code 2.5 ms} or {@code 3 days}. */
    public static String seconds(double seconds) {
        if (seconds < 1) {
            return String.format(Locale.ROOT, "%.1f ms", seconds * 1000);
        }
        if (seconds < 120) {
            return String.format(Locale.ROOT, "%.1f s", seconds);
        }
        if (seconds < 7200) {
            return Math.round(seconds / 60) + " min";
        }
        return seconds < 2 * 86_400
                ? Math.round(seconds / 3600) + " h"
                : Math.round(seconds / 86_400) + " days";
    }

    /** Formats a count, such as {@code 12,345}. */
    public static String count(double count) {
        return String.format(Locale.ROOT, "%,d", Math.round(count));
    }

    /** Formats a share between 0 and 1 as a percentage, such as {@code 12 %}. */
    public static String percent(double share) {
        return Math.round(100 * share) + " %";
    }
}
