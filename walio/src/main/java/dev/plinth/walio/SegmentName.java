package dev.plinth.walio;

import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The file name of a segment of the write-ahead log: {@code <sequence %016x>-<first index
 * %016x>.wal}.
 *
 * @param sequence number of the segment, increasing by one; unsigned
 * @param firstIndex the index after the last entry that was saved before this segment began;
 *     unsigned. It may be lower than the previous segment's if a leader overwrote entries
 */
public record SegmentName(long sequence, long firstIndex) {
    private static final String SUFFIX = ".wal";
    private static final Pattern PATTERN =
            Pattern.compile("([0-9a-fA-F]{1,16})-([0-9a-fA-F]{1,16})\\.wal");

    /** Parses a file name. Returns empty if it is not a segment's. */
    public static Optional<SegmentName> parse(String name) {
        Matcher matcher = PATTERN.matcher(name);
        if (!matcher.matches()) {
            return Optional.empty();
        }
        return Optional.of(
                new SegmentName(
                        Long.parseUnsignedLong(matcher.group(1), 16),
                        Long.parseUnsignedLong(matcher.group(2), 16)));
    }

    /**
     * Whether a file name ends in {@code .wal}. One such file, even with an otherwise invalid name,
     * means that its directory contains a log.
     */
    static boolean hasSuffix(String name) {
        return name.endsWith(SUFFIX);
    }

    public String fileName() {
        return HexFormat.of().toHexDigits(sequence)
                + "-"
                + HexFormat.of().toHexDigits(firstIndex)
                + SUFFIX;
    }
}
