package dev.plinth.tools.util;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.backup.restore.HistoryRemoval;
import dev.plinth.server.observability.SafeText;
import java.io.IOException;
import java.util.List;

/** {@code plinth util backup remove}: deletes what another cluster has written to a backup. */
record BackupRemoval(UtilContext context) {
    static Command command() {
        return new Command("remove", "Deletes a history that another cluster has written")
                .describe(
                        """
                        A cluster lets only its own histories expire. This deletes the history that --history names,
                        the earlier histories of the same cluster, and what that cluster has stored for its keyspaces.
                        It keeps a keyspace that has no other backup. Without --confirm, it only lists them.

                        After an interruption, repeat the command.\
                        """)
                .arguments(ArgumentCount.exactly(0))
                .flags(
                        Flag.bool("confirm", "delete the listed histories"),
                        Flag.bool(
                                "force",
                                "also if the cluster may still run, or has the newest or the only restorable state"));
    }

    void run(BackupSource source, ParsedFlags flags) throws IOException, ToolFailure {
        String name = flags.text("history");
        if (name.isEmpty()) {
            throw ToolFailure.badArguments(
                    "give the --history to remove; backup list shows the names");
        }
        HistoryRemoval removal = new HistoryRemoval(source.archive(), name);
        Console console = context.console();
        for (HistoryRemoval.Part part : removal.parts()) {
            String store =
                    part.keyspace().isEmpty()
                            ? ""
                            : "keyspace " + SafeText.of(part.keyspace()) + ": ";
            part.histories().forEach(each -> console.println(store + each));
        }
        console.flush();
        for (String keyspace : removal.keptKeyspaces()) {
            console.error(
                    "Note: keyspace %1$s stays, because it has no other backup. To remove it, add /keyspaces/%1$s to the path of --from."
                            .formatted(SafeText.of(keyspace)));
        }
        List<String> objections = removal.objections(context.clock().wallMillis());
        if (!objections.isEmpty() && !flags.isOn("force")) {
            throw ToolFailure.error(
                    "nothing was deleted, because "
                            + String.join(", and ", objections)
                            + ". If you are sure, add --force and --confirm");
        }
        if (!flags.isOn("confirm")) {
            throw ToolFailure.error(
                    "nothing was deleted. To delete these histories, add --confirm");
        }
        removal.delete();
        console.println("Removed history " + name + ".");
    }
}
