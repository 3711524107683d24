package dev.plinth.server.backup.archive;

import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import java.util.Locale;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;

/**
 * Creates and checks the IDs that name a backup's segments (its folders) and its copies of the
 * database. An ID consists of a start time and a random number.
 */
public final class Ids {
    /** A regular expression for an ID, such as {@code 20250131T120000Z-0a1b2c3d}. */
    static final String ID = "\\d{8}T\\d{6}Z-[0-9a-f]{8}";

    /**
     * The suffix of an encrypted segment's name. It ensures that no segment has both encrypted and
     * unencrypted objects.
     */
    static final String ENCRYPTED = "-encrypted";

    static final Pattern COPY = Pattern.compile(ID);
    static final Pattern SEGMENT = Pattern.compile(ID + "(" + ENCRYPTED + ")?");

    private static final int TIME_CHARS = 16;
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    private Ids() {}

    public static String make(long millis, RandomGenerator random) {
        return TIME.format(Instant.ofEpochMilli(millis))
                + "-"
                + HexFormat.of().toHexDigits(random.nextInt());
    }

    public static boolean isEncrypted(String segment) {
        return segment.endsWith(ENCRYPTED);
    }

    static void requireSegment(String name) {
        if (!SEGMENT.matcher(name).matches()) {
            throw new IllegalArgumentException("expected the name of a segment");
        }
    }

    static void requireId(String id) {
        if (!COPY.matcher(id).matches()) {
            throw new IllegalArgumentException("expected the ID of a copy");
        }
    }

    /** Whether an ID was made before another. Only whole seconds are compared. */
    public static boolean isOlder(String id, String other) {
        return other.length() >= TIME_CHARS
                && id.substring(0, TIME_CHARS).compareTo(other.substring(0, TIME_CHARS)) < 0;
    }

    /** Whether an ID was made before the time {@code millis}. Only whole seconds are compared. */
    public static boolean isOlder(String id, long millis) {
        return id.substring(0, TIME_CHARS).compareTo(TIME.format(Instant.ofEpochMilli(millis))) < 0;
    }
}
