package dev.plinth.tools.util;

import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.text.BoundedInput;
import dev.plinth.text.FileErrors;
import dev.plinth.tools.decode.KubernetesValue;
import dev.plinth.tools.decode.UndecodableException;
import dev.plinth.tools.text.InputLines;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Base64;

/** {@code plinth util decode}: converts values that Kubernetes has stored to JSON. */
record DecodeCommand(UtilContext context) {
    Command command() {
        return new Command("decode", "Prints a value that Kubernetes has stored in readable form")
                .describe(
                        """
                        Reads a value that is stored below /registry and prints it as JSON. Built-in kinds have their field
                        names; other objects in protobuf have their metadata, and fields by number. For encrypted values
                        it prints only the provider and the key's name.

                        $ etcdctl get --print-value-only /registry/namespaces/default | etcdutl decode\
                        """)
                .flags(
                        Flag.text("file", "", "file with the value (default: standard input)")
                                .withShorthand("f"),
                        Flag.text(
                                        "output",
                                        "json",
                                        "json, or proto for the object's message without the envelope")
                                .withShorthand("o"),
                        Flag.bool(
                                "batch-process",
                                "read lines with a key, a comma, and the value in base64"))
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        flags.requireNoArguments("decode accepts no arguments");
        String format = flags.text("output");
        if (!format.equals("json") && !format.equals("proto")) {
            throw new ToolFailure(ToolFailure.BAD_FEATURE, "unsupported output format");
        }
        try {
            if (flags.isOn("batch-process")) {
                decodeLines(format);
            } else {
                printValue(input(flags.text("file")), format);
            }
        } catch (UndecodableException | IOException e) {
            throw ToolFailure.of(e);
        }
    }

    private byte[] input(String file) throws IOException, ToolFailure {
        if (file.isEmpty()) {
            return withoutNewline(
                    BoundedInput.read(
                            context.console().in(),
                            "standard input",
                            BoundedInput.valueBytesMax(),
                            "a value"));
        }
        Path path = context.path(file);
        try {
            return BoundedInput.read(path, BoundedInput.valueBytesMax(), "a value");
        } catch (IOException e) {
            throw ToolFailure.error(FileErrors.text("open", path, e));
        }
    }

    /** Drops the newline that {@code ctl get} prints after the value. */
    private static byte[] withoutNewline(byte[] bytes) {
        boolean hasNewline = bytes.length > 0 && bytes[bytes.length - 1] == '\n';
        return hasNewline ? Arrays.copyOf(bytes, bytes.length - 1) : bytes;
    }

    private void printValue(byte[] value, String format) throws UndecodableException {
        if (format.equals("proto")) {
            context.console().write(KubernetesValue.raw(value));
        } else {
            context.console().println(KubernetesValue.toJson(value));
        }
    }

    /** Decodes all lines. It reports those that cannot be decoded, and continues. */
    private void decodeLines(String format) throws IOException, ToolFailure {
        InputLines lines = InputLines.buffered(context.console().in());
        boolean isFailed = false;
        for (String line = lines.next(); line != null; line = lines.next()) {
            int comma = line.lastIndexOf(',');
            String key = comma < 0 ? "" : line.substring(0, comma);
            try {
                byte[] value = Base64.getDecoder().decode(line.substring(comma + 1).strip());
                context.console().println(key);
                printValue(value, format);
            } catch (UndecodableException | IllegalArgumentException e) {
                context.console().error(key + ": " + e.getMessage());
                isFailed = true;
            }
        }
        if (isFailed) {
            throw ToolFailure.silent(ToolFailure.ERROR);
        }
    }
}
