package dev.plinth.tools.ctl;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.client.Watch;
import dev.plinth.tools.client.WatchUpdate;
import dev.plinth.tools.text.InputLines;
import dev.plinth.tools.text.Words;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/**
 * The command {@code watch}: runs one watch from the command line or, with {@code -i}, one for each
 * line of input.
 */
record WatchCommand(CtlContext context) {
    private static final Flag[] FLAGS = {
        Flag.bool("interactive", "Interactive mode").withShorthand("i"),
        Flag.bool("prefix", "Watch on a prefix if prefix is set"),
        Flag.number("rev", 0, "Revision to start watching"),
        Flag.bool("prev-kv", "get the previous key-value pair before the event happens"),
        Flag.bool("progress-notify", "get periodic watch progress notification from server")
    };

    Command command() {
        return new Command(
                        "watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2"
                                + " ...]",
                        "Watches events stream on keys or prefixes")
                .flags(FLAGS)
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        if (flags.isOn("interactive")) {
            context.runUntilSignal(flags, this::runInteractive);
            return;
        }
        WatchArguments words = WatchArguments.of(flags, context.environment());
        WatchCreateRequest request = request(flags, words.keys());
        context.runUntilSignal(flags, session -> watch(session, request, words.program()));
    }

    private static WatchCreateRequest request(ParsedFlags flags, List<String> keys)
            throws ToolFailure {
        WatchCreateRequest.Builder request =
                WatchCreateRequest.newBuilder()
                        .setStartRevision(flags.number("rev"))
                        .setPrevKv(flags.isOn("prev-kv"))
                        .setProgressNotify(flags.isOn("progress-notify"));
        if (keys.size() == 2) {
            if (flags.isOn("prefix")) {
                throw ToolFailure.badArguments("`range_end` and `--prefix` are mutually exclusive");
            }
            ByteString key = KeyFlags.bytes(keys.getFirst());
            return request.setKey(key).setRangeEnd(KeyFlags.bytes(keys.get(1))).build();
        }
        KeyFlags.Range range =
                KeyFlags.Range.of(keys.getFirst(), flags.isOn("prefix"), /* isFromKey= */ false);
        return request.setKey(range.key()).setRangeEnd(range.end()).build();
    }

    // ---------------------------------------------------------------- one watch

    /**
     * Prints the updates of one watch until it ends. {@code program} is the optional command to run
     * for each event.
     */
    private static void watch(CtlSession session, WatchCreateRequest request, List<String> program)
            throws ToolFailure {
        BlockingQueue<WatchUpdate> updates = new LinkedBlockingQueue<>();
        WatchPrinter printer = new WatchPrinter(session, program);
        try (Watch _ =
                Watch.start(session.client(), request, /* requiresLeader= */ true, updates::add)) {
            boolean isActive = true;
            while (isActive) {
                isActive = printer.print(updates.take());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        throw new ToolFailure(ToolFailure.INTERRUPTED, "watch is canceled by the server");
    }

    // ---------------------------------------------------------------- interactive mode

    /**
     * A line of input. A separate thread reads the lines, so that events are printed in the
     * meantime.
     *
     * @param line null if there are no more, and {@code error} says why
     */
    private record Input(@Nullable String line, String error) {}

    /**
     * The next thing to do in interactive mode. Either {@code update} and {@code printer} are set,
     * to print an update of a watch, or {@code input} is set, to handle a line.
     */
    private record Task(
            @Nullable WatchUpdate update, @Nullable WatchPrinter printer, @Nullable Input input) {}

    private void runInteractive(CtlSession session) throws ToolFailure {
        BlockingQueue<Task> tasks = new LinkedBlockingQueue<>();
        List<Watch> watches = new ArrayList<>();
        Thread reader = Thread.ofVirtual().start(() -> readLines(tasks));
        try {
            while (true) {
                Task task = tasks.take();
                Input input = task.input();
                if (input != null) {
                    String line = input.line();
                    if (line == null) {
                        throw new ToolFailure(
                                ToolFailure.INVALID_INPUT,
                                "error reading watch request line: " + input.error());
                    }
                    handleLine(session, line.strip(), watches, tasks);
                } else if (task.update() != null && task.printer() != null) {
                    task.printer().print(task.update());
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            reader.interrupt();
            watches.forEach(Watch::close);
        }
    }

    private void readLines(BlockingQueue<Task> tasks) {
        InputLines lines = InputLines.buffered(context.console().in());
        try {
            for (String line = lines.next(); line != null; line = lines.next()) {
                tasks.add(
                        new Task(
                                /* update= */ null,
                                /* printer= */ null,
                                new Input(line, /* error= */ "")));
            }
            tasks.add(
                    new Task(
                            /* update= */ null,
                            /* printer= */ null,
                            new Input(
                                    /* line= */ null,
                                    "the input has ended, and its watches end with it")));
        } catch (IOException e) {
            tasks.add(
                    new Task(
                            /* update= */ null,
                            /* printer= */ null,
                            new Input(/* line= */ null, String.valueOf(e.getMessage()))));
        }
    }

    private void handleLine(
            CtlSession session, String line, List<Watch> watches, BlockingQueue<Task> tasks)
            throws ToolFailure {
        List<String> words = Words.split(line);
        if (words.isEmpty()) {
            context.console().error("Invalid command: " + line + " (watch and progress supported)");
            return;
        }
        switch (words.getFirst()) {
            case "progress" -> session.client().requestProgress();
            case "watch" -> {
                if (words.size() < 2 && !WatchArguments.isKeyInEnvironment(context.environment())) {
                    context.console()
                            .error(
                                    "Invalid command "
                                            + line
                                            + " (command type or key is not provided)");
                    return;
                }
                startWatch(session, words.subList(1, words.size()), line, watches, tasks);
            }
            default -> context.console().error("Invalid command " + line + " (only support watch)");
        }
    }

    /**
     * Starts the watch that a line asks for, and adds it to {@code watches}. Its updates go to
     * {@code tasks}.
     */
    private void startWatch(
            CtlSession session,
            List<String> words,
            String line,
            List<Watch> watches,
            BlockingQueue<Task> tasks)
            throws ToolFailure {
        ParsedFlags flags;
        try {
            flags = ParsedFlags.parse(new Command("watch", "").flags(FLAGS), words);
        } catch (ToolFailure e) {
            throw ToolFailure.badArguments(e.text());
        }
        WatchArguments watchArguments = WatchArguments.of(flags, context.environment());
        WatchCreateRequest request;
        try {
            request = request(flags, watchArguments.keys());
        } catch (ToolFailure e) {
            context.console().error("Invalid command " + line + " (" + e.text() + ")");
            return;
        }
        WatchPrinter printer = new WatchPrinter(session, watchArguments.program());
        watches.add(
                Watch.start(
                        session.client(),
                        request,
                        /* requiresLeader= */ true,
                        update -> tasks.add(new Task(update, printer, /* input= */ null))));
    }
}
