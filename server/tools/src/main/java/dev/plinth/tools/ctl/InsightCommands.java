package dev.plinth.tools.ctl;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.diagnostics.InsightRequest;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.diagnostics.Doctor;
import dev.plinth.tools.diagnostics.Du;
import dev.plinth.tools.diagnostics.LocalConsole;
import dev.plinth.tools.diagnostics.Top;

/**
 * Declares the diagnostic commands of {@code plinth ctl}: {@code du}, {@code top}, {@code doctor}
 * and {@code console}. Their work is in other classes, which are loaded only when the command runs.
 * This class has no lambdas: it runs at every start of the tool, and linking a lambda takes time.
 */
record InsightCommands(CtlContext context) implements Command.Action {
    private static final ArgumentCount OPTIONAL_PREFIX =
            new ArgumentCount(/* min= */ 0, /* max= */ 1);
    private static final Flag DEPTH =
            Flag.count(
                    "depth",
                    InsightRequest.DEFAULT_DEPTH,
                    "levels below the prefix to tell apart; a slash ends a level");

    Command du() {
        return command("du [PREFIX]", "Shows which key prefixes take the space")
                .describe(
                        """
                        Shows keys, live bytes and bytes of history per prefix, largest first.
                        History is what a compaction would free. etcd does not tell it, except in a snapshot (--file).
                        """)
                .arguments(OPTIONAL_PREFIX)
                .flags(
                        KeyspaceCommand.KEYSPACE_FLAG,
                        DEPTH,
                        Flag.count(
                                "limit",
                                InsightRequest.DEFAULT_LIMIT,
                                "number of prefixes to show"),
                        Flag.text(
                                "file",
                                "",
                                "measure this snapshot, or this data directory of a stopped member"));
    }

    Command top() {
        return command("top [PREFIX]", "Shows which users, addresses and prefixes make the load")
                .describe(
                        """
                        Shows calls, bytes, time and watchers for each interval, until it is interrupted.
                        With a prefix, only calls for its keys count. A member knows only the calls that it receives: see --cluster.
                        """)
                .arguments(OPTIONAL_PREFIX)
                .flags(
                        DEPTH,
                        Flag.count("limit", 5, "number of rows in each table"),
                        Flag.duration("interval", "2s", "length of an interval, from 100ms to 1m"),
                        Flag.count("count", 0, "end after this many intervals (default: never)"),
                        Flag.text(
                                "sort",
                                "share",
                                "calls, in, out, time, bytes (in and out), watchers, or share: the largest share of the first four"),
                        KeyspaceCommand.KEYSPACE_FLAG,
                        ClusterEndpoints.CLUSTER);
    }

    Command doctor() {
        return command("doctor", "Examines all members, and names a remedy for each finding")
                .describe(
                        """
                        Examines members, leader, alarms, disks, slow calls, quota, compaction, peers, clocks, certificates, versions, backup and keyspaces.
                        It compares the members' voters, and the hashes of their keys.
                        It also says whether the way back to etcd is open, and what closes it. That does not change the exit code.
                        The exit code is 0 if all is well, 1 for warnings, 2 for errors, and 3 if no member could be examined.
                        """)
                .flags(
                        KeyspaceCommand.KEYSPACE_FLAG,
                        Flag.bool(
                                "slow-calls",
                                "print only the causes of each member's slowest 1 % of reads and writes"),
                        Flag.bool(
                                "skip-hashes",
                                "do not compare the keys, for which each member reads its whole database"),
                        Flag.duration(
                                "since",
                                "5m",
                                "how far to look back for slow calls, from 10s to 10m"));
    }

    Command console() {
        return command("console", "Serves the web console of a member on this machine")
                .describe(
                        """
                        Serves the read-only console of the first endpoint on 127.0.0.1, with this command's certificate or login.
                        The browser needs no certificate, and the member no flag. The printed address contains a secret key:
                        whoever has it can read what you can read, until this command ends.
                        """)
                .flags(Flag.count("port", 0, "port on 127.0.0.1 (default: a free one)"));
    }

    private Command command(String useLine, String shortText) {
        return new Command(useLine, shortText)
                .fullNameOnly()
                .arguments(ArgumentCount.exactly(0))
                .does(this);
    }

    @Override
    public void run(ParsedFlags flags) throws ToolFailure, CommandFailure {
        Console console = context.console();
        ClientSettings settings = context.settings(flags);
        // These commands have nothing to clean up, so a signal may end them at once.
        context.signals().exitImmediatelyOnSignal();
        switch (flags.command().name()) {
            case "du" -> new Du(flags, console).run(settings, context.directory());
            case "top" ->
                    new Top(flags, console)
                            .run(settings.withEndpoints(ClusterEndpoints.of(flags, settings)));
            case "doctor" -> new Doctor(flags, console, settings).run();
            default -> new LocalConsole(flags, console).run(settings);
        }
    }
}
