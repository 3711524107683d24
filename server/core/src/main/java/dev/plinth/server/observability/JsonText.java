package dev.plinth.server.observability;

import dev.plinth.text.GoDuration;
import dev.plinth.text.JsonStrings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Formats the values of a log line's fields as JSON. Numbers keep all 64 bits; durations use Go's
 * format.
 */
final class JsonText {
    /** A longer text in a line is cut. */
    static final int TEXT_CHARS_MAX = 8 << 10;

    /** In a line of this length, lists and maps leave out their further items. */
    static final int LINE_CHARS_MAX = 64 << 10;

    private static final String CUT_ITEMS = "... (cut)";

    private JsonText() {}

    /** Appends a text as a JSON string, and cuts it if it is long. */
    static void appendText(StringBuilder out, String text) {
        JsonStrings.append(out, SafeText.cut(text, TEXT_CHARS_MAX));
    }

    /**
     * Appends a value as JSON.
     *
     * @param isSpaced whether blanks follow the commas of a list. Maps never have blanks, as in the
     *     log of etcd
     */
    static void appendValue(StringBuilder out, @Nullable Object value, boolean isSpaced) {
        switch (value) {
            case null -> out.append("null");
            case Boolean flag -> out.append(flag.booleanValue());
            case Double number when number.isNaN() || number.isInfinite() ->
                    JsonStrings.append(out, number.toString());
            case Number number -> out.append(number);
            case Duration duration ->
                    JsonStrings.append(out, GoDuration.format(duration.toNanos()));
            case Throwable throwable -> appendText(out, describe(throwable));
            // A path is an Iterable whose elements are paths again, so treating it as a list would
            // recurse for ever.
            case Path path -> appendText(out, path.toString());
            case Object[] items -> appendItems(out, Arrays.asList(items), isSpaced);
            case Iterable<?> items -> appendItems(out, items, isSpaced);
            case Map<?, ?> map -> appendMap(out, map);
            default -> appendText(out, value.toString());
        }
    }

    static String describe(Throwable thrown) {
        String message = thrown.getMessage();
        return message == null ? thrown.getClass().getName() : message;
    }

    private static void appendItems(StringBuilder out, Iterable<?> items, boolean isSpaced) {
        out.append('[');
        String separator = "";
        for (Object item : items) {
            out.append(separator);
            if (out.length() > LINE_CHARS_MAX) {
                appendText(out, CUT_ITEMS);
                break;
            }
            appendValue(out, item, isSpaced);
            separator = isSpaced ? ", " : ",";
        }
        out.append(']');
    }

    private static void appendMap(StringBuilder out, Map<?, ?> map) {
        out.append('{');
        String separator = "";
        for (Map.Entry<?, ?> entry : map.entrySet()) {
            out.append(separator);
            if (out.length() > LINE_CHARS_MAX) {
                appendText(out, CUT_ITEMS);
                out.append(":null");
                break;
            }
            appendText(out, String.valueOf(entry.getKey()));
            out.append(':');
            appendValue(out, entry.getValue(), /* isSpaced= */ false);
            separator = ",";
        }
        out.append('}');
    }
}
