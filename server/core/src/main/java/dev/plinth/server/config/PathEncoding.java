package dev.plinth.server.config;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.text.FileErrors;
import java.io.IOException;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Refuses paths that are not UTF-8. Java replaces the invalid bytes of arguments and variables with
 * U+FFFD, so such a path would name another file, and a member would start without its data.
 *
 * <p>This class also decodes and checks the percent escapes of paths in URLs.
 */
public final class PathEncoding {
    /** The endings of the names of those flags whose values may contain paths. */
    private static final List<String> PATH_FLAG_SUFFIXES =
            List.of(
                    "-dir",
                    "-file",
                    "cert",
                    "-key",
                    "-url",
                    "-urls",
                    "-outputs",
                    "-log",
                    "auth-token");

    private static final Pattern ESCAPES = Pattern.compile("(%\\p{XDigit}{2})+");

    private PathEncoding() {}

    /**
     * Decodes the percent escapes in a part of a URL. People write paths with and without escapes,
     * so a % that does not begin an escape is left as it is.
     */
    public static String decode(String text) {
        return ESCAPES.matcher(text)
                .replaceAll(run -> Matcher.quoteReplacement(URLDecoder.decode(run.group(), UTF_8)));
    }

    /** Whether the escapes in a part of a URL stand for valid UTF-8. */
    public static boolean hasValidEscapes(String text) {
        // Decoding turns invalid bytes into U+FFFD. First replace each U+FFFD that the text really
        // contains, so that it is not taken for an error.
        return !decode(text.replaceAll("(?i)\uFFFD|%EF%BF%BD", "-")).contains("\uFFFD");
    }

    static void checkEscapes(String flag, String path) throws ConfigException {
        if (!hasValidEscapes(path)) {
            throw new ConfigException("--" + flag + ": " + FileErrors.explainNotUtf8(path));
        }
    }

    /** Checks the flags of the command line and the environment. */
    public static void check(FlagValues values) throws ConfigException {
        for (String name : values.givenNames()) {
            // Without --data-dir, the member's name becomes a part of the directory's path.
            boolean isPath = name.equals("name") && values.text("data-dir").isEmpty();
            for (String ending : PATH_FLAG_SUFFIXES) {
                isPath |= name.endsWith(ending);
            }
            if (isPath) {
                check(name, values.text(name));
            }
        }
    }

    /** Checks a path from the command line or the environment. */
    public static void check(String flag, String path) throws ConfigException {
        if (path.indexOf('\uFFFD') >= 0 && !wasTyped(path)) {
            throw new ConfigException("--" + flag + ": " + FileErrors.explainNotUtf8(path));
        }
    }

    /**
     * Whether the raw command line or environment contains exactly this text. If so, its U+FFFD was
     * really typed, and replaces no invalid bytes.
     */
    private static boolean wasTyped(String text) {
        String bytes = new String(text.getBytes(UTF_8), ISO_8859_1);
        try {
            return Files.readString(Path.of("/proc/self/cmdline"), ISO_8859_1).contains(bytes)
                    || Files.readString(Path.of("/proc/self/environ"), ISO_8859_1).contains(bytes);
        } catch (IOException _) {
            return false;
        }
    }
}
