package dev.plinth.server.fair;

import dev.plinth.text.JsonStrings;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads limits such as {@code user=ci,calls=100,bytes=5MB; prefix=/registry/events/,calls=500}.
 *
 * <p>A limit first names its subjects (user, prefix, keyspace), and then its amounts (calls,
 * bytes). Commas or blanks separate these fields. A semicolon begins the next limit. So does a
 * subject that follows an amount, because a list in a configuration file arrives with commas
 * between its items.
 */
public final class RateLimitSyntax {
    private static final String EXAMPLE = "such as user=ci,calls=100,bytes=5MB";
    private static final Set<String> SUBJECTS = Set.of("user", "prefix", "keyspace");
    private static final Set<String> AMOUNTS = Set.of("calls", "bytes");

    private static final Pattern SEPARATORS = Pattern.compile("[\\s,;]*");

    /**
     * Matches a value without quotes. A blank ends it, unless it stands between an amount and its
     * unit.
     */
    private static final String UNQUOTED =
            "(?<=(?i:calls|bytes)=)[\\d.]+\\h+[a-zA-Z/]+|[^\\s,;\"']*";

    /**
     * Group 1 is the name. The value is in group 2 with double quotes, 3 with single quotes, or 4
     * without.
     */
    private static final Pattern FIELD =
            Pattern.compile("(\\w+)=(?:\"([^\"]*)\"|'([^']*)'|(" + UNQUOTED + "))(?=[\\s,;]|$)");

    /**
     * The groups are the number, the multiplier, the i of a binary multiplier, and the b for bytes.
     */
    private static final Pattern AMOUNT =
            Pattern.compile("(\\d+(?:\\.\\d+)?)\\h*(?:([kmg])(i)?)?(b)?(?:/s)?");

    private final List<RateLimit> limits = new ArrayList<>();

    // The parts of the limit that is being read.
    private final Map<String, String> subjects = new HashMap<>();
    private final Map<String, Double> amounts = new HashMap<>();
    private final List<String> fields = new ArrayList<>();

    private RateLimitSyntax() {}

    /**
     * Reads any number of limits.
     *
     * @throws IllegalArgumentException with a message that quotes the mistake
     */
    public static List<RateLimit> parse(String text) {
        RateLimitSyntax syntax = new RateLimitSyntax();
        Matcher gap = SEPARATORS.matcher(text);
        Matcher field = FIELD.matcher(text);
        int at = 0;
        while (gap.region(at, text.length()).lookingAt() && gap.end() < text.length()) {
            if (gap.group().contains(";")) {
                syntax.endLimit();
            }
            if (!field.region(gap.end(), text.length()).lookingAt()) {
                throw syntaxError(text.substring(gap.end()), "expected NAME=VALUE, " + EXAMPLE);
            }
            syntax.add(field);
            at = field.end();
        }
        syntax.endLimit();
        return List.copyOf(syntax.limits);
    }

    private void add(Matcher field) {
        String name = field.group(1).toLowerCase(Locale.ROOT);
        String quoted = field.group(2) != null ? field.group(2) : field.group(3);
        String value = quoted != null ? quoted : field.group(4);
        if (!SUBJECTS.contains(name) && !AMOUNTS.contains(name)) {
            throw syntaxError(
                    field.group(), "the fields are user, prefix, keyspace, calls and bytes");
        }
        if (value.isEmpty()) {
            throw syntaxError(field.group(), "the value is missing");
        }
        if (SUBJECTS.contains(name) && !amounts.isEmpty()) {
            endLimit();
        }
        if (subjects.containsKey(name) || amounts.containsKey(name)) {
            throw syntaxError(field.group(), "this limit has " + name + " already");
        }
        fields.add(field.group());
        if (AMOUNTS.contains(name)) {
            amounts.put(name, amount(field.group(), value, /* isBytes= */ name.equals("bytes")));
            return;
        }
        boolean isPrefix = name.equals("prefix");
        // An unquoted * must be the whole name of a user or keyspace, where it means "each one".
        if (quoted == null && value.contains(RateLimit.EACH) && (isPrefix || value.length() > 1)) {
            throw syntaxError(
                    field.group(), "there are no patterns; quote a * that is meant as text");
        }
        // Names of keyspaces are in lower case, however the operator typed them at their creation.
        subjects.put(name, name.equals("keyspace") ? value.toLowerCase(Locale.ROOT) : value);
    }

    private static double amount(String field, String value, boolean isBytes) {
        Matcher parts = AMOUNT.matcher(value.toLowerCase(Locale.ROOT));
        if (!parts.matches()
                || (!isBytes && parts.group(2) != null)
                || (!isBytes && parts.group(4) != null)) {
            String example = isBytes ? "500kB or 10MiB" : "100 or 0.5";
            throw syntaxError(field, "expected an amount per second, such as " + example);
        }
        int power = parts.group(2) == null ? 0 : "kmg".indexOf(parts.group(2)) + 1;
        double unit = Math.pow(parts.group(3) == null ? 1000 : 1024, power);
        double amount = Double.parseDouble(parts.group(1)) * unit;
        if (amount == 0) {
            throw syntaxError(field, "the amount must be above 0; leave it out for no limit");
        }
        return amount;
    }

    private void endLimit() {
        if (fields.isEmpty()) {
            return;
        }
        String text = String.join(",", fields);
        if (subjects.isEmpty() || amounts.isEmpty()) {
            throw syntaxError(
                    text,
                    "a limit has user, prefix or keyspace, and then calls or bytes, " + EXAMPLE);
        }
        RateLimit limit =
                new RateLimit(
                        subjects.getOrDefault("keyspace", RateLimit.EACH),
                        subjects.get("user"),
                        subjects.get("prefix"),
                        amounts.getOrDefault("calls", Double.POSITIVE_INFINITY),
                        amounts.getOrDefault("bytes", Double.POSITIVE_INFINITY));
        for (RateLimit other : limits) {
            if (other.keyspace().equals(limit.keyspace())
                    && Objects.equals(other.user(), limit.user())
                    && Objects.equals(other.prefix(), limit.prefix())) {
                throw syntaxError(
                        text, "there is such a limit already; one can have calls and bytes");
            }
        }
        limits.add(limit);
        subjects.clear();
        amounts.clear();
        fields.clear();
    }

    private static IllegalArgumentException syntaxError(String text, String reason) {
        return new IllegalArgumentException(JsonStrings.quote(text) + ": " + reason);
    }
}
