package dev.plinth.tools.ctl;

import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.Console;
import dev.plinth.cli.GoText;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.text.BoundedInput;
import dev.plinth.text.RawText;
import dev.plinth.tools.text.InputLines;
import dev.plinth.tools.text.Words;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads a transaction from lines of text. The first part has the comparisons, the second one the
 * requests if all of them hold, and the third one the requests if not. An empty line ends each
 * part, and so does the end of a file. Error messages start with etcdctl's text and add the cause.
 */
final class TxnScript {
    /** Parses a line of one part. */
    @FunctionalInterface
    private interface LineParser {
        void parse(String line) throws ToolFailure;
    }

    private static final String COMPARISON_HINT =
            "expected a comparison such as mod(\"key\") > \"0\", with straight double quotes and"
                    + " spaces around =, !=, < or >";

    /** How much of the input after the transaction is checked for further text. */
    private static final int TRAILING_BYTES_MAX = 4096;

    /** The heap for the objects of a parsed line, besides its text. */
    private static final int LINE_HEAP_BYTES = 512;

    private static final String REQUEST_HINT = "expected get, put or del with a key";

    private final Console console;
    private final InputLines lines;
    private final boolean isInteractive;

    /**
     * The parent of the commands get, put and del, which serve here only to parse a request's
     * flags.
     */
    private final Command requestCommands;

    private boolean hasInputEnded;
    private long heapBytesLeft = BoundedInput.valueBytesMax();

    TxnScript(Console console, boolean isInteractive) {
        this.console = console;
        this.lines = InputLines.buffered(console.in());
        this.isInteractive = isInteractive;
        this.requestCommands =
                new Command("txn", "")
                        .add(
                                new Command("get", "").flags(KeyFlags.GET),
                                new Command("put", "").flags(KeyFlags.PUT),
                                new Command("del", "").flags(KeyFlags.DEL));
    }

    TxnRequest read() throws ToolFailure {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        readPart("compares:", line -> txn.addCompare(parseComparison(line)));
        readPart("success requests (get, put, del):", line -> txn.addSuccess(parseRequest(line)));
        readPart("failure requests (get, put, del):", line -> txn.addFailure(parseRequest(line)));
        if (!hasInputEnded) {
            warnOfFurtherInput();
        } else if (console.isInputTerminal()) {
            // A user who presses Ctrl-D at a prompt wants to cancel.
            throw invalid("the input ended before the third empty line; nothing was sent");
        } else if (txn.getSuccessCount() + txn.getFailureCount() == 0) {
            throw invalid(
                    "the input ended before the first request; txn reads comparisons, an empty line,"
                            + " the requests for success, an empty line, and those for failure");
        }
        return txn.build();
    }

    private void readPart(String prompt, LineParser parser) throws ToolFailure {
        if (isInteractive && !hasInputEnded) {
            console.println(prompt);
            console.flush();
        }
        for (String line = nextLine(); !line.isEmpty(); line = nextLine()) {
            heapBytesLeft -= LINE_HEAP_BYTES + line.length();
            if (heapBytesLeft < 0) {
                throw invalid(
                        "standard input: the transaction is too large", "split it into several");
            }
            parser.parse(line);
        }
    }

    /** Reads the next line. Returns an empty line at the end of the input. */
    private String nextLine() throws ToolFailure {
        try {
            String line = hasInputEnded ? null : lines.next();
            hasInputEnded = line == null;
            return line == null ? "" : line.strip();
        } catch (IOException e) {
            throw invalid("standard input: " + e.getMessage());
        }
    }

    /**
     * Warns if more input follows the third empty line. That happens if the user has typed one
     * empty line too many. This never waits for input.
     */
    private void warnOfFurtherInput() {
        try {
            InputStream in = lines.rest();
            if (!console.isInputTerminal()
                    && !RawText.decode(in.readNBytes(Math.min(in.available(), TRAILING_BYTES_MAX)))
                            .isBlank()) {
                warn("the third empty line ends the transaction; what follows is ignored");
            }
        } catch (IOException _) {
            // The transaction is complete without the rest.
        }
    }

    private void warn(String text) {
        console.error("Warning: line " + lines.lineNumber() + ": " + text);
    }

    private static ToolFailure invalid(String message) {
        return new ToolFailure(ToolFailure.INVALID_INPUT, message);
    }

    private ToolFailure invalid(String message, String cause) {
        return invalid(message + " (line " + lines.lineNumber() + ": " + cause + ")");
    }

    // ---------------------------------------------------------------- comparisons

