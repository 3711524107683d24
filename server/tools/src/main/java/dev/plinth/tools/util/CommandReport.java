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
final class CommandReport {
    /**
     * One value.
     *
     * @param header the header of its column in a table
     * @param fieldName its name in the output of {@code --write-out=fields}
     * @param jsonName its name in JSON
     * @param displayText the value for people, in the formats simple and table
     * @param exactText the value for programs, in the formats fields and JSON
     * @param isText whether JSON quotes it
     */
    private record Value(
            String header,
            String fieldName,
            String jsonName,
            String displayText,
            String exactText,
            boolean isText) {}

    private final List<Value> values = new ArrayList<>();

    /**
     * Adds a number that people see in another form than programs, such as a size. See {@link
     * Value} for the parameters.
     */
    CommandReport addNumber(
            String header,
            String fieldName,
            String jsonName,
            String displayText,
            String exactText) {
        values.add(
                new Value(
                        header, fieldName, jsonName, displayText, exactText, /* isText= */ false));
        return this;
    }

    CommandReport addNumber(String header, String fieldName, String jsonName, long number) {
        return addNumber(header, fieldName, jsonName, Long.toString(number), Long.toString(number));
    }

    CommandReport addText(String header, String fieldName, String jsonName, String text) {
        values.add(new Value(header, fieldName, jsonName, text, text, /* isText= */ true));
        return this;
    }

    private List<String> displayTexts() {
        return values.stream().map(Value::displayText).toList();
    }

    String simple() {
        return String.join(", ", displayTexts()) + "\n";
    }

    String table() {
        return Table.draw(values.stream().map(Value::header).toList(), List.of(displayTexts()));
    }

    String fields() {
        StringBuilder lines = new StringBuilder();
        for (Value value : values) {
            lines.append('"')
                    .append(value.fieldName())
                    .append("\" : ")
                    .append(value.exactText())
                    .append('\n');
        }
        return lines.toString();
    }

    String json() {
        StringJoiner members = new StringJoiner(",", "{", "}\n");
        for (Value value : values) {
            String text = value.isText() ? GoText.quote(value.exactText()) : value.exactText();
            members.add("\"" + value.jsonName() + "\":" + text);
        }
        return members.toString();
    }
}
