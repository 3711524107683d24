package dev.plinth.tools.keyspace;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.diagnostics.MemberRequests;
import dev.plinth.tools.diagnostics.ResultFormat;
import dev.plinth.tools.text.InputLines;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * One run of {@code plinth ctl keyspace}: its flags, console, client settings and environment.
 * {@link #run} passes this record on to the class of the subcommand. That class also uses it to
 * print warnings, and to ask the user for confirmation.
 *
 * @param directory the directory against which relative paths are resolved
 * @param keyspaceName the keyspace that the command is about; empty if there is none
 */
public record Invocation(
        ParsedFlags flags,
        Console console,
        ClientSettings settings,
        Map<String, String> environment,
        Path directory,
        String keyspaceName) {

    /**
     * Creates the invocation of a command whose first argument, if it has one, names a keyspace.
     */
    public Invocation(
            ParsedFlags flags,
            Console console,
            ClientSettings settings,
            Map<String, String> environment,
            Path directory) {
        this(
                flags,
                console,
                settings,
                environment,
                directory,
                flags.arguments().isEmpty()
                        ? ""
                        : MemberRequests.normalizeKeyspaceName(flags.arguments().getFirst()));
    }

    /** Runs the subcommand that the flags belong to. */
    public void run() throws ToolFailure, CommandFailure {
        ResultFormat layout = ResultFormat.of(flags);
        if (!flags.arguments().isEmpty() && keyspaceName().isEmpty()) {
            throw new CommandFailure("the name of the keyspace is empty");
        }
        try (MemberConnections connections = new MemberConnections(flags, settings)) {
            ChangeCommands changes =
                    new ChangeCommands(this, connections, new ChangeMessages(console, layout));
            switch (flags.command().name()) {
                case "list" -> new Overview(this, connections, layout).list();
                case "status" -> new Overview(this, connections, layout).status();
                case "snapshot" -> new SnapshotSaver(this, connections, layout).save();
                case "create" -> changes.create();
                case "update" -> changes.update();
                case "delete" -> changes.delete();
                case "undelete" -> changes.undelete();
                case "disarm" -> changes.disarm();
                case "repair" -> changes.repair();
                default -> changes.restore();
            }
        } catch (CallFailure | RefusedException | IOException e) {
            throw ToolFailure.error(escapeLines(String.valueOf(e.getMessage())));
        }
    }

    /**
     * Escapes unprintable characters, but keeps the line breaks that a member's message may have.
     */
    private static String escapeLines(String text) {
        return text.lines().map(ResultFormat::keepEscaped).collect(Collectors.joining("\n"));
    }

    /** Returns a copy for another keyspace, for commands that work through all of them. */
    Invocation forKeyspace(String keyspace) {
        return new Invocation(flags, console, settings, environment, directory, keyspace);
    }

    void warn(String text) {
        console.error("Warning: " + escapeLines(text));
    }

    /**
     * Asks the user to confirm by typing the keyspace's name, unless {@code --confirm} gives it.
     * Throws if the name differs.
     */
    void confirm(String consequence) throws ToolFailure, IOException {
        String answer = flags.text("confirm");
        if (!flags.isGiven("confirm")) {
            console.errorText(consequence + "\nType its name to go on: ");
            answer = new InputLines(console.in()).next();
            if (answer == null) {
                console.error("");
                throw ToolFailure.error(
                        "nothing was changed; in a script, give --confirm " + keyspaceName());
            }
        }
        if (!MemberRequests.normalizeKeyspaceName(answer).equals(keyspaceName())) {
            throw ToolFailure.error(
                    "nothing was changed, because \"%s\" is not %s"
                            .formatted(ResultFormat.escape(answer), keyspaceName()));
        }
    }
}
