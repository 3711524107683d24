package dev.plinth.tools.util;

import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.restore.KeyCollector;
import dev.plinth.text.RawText;
import dev.plinth.tools.print.OutputFormat;
import dev.plinth.tools.print.Printer;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/**
 * Declares {@code plinth util backup}, which reads the continuous backup that {@code plinth server
 * --backup-url} has written. This class also runs {@code backup get}.
 */
record BackupCommands(UtilContext context, Map<String, String> environment) {
    Command command() {
        return new Command(
                        "backup <subcommand>",
                        "Reads the continuous backup of --backup-url (not a command of etcdutl)")
                .add(
                        withOpenBackup(declareGet(), BackupSource.GOAL_FLAGS, this::runGet),
                        withOpenBackup(
                                new Command("list", "Lists the periods that can be restored")
                                        .arguments(ArgumentCount.exactly(0)),
                                List.of(
                                        Flag.bool(
                                                "sizes",
                                                "list the space that each store takes instead, including deleted keyspaces")),
                                new BackupInspector(context.console())::list),
                        withOpenBackup(
                                BackupRemoval.command(),
                                List.of(),
                                new BackupRemoval(context)::run),
                        withOpenBackup(
                                BackupRestore.command(),
                                BackupSource.GOAL_FLAGS,
                                new BackupRestore(context)::run),
                        withOpenBackup(
                                new Command("verify", "Reads every object and reports damage")
                                        .arguments(ArgumentCount.exactly(0)),
                                List.of(),
                                new BackupInspector(context.console())::verify));
    }

    private interface Action {
        void run(BackupSource source, ParsedFlags flags) throws IOException, ToolFailure;
    }

    /**
     * Gives a subcommand the flags that locate the backup, and an action that runs while the backup
     * is open.
     */
    private Command withOpenBackup(Command command, List<Flag> extraFlags, Action action) {
        return command.flags(BackupSource.FLAGS.toArray(Flag[]::new))
                .flags(extraFlags.toArray(Flag[]::new))
                .does(flags ->
                        BackupSource.openAndRun(
                                context, environment, flags, source -> action.run(source, flags)));
    }

    private static Command declareGet() {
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
        KeyCollector collector =
                new KeyCollector(
                        RawText.encode(flags.arguments().getFirst()), flags.isOn("prefix"));
        // The replay fills the collector, and returns the state at which it has stopped.
        Moment reached = source.replay(collector);
        RangeResponse.Builder response =
                RangeResponse.newBuilder()
                        .setHeader(ResponseHeader.newBuilder().setRevision(reached.revision()));
        for (KeyValue pair : collector.pairs()) {
            response.addKvs(flags.isOn("keys-only") ? pair.toBuilder().clearValue().build() : pair);
        }
        printer.range(response.setCount(response.getKvsCount()).build());
    }
}
