package dev.plinth.tools.print;

import dev.plinth.cli.Console;
import dev.plinth.cli.ToolFailure;

/** Creates printers by the names of output formats. */
public final class OutputFormat {
    private OutputFormat() {}

    /**
     * Creates a printer.
     *
     * @param isHex whether to print bytes and ids in hexadecimal
     * @param isValueOnly whether simple output of a range omits the keys
     */
    public static Printer printer(
            String format, boolean isHex, boolean isValueOnly, Console console) throws ToolFailure {
        return switch (format) {
            case "simple" -> new SimplePrinter(console, isHex, isValueOnly);
            case "json" -> new JsonPrinter(console, isHex);
            case "fields" -> new FieldsPrinter(console, isHex);
            case "protobuf" -> new ProtobufPrinter(console);
            case "table" -> new TablePrinter(console);
            default -> throw new ToolFailure(ToolFailure.BAD_FEATURE, "unsupported output format");
        };
    }
}
