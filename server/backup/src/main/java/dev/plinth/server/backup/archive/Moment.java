package dev.plinth.server.backup.archive;

import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import java.util.Locale;

/**
 * Names the state of a cluster after one entry of its log, for the backup.
 *
 * @param checksum CRC-32C of the entry's data. The data contains the ID of a request, so the
 *     checksum tells apart clusters that have reached the same index in different ways
 * @param revision the store's revision after the entry
 * @param millis when a member began to apply the entry, by its clock. Only this differs between
 *     members
 */
public record Moment(long index, int checksum, long revision, long millis) {
    /** How far the clocks of members may differ without making times ambiguous. */
    public static final long SKEW_MILLIS = 5000;

    /** Matches {@link #toName}. */
    static final String NAME_REGEX = "(0\\d{18}-[0-9a-f]{8}-\\d{1,19}-\\d{1,15})";

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    public boolean isSameEntry(Moment other) {
        return index == other.index && checksum == other.checksum && revision == other.revision;
    }

    /** Whether index, revision and time all allow that {@code later} follows in the same log. */
    public boolean mayPrecede(Moment later) {
        return index < later.index
                && revision <= later.revision
                && millis < later.millis + SKEW_MILLIS;
    }

    /** The time, in the form that {@code --to-time} takes. */
    public String time() {
        return TIME.format(Instant.ofEpochMilli(millis));
    }

    @Override
    public String toString() {
        return "revision " + revision + " at " + time();
    }

    /** Formats this moment as a part of an object's name. Such names sort by the index. */
    String toName() {
        return String.format(
                Locale.ROOT, "%s-%08x-%d-%d", paddedIndex(index), checksum, revision, millis);
    }

    static String paddedIndex(long index) {
        return String.format(Locale.ROOT, "%019d", index);
    }

    static Moment ofName(String name) {
        String[] parts = name.split("-");
        return new Moment(
                Long.parseLong(parts[0]),
                HexFormat.fromHexDigits(parts[1]),
                Long.parseUnsignedLong(parts[2]),
                Long.parseLong(parts[3]));
    }
}
