package dev.plinth.tools.text;

import java.math.BigDecimal;
import java.time.DateTimeException;
import java.time.DayOfWeek;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.Month;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Locale;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads a point in time as people write or paste it: RFC 3339, the times that {@code date}, Go, git
 * and systemd print, seconds since 1970, or a relative time such as {@code 5m ago}.
 *
 * <p>It never guesses, because the result decides which state is restored from a backup. So a time
 * needs its zone, and a date such as {@code 01/02/2026} is refused.
 */
public final class TimeText {
    private static final String FORMS_ADVICE =
            "write it like 2026-12-24T18:00:00Z, like the output of date -R, or like \"5m ago\"";

    /** Matches seconds since 1970 (group 1), or milliseconds since then (group 2). */
    private static final Pattern EPOCH = Pattern.compile("@?(\\d{10}(?:\\.\\d{1,9})?)|@?(\\d{13})");

    /**
     * Matches the next number and unit of a relative time, such as {@code 5m} or {@code an hour}.
     */
    private static final Pattern AMOUNT =
            pattern("\\G(\\d{1,9}(?:\\.\\d{1,9})?|an? )\\s*([a-z]+)(?:[\\s,]+and)?[\\s,]*");

    private static final Pattern DATE = pattern("(\\d{4})[-/](\\d\\d?)[-/](\\d\\d?)[T_]?");

    /**
     * Matches a time of day. Its groups are hour, minute, second, fraction, and the A or P of AM or
     * PM.
     */
    private static final Pattern TIME =
            pattern(
                    "(?<![-+\\d])(\\d\\d?):(\\d\\d)(?::(\\d\\d)(?:[.,](\\d{1,9}))?)?"
                            + "(?:\\s*([ap])\\.?m\\b\\.?)?");

    /** Matches an offset from UTC. Its groups are sign, hours and minutes. */
    private static final Pattern OFFSET =
            pattern("(?<![\\w/])(?:UTC|GMT)?([-+])(\\d\\d?)(?::?(\\d\\d))?\\b");

    /**
     * Matches what Go, Java and JavaScript print behind a complete time, such as {@code m=+0.5} or
     * {@code [Europe/Berlin]}. It is ignored.
     */
    private static final Pattern IGNORED_SUFFIX = pattern("\\s*(m=[-+][\\d.]+|\\[.*]|\\(.*\\))$");

    /** The text without the parts that {@link #take} has removed. */
    private String unparsed;

    private @Nullable Integer year;
    private @Nullable Month month;
    private @Nullable Integer day;
    private @Nullable DayOfWeek weekday;
    private @Nullable Integer daysAgo;
    private @Nullable String zoneName;

    private TimeText(String text) {
        unparsed = text;
    }

    /**
     * Parses a point in time.
     *
     * @param now the time that {@code ago} and {@code yesterday} refer to
     * @param machineZone this machine's zone. If it uses an ambiguous abbreviation such as {@code
     *     CST}, that abbreviation is taken to mean this zone
     * @throws IllegalArgumentException with the cause, and how to write the time instead
     */
    public static Instant parse(String text, Instant now, ZoneId machineZone) {
        // Some locales put a no-break space before AM and PM.
        String normalized = text.replaceAll("[\\s\\p{Z}]+", " ").strip();
        try {
            Matcher epoch = EPOCH.matcher(normalized);
            if (epoch.matches()) {
                return Instant.ofEpochMilli(
                        epoch.group(1) == null
                                ? Long.parseLong(epoch.group(2))
                                : new BigDecimal(epoch.group(1)).movePointRight(3).longValue());
            }
            Long millisAgo = millisAgo(normalized.toLowerCase(Locale.ROOT));
            return millisAgo == null
                    ? new TimeText(normalized).parseAbsolute(now, machineZone)
                    : now.minusMillis(millisAgo);
        } catch (DateTimeException | ArithmeticException e) {
            throw new IllegalArgumentException("there is no such time: " + e.getMessage(), e);
        }
    }

    /**
     * Parses a time before now, such as {@code 5m ago}, into milliseconds. Returns null if the text
     * has another form.
     */
    private static @Nullable Long millisAgo(String text) {
        if (text.equals("now")) {
            return 0L;
        }
        String amounts = text.replaceFirst("^(now ?)?- ?", "").replaceFirst(" ?ago$", "");
        Matcher amount = AMOUNT.matcher(amounts);
        BigDecimal millis = BigDecimal.ZERO;
        int end = 0;
        while (amount.find() && unitMillis(amount.group(2)) > 0) {
            // "a" and "an" mean 1.
            String number = amount.group(1).startsWith("a") ? "1" : amount.group(1);
            BigDecimal unit = BigDecimal.valueOf(unitMillis(amount.group(2)));
            millis = millis.add(new BigDecimal(number).multiply(unit));
            end = amount.end();
        }
        if (end > 0 && end == amounts.length()) {
            return millis.toBigInteger().longValueExact();
        }
        if (text.endsWith("ago")) {
            throw new IllegalArgumentException(
                    "\"ago\" needs numbers with the units s, m, h, d or w, as in \"1h30m ago\"");
        }
        return null;
    }

    /** Returns the length of a unit in milliseconds; 0 if the word is not a unit. */
    private static long unitMillis(String word) {
        return switch (word) {
            case "ms" -> 1;
            case "s", "sec", "secs", "second", "seconds" -> 1_000;
            case "m", "min", "mins", "minute", "minutes" -> 60_000;
            case "h", "hr", "hrs", "hour", "hours" -> 3_600_000;
            case "d", "day", "days" -> 86_400_000;
            case "w", "week", "weeks" -> 7 * 86_400_000;
            default -> 0;
        };
    }

