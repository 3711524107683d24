package dev.plinth.tools.util;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.tools.backup.HistorySurvey;
import dev.plinth.tools.backup.KeyCollector;
import dev.plinth.tools.cli.ArgumentCount;
import dev.plinth.tools.cli.Command;
import dev.plinth.tools.cli.Flag;
import dev.plinth.tools.cli.ParsedFlags;
import dev.plinth.tools.cli.ToolFailure;
import dev.plinth.tools.print.OutputFormat;
import dev.plinth.tools.print.Printer;
import dev.plinth.tools.print.Rows;
import dev.plinth.tools.print.Table;
import dev.plinth.tools.text.RawText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** {@code backup}: reads what {@code plinth server --backup-url} has written. */
final class BackupCommands {
    private static final List<String> HEADERS =
            List.of(
                    "history",
                    "from revision",
                    "from time",
                    "to revision",
                    "to time",
                    "copies",
                    "size");

    private final UtilContext context;
    private final Map<String, String> environment;

    BackupCommands(UtilContext context, Map<String, String> environment) {
        this.context = context;
        this.environment = environment;
    }

    Command command() {
        return new Command(
                        "backup <subcommand>",
                        "Reads the continuous backup of --backup-url (not a command of etcdutl)")
                .add(
                        reading(get(), BackupSource.GOAL_FLAGS, this::runGet),
                        reading(
                                new Command("list", "Lists the periods that can be restored")
                                        .arguments(ArgumentCount.exactly(0)),
                                List.of(),
                                (source, flags) -> survey(source, flags, false)),
                        reading(
                                BackupRestore.command(),
                                BackupSource.GOAL_FLAGS,
                                new BackupRestore(context)::run),
                        reading(
                                new Command("verify", "Reads every object and reports damage")
                                        .arguments(ArgumentCount.exactly(0)),
                                List.of(),
                                (source, flags) -> survey(source, flags, true)));
    }

    private interface Action {
        void run(BackupSource source, ParsedFlags flags) throws IOException, ToolFailure;
    }

    private Command reading(Command command, List<Flag> more, Action action) {
        return command.flags(BackupSource.FLAGS.toArray(Flag[]::new))
                .flags(more.toArray(Flag[]::new))
                .does(flags ->
                        BackupSource.use(
                                context, environment, flags, source -> action.run(source, flags)));
    }

    private static Command get() {
        return new Command("get <key>", "Prints keys as they were at a revision or time")
                .arguments(ArgumentCount.exactly(1))
                .flags(
                        Flag.bool("prefix", "get all keys that start with the key"),
                        Flag.bool("keys-only", "print only the keys"),
                        Flag.bool("print-value-only", "print only the values, in simple output"),
                        Flag.bool("hex", "print keys and values in hexadecimal"));
    }

    private void runGet(BackupSource source, ParsedFlags flags) throws IOException, ToolFailure {
        Printer printer =
                OutputFormat.printer(
                        flags.text("write-out"),
                        flags.isOn("hex"),
                        flags.isOn("print-value-only"),
                        context.console());
        KeyCollector keys =
                new KeyCollector(
                        RawText.encode(flags.arguments().getFirst()), flags.isOn("prefix"));
        Moment reached = source.replay(keys);
        RangeResponse.Builder response =
                RangeResponse.newBuilder()
                        .setHeader(ResponseHeader.newBuilder().setRevision(reached.revision()));
        for (KeyValue pair : keys.pairs()) {
            response.addKvs(flags.isOn("keys-only") ? pair.toBuilder().clearValue().build() : pair);
        }
        printer.range(response.setCount(response.getKvsCount()).build());
    }

    private void survey(BackupSource source, ParsedFlags flags, boolean verifies)
            throws IOException, ToolFailure {
        String format = flags.text("write-out");
        if (!List.of("simple", "table", "json").contains(format)) {
            throw new ToolFailure(ToolFailure.BAD_FEATURE, "unsupported output format");
        }
        List<HistorySurvey> surveys = new ArrayList<>();
        for (String history : source.histories()) {
            surveys.add(
                    verifies
                            ? HistorySurvey.ofContent(source.archive(), history, source)
                            : HistorySurvey.ofNames(source.archive(), history));
        }
        source.endProgress();
        context.console().print(format.equals("json") ? json(surveys) : table(surveys));
        context.console().flush();
        List<String> problems = surveys.stream().flatMap(each -> each.problems().stream()).toList();
        problems.forEach(source::warn);
        if (verifies && !problems.isEmpty()) {
            throw ToolFailure.error("the backup is damaged; the list shows what can be restored");
        }
        if (verifies && surveys.stream().allMatch(each -> each.spans().isEmpty())) {
            throw ToolFailure.error("the backup has no complete copy yet");
        }
    }

    private static String table(List<HistorySurvey> surveys) {
        List<List<String>> rows = new ArrayList<>();
        for (HistorySurvey survey : surveys) {
            String size = Rows.size(survey.bytes());
            for (HistorySurvey.Span span : survey.spans()) {
                rows.add(
                        List.of(
                                survey.history(),
                                Long.toString(span.first().revision()),
                                span.first().time(),
                                Long.toString(span.last().revision()),
                                span.last().time(),
                                Integer.toString(span.copies()),
                                size));
                // The size is that of the whole history.
                size = "";
            }
        }
        return Table.draw(HEADERS, rows);
    }

    private static String json(List<HistorySurvey> surveys) {
        JsonArray all = new JsonArray();
        for (HistorySurvey survey : surveys) {
            for (HistorySurvey.Span span : survey.spans()) {
                JsonObject one = new JsonObject();
                one.addProperty("history", survey.history());
                one.addProperty("firstRevision", span.first().revision());
                one.addProperty("firstTime", span.first().time());
                one.addProperty("lastRevision", span.last().revision());
                one.addProperty("lastTime", span.last().time());
                one.addProperty("copies", span.copies());
                one.addProperty("historyBytes", survey.bytes());
                all.add(one);
            }
        }
        return all + "\n";
    }
}
