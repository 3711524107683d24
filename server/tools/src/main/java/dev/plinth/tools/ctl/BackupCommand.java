package dev.plinth.tools.ctl;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.diagnostics.BackupControl;
import dev.plinth.tools.keyspace.KeyspaceBackups;

/**
 * Declares {@code plinth ctl backup} and its subcommands. {@link BackupControl} does their work.
 * This class has no lambdas: it runs at every start of the tool, and linking a lambda takes time.
 */
record BackupCommand(CtlContext context) implements Command.Action {
    Command command() {
        return new Command("backup <subcommand>", "Shows and hurries the continuous backup")
                .fullNameOnly()
                .add(
                        subcommand("now", "Waits until all writes so far can be restored")
                                .describe(
                                        """
                                        Makes the leader upload all writes so far and check that they can be restored, and waits for that.
                                        This includes all keyspaces, unless --keyspace names one store, such as main.
                                        plinth util backup lists, verifies and restores the backup.
                                        """)
                                .flags(
                                        Flag.bool("full", "make a full copy too"),
                                        Flag.duration(
                                                "timeout",
                                                "10m",
                                                "give up after this time; the leader goes on")),
                        subcommand("status", "Shows what the leader has checked can be restored")
                                .describe(
                                        """
                                        The exit code is 1 if nothing can be restored, or if a step of the backup keeps failing.
                                        The status also lists the histories that other clusters have written to the same URL.
                                        This includes all keyspaces, unless --keyspace names one store, such as main.
                                        """));
    }

    private Command subcommand(String name, String shortText) {
        return new Command(name, shortText)
                .flags(KeyspaceCommand.KEYSPACE_FLAG)
                .arguments(ArgumentCount.exactly(0))
                .does(this);
    }

    @Override
    public void run(ParsedFlags flags) throws ToolFailure {
        ClientSettings settings = context.settings(flags);
        new BackupControl(flags, context.console(), settings, new KeyspaceBackups(flags, settings))
                .run();
    }
}
