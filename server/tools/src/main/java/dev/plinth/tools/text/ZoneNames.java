package dev.plinth.tools.text;

import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TimeZone;

/**
 * Resolves the names of time zones for {@link TimeText}. Java's own parser is of no use here: it
 * silently picks one meaning of {@code CST}, and takes {@code CET} in July for summer time.
 */
final class ZoneNames {
    /** The abbreviations that have one meaning in the time zone database. */
    private static final Map<String, ZoneOffset> OFFSETS =
            offsets(
                    """
                    -11 SST, -10 HST, -09 AKST HDT, -08 AKDT, -07 MST PDT, -06 MDT, -05 EST,
                    -04 EDT AST, -03:30 NST, -03 ADT, -02:30 NDT, +00 Z UT UTC GMT WET,
                    +01 CET MET BST WEST WAT, +02 CEST MEST EET SAST CAT, +03 EEST MSK EAT IDT,
                    +05 PKT, +07 WIB, +08 HKT SGT AWST WITA, +09 JST KST WIT, +09:30 ACST,
                    +10 AEST, +10:30 ACDT, +11 AEDT, +12 NZST, +13 NZDT\
                    """);

    private static final Map<String, String> AMBIGUOUS =
            Map.of(
                    "CST", "-06:00 in North America, +08:00 in China and -05:00 in Cuba",
                    "CDT", "-05:00 in North America and -04:00 in Cuba",
                    "IST", "+05:30 in India, +02:00 in Israel and +01:00 in Ireland",
                    "PST", "-08:00 in North America and +08:00 in the Philippines");

    private ZoneNames() {}

    private static Map<String, ZoneOffset> offsets(String table) {
        Map<String, ZoneOffset> offsets = new HashMap<>();
        for (String row : table.split(",\\s+", -1)) {
            List<String> words = List.of(row.split(" ", -1));
            for (String name : words.subList(1, words.size())) {
                offsets.put(name, ZoneOffset.of(words.getFirst()));
            }
        }
        return Map.copyOf(offsets);
    }

    /** Whether the word is an abbreviation, or a name such as {@code Europe/Berlin}. */
    static boolean isZone(String word) {
        String upper = word.toUpperCase(Locale.ROOT);
        return OFFSETS.containsKey(upper)
                || AMBIGUOUS.containsKey(upper)
                || ZoneId.getAvailableZoneIds().contains(word);
    }

    /**
     * Returns the zone of a word for which {@link #isZone} holds. An abbreviation with several
     * meanings is only accepted if this machine's zone uses it, and then has that zone's meaning.
     */
    static ZoneId zone(String word, ZoneId machineZone) {
        String upper = word.toUpperCase(Locale.ROOT);
        String meanings = AMBIGUOUS.get(upper);
        if (meanings == null) {
            ZoneOffset offset = OFFSETS.get(upper);
            return offset == null ? ZoneId.of(word) : offset;
        }
        TimeZone machineTimeZone = TimeZone.getTimeZone(machineZone);
        for (boolean isSummer : new boolean[] {false, true}) {
            if (machineTimeZone.getDisplayName(isSummer, TimeZone.SHORT, Locale.US).equals(upper)) {
                int millis =
                        machineTimeZone.getRawOffset()
                                + (isSummer ? machineTimeZone.getDSTSavings() : 0);
                return ZoneOffset.ofTotalSeconds(millis / 1000);
            }
        }
        throw new IllegalArgumentException(
                "the zone " + upper + " is " + meanings + "; write the offset in its place");
    }

    /**
     * Returns a zone's offset at a local time. Throws if a change of the clocks has skipped or
     * repeated that time.
     */
    static ZoneOffset unambiguousOffset(ZoneId zone, LocalDateTime time) {
        List<ZoneOffset> offsets = zone.getRules().getValidOffsets(time);
        if (offsets.isEmpty()) {
            throw new IllegalArgumentException("the clocks in " + zone + " skipped " + time);
        }
        if (offsets.size() > 1) {
            throw new IllegalArgumentException(
                    "the clocks in %s showed %s twice; write %s or %s in place of the zone"
                            .formatted(zone, time, offsets.getFirst(), offsets.getLast()));
        }
        return offsets.getFirst();
    }

    /** Returns the error message for a time without a zone. */
    static String missingZoneMessage(LocalDateTime time, ZoneId machineZone) {
        ZoneOffset machineOffset = machineZone.getRules().getOffset(time);
        return "it has no time zone; add UTC"
                + (machineOffset.equals(ZoneOffset.UTC)
                        ? ", or an offset such as +01:00"
                        : ", or " + machineOffset + " for the zone of this machine");
    }
}