    /** Parses a comparison: {@code target("key") op "value"}. */
    private Compare parseComparison(String line) throws ToolFailure {
        int open = line.indexOf('(');
        if (open < 0) {
            boolean isRequest = line.matches("(get|put|del)\\s.*");
            throw invalid(
                    "malformed comparison: " + line,
                    isRequest
                            ? "an empty line must come before the requests, also without comparisons"
                            : COMPARISON_HINT);
        }
        String target = line.substring(0, open);
        Words.Quoted key = Words.readQuoted(line.substring(open + 1));
        String afterKey = key == null ? "" : key.rest();
        List<String> operatorAndValue =
                afterKey.startsWith(")")
                        ? splitOffOperator(afterKey.substring(1))
                        : List.of("", "");
        Words.Quoted value = Words.readQuoted(operatorAndValue.get(1));
        if (key == null || value == null) {
            throw invalid(
                    "malformed comparison: %s; got %s(%s) %s \"\""
                            .formatted(
                                    line,
                                    target,
                                    GoText.quote(
                                            key == null
                                                    ? new byte[0]
                                                    : RawText.encode(key.value())),
                                    operatorAndValue.get(0)),
                    COMPARISON_HINT);
        }
        if (!value.rest().isBlank()) {
            warn("a line has one comparison; ignored: " + value.rest().strip());
        }
        Compare.Builder compare =
                Compare.newBuilder()
                        .setKey(KeyFlags.bytes(key.value()))
                        .setResult(parseOperator(operatorAndValue.get(0), line));
        return withTarget(compare, target, value.value(), line).build();
    }

    /** Splits what follows the key into the operator and the rest of the line. */
    private static List<String> splitOffOperator(String text) {
        String trimmed = text.stripLeading();
        int end = 0;
        while (end < trimmed.length() && !Character.isWhitespace(trimmed.charAt(end))) {
            end++;
        }
        return List.of(trimmed.substring(0, end), trimmed.substring(end));
    }

    private Compare.CompareResult parseOperator(String operator, String line) throws ToolFailure {
        return switch (operator) {
            case "=" -> Compare.CompareResult.EQUAL;
            case "!=" -> Compare.CompareResult.NOT_EQUAL;
            case ">" -> Compare.CompareResult.GREATER;
            case "<" -> Compare.CompareResult.LESS;
            default ->
                    throw invalid(
                            "malformed comparison: " + line, "the operators are =, !=, < and >");
        };
    }

    private Compare.Builder withTarget(
            Compare.Builder compare, String target, String value, String line) throws ToolFailure {
        try {
            return switch (target) {
                case "ver", "version" ->
                        compare.setTarget(Compare.CompareTarget.VERSION)
                                .setVersion(Numbers.parseDecimal(value));
                case "c", "create" ->
                        compare.setTarget(Compare.CompareTarget.CREATE)
                                .setCreateRevision(Numbers.parseDecimal(value));
                case "m", "mod" ->
                        compare.setTarget(Compare.CompareTarget.MOD)
                                .setModRevision(Numbers.parseDecimal(value));
                case "val", "value" ->
                        compare.setTarget(Compare.CompareTarget.VALUE)
                                .setValue(KeyFlags.bytes(value));
                case "lease" ->
                        compare.setTarget(Compare.CompareTarget.LEASE).setLease(parseLease(value));
                default ->
                        throw invalid(
                                "malformed comparison: %s (unknown target %s)"
                                        .formatted(line, target),
                                "the targets are create, lease, mod, value and version");
            };
        } catch (CommandFailure _) {
            throw invalid(
                    "invalid txn compare request: " + line,
                    target + " is compared with a decimal number");
        }
    }

    private long parseLease(String id) throws CommandFailure {
        if (Numbers.isAmbiguousLeaseId(id)) {
            warn(
                    "lease %s is read as decimal; write 0x%s if it is from lease grant, or else +%s"
                            .formatted(id, id, id));
        }
        return Numbers.parseLeaseIdInCompare(id);
    }

    // ---------------------------------------------------------------- requests

    private RequestOp parseRequest(String line) throws ToolFailure {
        List<String> words = new ArrayList<>(Words.split(line));
        if (words.size() < 2) {
            // etcdctl's text, which says "compare" although this is a request.
            throw invalid("invalid txn compare request: " + line, REQUEST_HINT);
        }
        // consumeCommand removes the command's name from the words. If the name is unknown, it
        // returns requestCommands itself.
        Command command = CommandLine.consumeCommand(requestCommands, words);
        ParsedFlags flags;
        try {
            flags = ParsedFlags.parse(command, words);
        } catch (ToolFailure e) {
            throw invalid("invalid txn request: " + line, e.text());
        }
        if (command != requestCommands) {
            KeyFlags.warnOfExtraArguments(flags, console);
        }
        RequestOp.Builder operation = RequestOp.newBuilder();
        return switch (command.name()) {
            case "get" -> operation.setRequestRange(KeyFlags.rangeRequest(flags)).build();
            case "put" ->
                    operation
                            .setRequestPut(
                                    KeyFlags.putRequest(flags, InputStream.nullInputStream()))
                            .build();
            case "del" ->
                    operation.setRequestDeleteRange(KeyFlags.deleteRequest(flags, console)).build();
            default ->
                    throw invalid(
                            "invalid txn request: " + line,
                            line.matches("\\w+\\(.*")
                                    ? "comparisons must come before the first empty line"
                                    : REQUEST_HINT);
        };
    }
}
