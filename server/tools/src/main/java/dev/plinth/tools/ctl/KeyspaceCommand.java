package dev.plinth.tools.ctl;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.keyspace.Invocation;

/**
 * Declares {@code plinth ctl keyspace} with its subcommands and flags. {@link Invocation} does
 * their work. This class has no lambdas: it runs at every start of the tool, and linking a lambda
 * takes time.
 */
record KeyspaceCommand(CtlContext context) implements Command.Action {
    /**
     * The flag {@code --keyspace} of other commands, such as {@code du}, that can work on a
     * keyspace instead of the main store.
     */
    static final Flag KEYSPACE_FLAG =
            Flag.text(
                    "keyspace",
                    "",
                    "use this keyspace instead of the main store, as root of the main store");

    private static final ArgumentCount ONE_NAME = ArgumentCount.exactly(1);
    private static final Flag FORCE =
            Flag.bool("force", "go on even if that shuts connected clients out of their store");
    private static final Flag ID =
            Flag.text("id", "", "choose among keyspaces of one name, by the ID in list --deleted");
    private static final Flag CONFIRM =
            Flag.text("confirm", "", "the keyspace's name again, so that nothing is asked");
    private static final Flag KEEP =
            Flag.text("keep", "24h", "how long the members keep the old files, such as 30m or 7d");
    private static final Flag TIMEOUT =
            Flag.duration(
                    "timeout", "10m", "stop waiting for the members after this time; they go on");

    Command command() {
        return new Command("keyspace <subcommand>", "Manages further stores on the same members")
                .describe(
                        """
                        Manages keyspaces. To its clients, each is a whole etcd, with its own revision, leases, users and quota.
                        The cluster's own store is called main. These commands need its endpoints, and its root.
                        The exit code is 1 after a failure, and 2 for wrong usage.
                        """)
                .fullNameOnly()
                .strict()
                .add(
                        create(),
                        list(),
                        status(),
                        update(),
                        delete(),
                        undelete(),
                        disarm(),
                        repair(),
                        snapshot(),
                        restore());
    }

    private Command create() {
        return withSourceFlags(
                        subcommand("create <name>", "Creates a keyspace", ONE_NAME),
                        Flag.text(
                                "from",
                                "",
                                "fill it from this snapshot file or data directory, or from the backup at this --backup-url"),
                        /* defaultBump= */ 0)
                .describe(
                        """
                        Creates a keyspace, and prints how clients connect. It needs a port, a server name or a client name.
                        Once a keyspace has names of a kind, the main store admits only those that are listed for it.
                        This command lists your own, and refuses to shut out other clients that are connected.

                          plinth ctl keyspace create events --port 2479 --quota 4GiB
                          plinth ctl keyspace create shop --server-name shop.db.example --client-name shop-apiserver
                          plinth ctl keyspace create legacy --port 2579 --from etcd-snapshot.db
                        """)
                .flags(
                        Flag.count(
                                "port",
                                0,
                                "its own port, on the addresses of each member's client URLs"),
                        Flag.texts(
                                "server-name",
                                "",
                                "TLS server name that leads to it on the members' client ports"),
                        Flag.texts(
                                "client-name",
                                "",
                                "admit only certificates with this common name, and lead them to it"),
                        Flag.text(
                                "quota",
                                "2GiB",
                                "size of its database at which writes stop, such as 500MB or 4GiB"),
                        Flag.bool("if-missing", "succeed without a change if it exists"),
                        FORCE);
    }

    private Command list() {
        return subcommand(
                        "list", "Lists the keyspaces and their settings", ArgumentCount.exactly(0))
                .flags(Flag.bool("deleted", "also list deleted keyspaces whose files are kept"));
    }

    private Command status() {
        return subcommand(
                        "status [name]",
                        "Asks all members how keyspaces are doing",
                        new ArgumentCount(/* min= */ 0, /* max= */ 1))
                .describe(
                        """
                        Shows a keyspace on each member, or one line for each keyspace.
                        It is healthy if each member has just completed a linearizable read in it, and reports no alarm or trouble.
                        Otherwise, the exit code is 1.
                        """);
    }

