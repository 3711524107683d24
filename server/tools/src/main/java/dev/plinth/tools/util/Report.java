package dev.plinth.tools.util;

import dev.plinth.cli.GoText;
import dev.plinth.tools.print.Table;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;

/**
 * The result of a {@code plinth util} command, such as {@code snapshot status}: a few named values
 * that can be printed in each output format.
 */
final class Report {
    /**
     * One value.
     *
     * @param header the header of its column in a table
     * @param field its name in the output of {@code --write-out=fields}
     * @param json its name in JSON
     * @param shown the value for people, in the formats simple and table
     * @param exact the value for programs, in the formats fields and JSON
     * @param isText whether JSON quotes it
     */
    private record Value(
            String header, String field, String json, String shown, String exact, boolean isText) {}

    private final List<Value> values = new ArrayList<>();

    /**
     * Adds a number that people see in another form than programs, such as a size. See {@link
     * Value} for the parameters.
     */
    Report number(String header, String field, String json, String shown, String exact) {
        values.add(new Value(header, field, json, shown, exact, /* isText= */ false));
        return this;
    }

    Report number(String header, String field, String json, long number) {
        return number(header, field, json, Long.toString(number), Long.toString(number));
    }

    Report text(String header, String field, String json, String text) {
        values.add(new Value(header, field, json, text, text, /* isText= */ true));
        return this;
    }

    private List<String> shown() {
        return values.stream().map(Value::shown).toList();
    }

    String simple() {
        return String.join(", ", shown()) + "\n";
    }

    String table() {
        return Table.draw(values.stream().map(Value::header).toList(), List.of(shown()));
    }

    String fields() {
        StringBuilder lines = new StringBuilder();
        for (Value value : values) {
            lines.append('"')
                    .append(value.field())
                    .append("\" : ")
                    .append(value.exact())
                    .append('\n');
        }
        return lines.toString();
    }

    String json() {
        StringJoiner members = new StringJoiner(",", "{", "}\n");
        for (Value value : values) {
            String text = value.isText() ? GoText.quote(value.exact()) : value.exact();
            members.add("\"" + value.json() + "\":" + text);
        }
        return members.toString();
    }
}
