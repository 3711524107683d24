package dev.plinth.nativebench.report;

import com.google.gson.FormattingStyle;
import com.google.gson.stream.JsonWriter;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;

/**
 * Writes JSON with Gson, in the layout of the disk reports: indented, but with short arrays on one
 * line.
 */
public final class IndentedJson {
    private static final FormattingStyle INDENTED = FormattingStyle.PRETTY;
    private static final FormattingStyle ONE_LINE =
            FormattingStyle.COMPACT.withSpaceAfterSeparators(true);

    private IndentedJson() {}

    /** Writes a value, or the elements of an array. */
    @FunctionalInterface
    public interface ContentWriter {
        void write(JsonWriter json) throws IOException;
    }

    public static String of(ContentWriter document) {
        StringWriter text = new StringWriter();
        try (JsonWriter json = new JsonWriter(text)) {
            json.setFormattingStyle(INDENTED);
            document.write(json);
        } catch (IOException e) {
            throw new UncheckedIOException("writing into a string", e);
        }
        return text.toString();
    }

    static void writeArrayOnOneLine(JsonWriter json, ContentWriter elements) throws IOException {
        json.beginArray();
        json.setFormattingStyle(ONE_LINE);
        elements.write(json);
        json.endArray();
        json.setFormattingStyle(INDENTED);
    }

    /** Rounds to three decimal places. */
    public static double rounded(double value) {
        return Math.round(value * 1000) / 1000.0;
    }
}