    private Command update() {
        return subcommand("update <name>", "Changes the port, the names or the quota", ONE_NAME)
                .describe(
                        """
                        Changes a keyspace, or the names that lead to the main store. What no flag names stays as it is.
                        It prints who gains access to which store.

                          plinth ctl keyspace update events --quota 8GiB
                          plinth ctl keyspace update shop --add-client-name shop-backup
                          plinth ctl keyspace update main --add-client-name prometheus
                          plinth ctl keyspace update main --admit listed
                        """)
                .flags(
                        Flag.count("port", 0, "its own port; 0 for none"),
                        Flag.texts("server-name", "", "replace all server names; \"\" for none"),
                        Flag.texts("add-server-name", "", "add a server name"),
                        Flag.texts("remove-server-name", "", "remove a server name"),
                        Flag.texts("client-name", "", "replace all client names; \"\" for none"),
                        Flag.texts("add-client-name", "", "add a client name"),
                        Flag.texts("remove-client-name", "", "remove a client name"),
                        Flag.text(
                                "admit",
                                "",
                                "listed: only its client names; all: every client that no keyspace lists or has listed"),
                        Flag.text(
                                "older-members",
                                "",
                                "for main: allow or refuse members that run etcd or Plinth up to 0.4.0, where tenants can reach it"),
                        Flag.text("quota", "", "size of its database at which writes stop"),
                        FORCE);
    }

    private Command delete() {
        return subcommand(
                        "delete <name>", "Stops a keyspace, and deletes its files later", ONE_NAME)
                .describe(
                        """
                        Stops a keyspace at once, after asking for its name again. While its files are kept, undelete brings it back.
                        With the --id of a deleted keyspace, it sets another time for the files.

                          plinth ctl keyspace delete shop --confirm shop --keep 7d
                        """)
                .flags(CONFIRM, KEEP, ID);
    }

    private Command undelete() {
        return subcommand("undelete <name>", "Brings a deleted keyspace back", ONE_NAME)
                .flags(ID, FORCE);
    }

    private Command repair() {
        return subcommand(
                        "repair <name>",
                        "Replaces one member's replica with a copy of the others",
                        ONE_NAME)
                .flags(
                        Flag.text(
                                "member",
                                "",
                                "the member's name or ID (default: the only one whose replica has stopped)"),
                        TIMEOUT);
    }

    private Command disarm() {
        return subcommand("disarm <name>", "Disarms a keyspace's alarms", ONE_NAME)
                .describe(
                        """
                        Disarms a keyspace's alarms like alarm disarm, without the credentials of its tenant.
                        First raise its quota after NOSPACE, or repair the replica that differs after CORRUPT.
                        """);
    }

    private Command snapshot() {
        return subcommand(
                        "snapshot <name> <file>",
                        "Saves a keyspace to a snapshot file",
                        ArgumentCount.exactly(2))
                .describe(
                        """
                        Saves a keyspace like snapshot save, without the credentials of its tenant. etcd can restore the file too.

                          plinth ctl keyspace snapshot shop shop.db
                        """);
    }

    private Command restore() {
        return withSourceFlags(
                        subcommand(
                                "restore <name>",
                                "Replaces a keyspace's content with a snapshot or an earlier moment",
                                ONE_NAME),
                        Flag.text(
                                        "from",
                                        "",
                                        "a snapshot file, the folder of a stopped replica, or the members' --backup-url")
                                .required(),
                        /* defaultBump= */ 1_000_000_000)
                .describe(
                        """
                        Replaces all keys, leases and users of a keyspace, after asking for its name again. It serves until then.
                        The revision jumps ahead and counts as compacted, so that caches such as those of Kubernetes notice.
                        The former content counts as a deleted keyspace. This command needs room for the database in TMPDIR.

                          plinth ctl keyspace restore shop --from shop.db
                          plinth ctl keyspace restore shop --from s3://backups/prod --to-time "10m ago"
                        """)
                .flags(CONFIRM, KEEP);
    }

    /**
     * Adds the flags that say where the content of a keyspace comes from. {@code defaultBump} is
     * the default of {@code --bump-revision}.
     */
    private static Command withSourceFlags(Command command, Flag from, long defaultBump) {
        return command.flags(
                from,
                Flag.number("to-revision", 0, "take the backup's last state with this revision"),
                Flag.text(
                        "to-time",
                        "",
                        "take the backup's state at this time, such as 2026-12-24T18:00:00Z or \"5m ago\""),
                Flag.text(
                        "history",
                        "",
                        "use only this history of the backup, as named by plinth util backup list"),
                Flag.text("key-file", "", "file with the key of an encrypted backup"),
                Flag.bool(
                        "skip-hash-check",
                        "accept a file without a checksum, such as the copy of a member's db"),
                Flag.text("wal-dir", "", "the --wal-dir of the member whose folder --from names"),
                Flag.number(
                        "bump-revision",
                        defaultBump,
                        "begin this far beyond the last known revision, and mark that compacted"),
                TIMEOUT);
    }

    private Command subcommand(String useLine, String shortText, ArgumentCount arguments) {
        return new Command(useLine, shortText).arguments(arguments).does(this);
    }

    @Override
    public void run(ParsedFlags flags) throws ToolFailure, CommandFailure {
        new Invocation(
                        flags,
                        context.console(),
                        context.settings(flags),
                        context.environment(),
                        context.directory())
                .run();
    }
}
