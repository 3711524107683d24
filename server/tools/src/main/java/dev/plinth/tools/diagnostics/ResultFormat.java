package dev.plinth.tools.diagnostics;

import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.observability.SafeText;
import dev.plinth.tools.print.Table;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/**
 * The output formats ({@code --write-out}) of the {@code ctl} commands that etcdctl does not have,
 * with helpers to print their results.
 */
public enum ResultFormat {
    SIMPLE,
    TABLE,
    JSON;

    public static ResultFormat of(ParsedFlags flags) throws ToolFailure {
        String format = flags.text("write-out");
        return switch (format) {
            case "simple" -> SIMPLE;
            case "table" -> TABLE;
            case "json" -> JSON;
            default ->
                    throw new ToolFailure(
                            ToolFailure.BAD_FEATURE,
                            "%s has the output formats simple, table and json, not %s"
                                    .formatted(flags.command().name(), format));
        };
    }

    public static String json(Object document) {
        return InsightCalls.encode(document).getValue();
    }

    /** Escapes the backslashes and unprintable characters of a text that is not escaped yet. */
    public static String escape(String text) {
        return SafeText.of(text);
    }

    /**
     * Returns a text that a member has escaped. If the member has left unprintable characters in
     * it, this escapes them. Never use it for a raw name, in which it would take backslashes for
     * escapes.
     */
    public static String keepEscaped(String text) {
        return SafeText.of(SafeText.unescape(text));
    }

    /** Escapes a space at either end of an escaped name, which a table's padding would hide. */
    public static String showEnds(String escaped) {
        return escaped.replaceAll("^ | \\z", "\\\\x20");
    }

    /**
     * Draws a table of numbers, with borders for {@link #TABLE} and otherwise as right-aligned
     * columns. The last column holds names, so that a long name cannot shift the numbers.
     */
    String draw(List<String> headers, List<List<String>> cells) {
        List<List<String>> rows = new ArrayList<>();
        for (List<String> row : cells) {
            rows.add(new ArrayList<>(row.subList(0, row.size() - 1)));
            rows.getLast().add(showEnds(row.getLast()));
        }
        if (this == TABLE) {
            return Table.draw(headers, rows);
        }
        List<List<String>> all = Stream.concat(Stream.of(headers), rows.stream()).toList();
        int[] widths = new int[headers.size() - 1];
        Arrays.setAll(
                widths,
                column -> all.stream().mapToInt(row -> row.get(column).length()).max().orElse(0));
        StringBuilder text = new StringBuilder();
        for (List<String> row : all) {
            for (int column = 0; column < widths.length; column++) {
                text.repeat(' ', widths[column] - row.get(column).length())
                        .append(row.get(column))
                        .append("  ");
            }
            text.append(row.getLast()).append('\n');
        }
        return text.toString();
    }
}