    /** Parses a date and a time. Their parts differ in shape, so they may come in any order. */
    private Instant parseAbsolute(Instant now, ZoneId machineZone) {
        take(IGNORED_SUFFIX);
        MatchResult date = take(DATE);
        if (date != null) {
            year = number(date, 1);
            month = Month.of(number(date, 2));
            day = number(date, 3);
        }
        LocalTime time = takeTime();
        ZoneOffset offset = takeOffset();
        for (String word : unparsed.split("[ ,]+", -1)) {
            if (!word.isEmpty() && !readWord(word.replaceFirst("\\.$", ""))) {
                throw new IllegalArgumentException(
                        "\"" + word + "\" is not understood; " + FORMS_ADVICE);
            }
        }
        if (offset != null) {
            return resolveDate(now, offset).atTime(time).toInstant(offset);
        }
        if (zoneName == null) {
            LocalDateTime local = resolveDate(now, machineZone).atTime(time);
            throw new IllegalArgumentException(ZoneNames.missingZoneMessage(local, machineZone));
        }
        ZoneId zone = ZoneNames.zone(zoneName, machineZone);
        LocalDateTime local = resolveDate(now, zone).atTime(time);
        return local.toInstant(ZoneNames.unambiguousOffset(zone, local));
    }

    private LocalTime takeTime() {
        MatchResult time = take(TIME);
        if (time == null) {
            throw new IllegalArgumentException("it has no time of day; " + FORMS_ADVICE);
        }
        int hour = number(time, 1);
        if (time.group(5) != null) {
            if (hour < 1 || hour > 12) {
                throw new IllegalArgumentException("AM and PM need an hour from 1 to 12");
            }
            hour = hour % 12 + (time.group(5).equalsIgnoreCase("p") ? 12 : 0);
        }
        String fraction = time.group(4) == null ? "" : time.group(4);
        int nanos = Integer.parseInt((fraction + "000000000").substring(0, 9));
        return LocalTime.of(hour, number(time, 2), number(time, 3), nanos);
    }

    private @Nullable ZoneOffset takeOffset() {
        MatchResult offset = take(OFFSET);
        if (offset == null) {
            return null;
        }
        int sign = offset.group(1).equals("-") ? -1 : 1;
        return ZoneOffset.ofHoursMinutes(sign * number(offset, 2), sign * number(offset, 3));
    }

    /**
     * Stores a word in the field for the part that it names: year, day, month, weekday, days ago or
     * zone. The word "at" is skipped. Returns false if the word means nothing, or repeats a part.
     */
    private boolean readWord(String word) {
        String upper = word.toUpperCase(Locale.ROOT);
        if (year == null && word.matches("\\d{4}")) {
            year = Integer.valueOf(word);
        } else if (day == null && upper.matches("\\d\\d?(ST|ND|RD|TH)?")) {
            day = Integer.valueOf(word.replaceAll("\\D", ""));
        } else if (month == null && findByPrefix(Month.values(), upper) instanceof Month found) {
            month = found;
        } else if (weekday == null
                && findByPrefix(DayOfWeek.values(), upper) instanceof DayOfWeek found) {
            weekday = found;
        } else if (daysAgo == null && (upper.equals("TODAY") || upper.equals("YESTERDAY"))) {
            daysAgo = upper.equals("TODAY") ? 0 : 1;
        } else if (zoneName == null && ZoneNames.isZone(word)) {
            zoneName = word;
        } else {
            return upper.equals("AT");
        }
        return true;
    }

    private static @Nullable Enum<?> findByPrefix(Enum<?>[] values, String word) {
        for (Enum<?> value : values) {
            if (word.length() >= 3 && value.name().startsWith(word)) {
                return value;
            }
        }
        return null;
    }

    private LocalDate resolveDate(Instant now, ZoneId zone) {
        LocalDate date;
        if (year == null && month == null && day == null) {
            date = LocalDate.ofInstant(now, zone).minusDays(daysAgo == null ? 0 : daysAgo);
        } else if (year == null || month == null || day == null || daysAgo != null) {
            throw new IllegalArgumentException(
                    "a date needs one year, month and day; " + FORMS_ADVICE);
        } else {
            date = LocalDate.of(year, month, day);
        }
        if (weekday != null && weekday != date.getDayOfWeek()) {
            throw new IllegalArgumentException(
                    date + " is a " + name(date.getDayOfWeek()) + ", not a " + name(weekday));
        }
        return date;
    }

    private static String name(DayOfWeek day) {
        return day.name().charAt(0) + day.name().substring(1).toLowerCase(Locale.ROOT);
    }

    /** Removes the first match from {@code unparsed}, and returns it; null if there is none. */
    private @Nullable MatchResult take(Pattern pattern) {
        Matcher matcher = pattern.matcher(unparsed);
        if (!matcher.find()) {
            return null;
        }
        unparsed = unparsed.substring(0, matcher.start()) + " " + unparsed.substring(matcher.end());
        return matcher.toMatchResult();
    }

    private static int number(MatchResult match, int group) {
        return match.group(group) == null ? 0 : Integer.parseInt(match.group(group));
    }

    private static Pattern pattern(String regex) {
        return Pattern.compile(regex, Pattern.CASE_INSENSITIVE);
    }
}
