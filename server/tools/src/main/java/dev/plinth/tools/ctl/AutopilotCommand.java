package dev.plinth.tools.ctl;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.diagnostics.AutopilotControl;

/**
 * Declares {@code plinth ctl autopilot} and its subcommands. {@link AutopilotControl} does their
 * work. This class has no lambdas: it runs at every start of the tool, and linking a lambda takes
 * time.
 */
record AutopilotCommand(CtlContext context) implements Command.Action {
    Command command() {
        return new Command("autopilot <subcommand>", "Shows, pauses and resumes the autopilot")
                .fullNameOnly()
                .add(
                        subcommand(
                                "status",
                                "Shows what each member does, and what it holds back and why"),
                        subcommand(
                                        "pause",
                                        "Pauses the autopilot of all members until it is resumed")
                                .describe(
                                        """
                                        The pause holds under any leader and through restarts.
                                        An action that has begun runs to its end. Warnings and repairs go on.
                                        """),
                        subcommand("resume", "Ends a pause"));
    }

    private Command subcommand(String name, String shortText) {
        return new Command(name, shortText)
                .flags(KeyspaceCommand.KEYSPACE_FLAG)
                .arguments(ArgumentCount.exactly(0))
                .does(this);
    }

    @Override
    public void run(ParsedFlags flags) throws ToolFailure {
        new AutopilotControl(flags, context.console()).run(context.settings(flags));
    }
}
