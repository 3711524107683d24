package dev.plinth.text;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Hides passwords, tokens and keys in what a user has typed, before a program prints or logs it. It
 * also handles malformed input, because that is what error messages quote. In doubt, it hides too
 * much.
 */
public final class Secrets {
    /** What stands in place of a secret. */
    public static final String HIDDEN = "(hidden)";

    /** The flags whose whole value is a secret. */
    private static final Pattern SECRET_FLAG =
            Pattern.compile("(?i)(?!no-)[\\w-]*(password|secret|jwt-token)");

    /** The flags whose value may be {@code name:password}. */
    private static final Pattern USER_FLAG = Pattern.compile("(?i)([\\w-]*-)?user");

    /**
     * A word that is a flag. The groups are the name with its dashes, the name alone, and the value
     * after an equals sign, if any.
     */
    private static final Pattern FLAG = Pattern.compile("(?s)(-+([\\w-]+))(?:=(.*))?");

    /** The start of {@code --name=value} in a message. Group 1 is the name. */
    private static final Pattern FLAG_IN_TEXT = Pattern.compile("(?<![\\w-])-+([\\w-]+)=");

    private static final Pattern AFTER_SCHEME = Pattern.compile("(?<=://)");

    /**
     * The login of a URL, in the text after {@code ://}. A password may contain any character, so
     * the login extends to the last "@".
     */
    private static final Pattern LOGIN = Pattern.compile("(?s)^[^/].*(?=@|%40)");

    /**
     * A login of the form {@code name:password@} that follows no scheme. It starts a word, or
     * follows a quote, a comma or an equals sign.
     */
    private static final Pattern BARE_LOGIN =
            Pattern.compile("(?<![^\\s\"=,])[\\w.-]++:(?!//)\\S+(?=@|%40)");

    /**
     * An S3 URL whose bucket has a colon. No real bucket has one, so this is an access key in the
     * wrong place.
     */
    private static final Pattern KEY_AS_BUCKET =
            Pattern.compile("(?i)(?<=s3://)[\\w.-]+:[^\\s\"]+");

    /**
     * A query parameter of a URL, unless it is one of the S3 parameters that are known to be
     * harmless. Group 1 is its name with the equals sign, if it has one.
     */
    private static final Pattern PARAMETER =
            Pattern.compile(
                    "(?<=[?&])(?!(?:endpoint|region|style|ca-file|credentials-file)="
                            + "|credentials=[a-z-]{1,16}(?![^&\\s\"]))"
                            + "([\\w-]{1,30}=)?[^&\\s\"]+");

    /** The content of a key file, pasted where its name belongs: PEM, or 32 bytes in Base64. */
    private static final Pattern KEY =
            Pattern.compile(
                    "(?s)-----BEGIN [A-Z ]*PRIVATE KEY.*?(?:END [A-Z ]*-----|$)"
                            + "|(?<![\\w/+])[A-Za-z0-9+/]{43}=");

    private Secrets() {}

    /** Returns a flag's value with its secrets hidden. The flag's name has no leading dashes. */
    public static String hideInValue(String flag, String value) {
        if (SECRET_FLAG.matcher(flag).matches() && !value.isEmpty()) {
            return HIDDEN;
        }
        int colon = value.indexOf(':');
        if (USER_FLAG.matcher(flag).matches() && colon >= 0) {
            return value.substring(0, colon + 1) + HIDDEN;
        }
        return withoutLoginsAndKeys(value);
    }

    /** Returns the words of a command line with their secrets hidden. */
    public static List<String> hideInArguments(List<String> words) {
        List<String> shown = new ArrayList<>();
        String flag = "";
        boolean isValueNext = false;
        for (String word : words) {
            Matcher parts = FLAG.matcher(word);
            if (isValueNext && holdsSecret(flag)) {
                shown.add(hideInValue(flag, word));
                isValueNext = false;
            } else if (parts.matches()) {
                flag = parts.group(2);
                isValueNext = parts.group(3) == null;
                shown.add(
                        isValueNext
                                ? word
                                : parts.group(1) + "=" + hideInValue(flag, parts.group(3)));
            } else {
                // A stray word after a password is probably the rest of it, without quotes.
                shown.add(holdsSecret(flag) ? HIDDEN : withoutLoginsAndKeys(word));
            }
        }
        return shown;
    }

    /** Returns a message, which may quote flags and URLs, with its secrets hidden. */
    public static String hideInText(String text) {
        for (Matcher flag = FLAG_IN_TEXT.matcher(text); flag.find(); ) {
            if (holdsSecret(flag.group(1))) {
                // The end of the value is unknown, so all the rest of the text counts as the value.
                return withoutLoginsAndKeys(text.substring(0, flag.end()))
                        + hideInValue(flag.group(1), text.substring(flag.end()));
            }
        }
        return withoutLoginsAndKeys(text);
    }

    private static boolean holdsSecret(String flag) {
        return SECRET_FLAG.matcher(flag).matches() || USER_FLAG.matcher(flag).matches();
    }

    private static String withoutLoginsAndKeys(String text) {
        String[] parts = AFTER_SCHEME.split(KEY.matcher(text).replaceAll(HIDDEN));
        for (int i = 1; i < parts.length; i++) {
            parts[i] = LOGIN.matcher(parts[i]).replaceFirst(HIDDEN);
            parts[i] = PARAMETER.matcher(parts[i]).replaceAll("$1" + HIDDEN);
        }
        String shown = BARE_LOGIN.matcher(String.join("", parts)).replaceAll(HIDDEN);
        return KEY_AS_BUCKET.matcher(shown).replaceAll(HIDDEN);
    }
}
