package dev.plinth.tools.util;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.text.FileErrors;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Marks the data directory of a restore before the command checks its flags or opens its source.
 * Whatever stops the restore afterwards, no member starts there with an empty store. The marker is
 * empty until {@link RestoreFolders} begins to write.
 */
final class RestoreMarker {
    private RestoreMarker() {}

    /** Marks the directory if the command line asks for a restore into one. */
    static void placeIfRestore(UtilContext context, Command root, List<String> words) {
        List<String> rest = new ArrayList<>(words);
        Command command = CommandLine.consumeCommand(root, rest);
        String name = command.name().equals("restore") ? dataDirName(command, rest) : null;
        if (name == null) {
            return;
        }
        try {
            DataDir dir =
                    new DataDir(
                            context.disk(),
                            context.dataDir(name),
                            /* walDir= */ null,
                            context.log());
            if (!holdsMember(dir)) {
                RestoreFolders.mark(context.disk(), dir);
            }
        } catch (IOException e) {
            context.console()
                    .error(
                            "Warning: cannot mark %s, so a member may start there with an empty store: %s"
                                    .formatted(name, FileErrors.text(e)));
        } catch (ToolFailure | InvalidPathException _) {
            // A member cannot use this path either. The command reports it.
        }
    }

    /** Returns the data directory; null if the command line does not mean to write one. */
    private static @Nullable String dataDirName(Command command, List<String> words) {
        boolean namesMember =
                !valueOf("data-dir", words).isEmpty() || !valueOf("name", words).isEmpty();
        try {
            ParsedFlags flags = ParsedFlags.parse(command, words);
            boolean namesSource =
                    command.hasFlag("from") ? flags.isGiven("from") : !flags.arguments().isEmpty();
            boolean writesFile = command.hasFlag("output") && !flags.text("output").isEmpty();
            return flags.isHelpAsked() || writesFile || !(namesMember || namesSource)
                    ? null
                    : SnapshotRestore.dataDirName(flags.text("data-dir"), flags.text("name"));
        } catch (ToolFailure _) {
            // The parser stops at an unknown flag or a wrong value.
            return namesMember && valueOf("output", words).isEmpty()
                    ? SnapshotRestore.dataDirName(
                            valueOf("data-dir", words), valueOf("name", words))
                    : null;
        }
    }

    /** Finds a flag's last value in a command line that may be malformed; empty if it has none. */
    private static String valueOf(String flag, List<String> words) {
        String value = "";
        for (int i = 0; i < words.size(); i++) {
            if (words.get(i).startsWith("--" + flag + "=")) {
                value = words.get(i).substring(words.get(i).indexOf('=') + 1);
            } else if (words.get(i).equals("--" + flag) && i + 1 < words.size()) {
                value = words.get(i + 1);
            }
        }
        return value;
    }

    /** Empty folders are no member. Anything else may be one, also if it cannot be read. */
    private static boolean holdsMember(DataDir dir) {
        if (Files.notExists(dir.member(), LinkOption.NOFOLLOW_LINKS)) {
            return false;
        }
        try (Stream<Path> files = Files.walk(dir.member())) {
            return files.anyMatch(file -> !Files.isDirectory(file, LinkOption.NOFOLLOW_LINKS));
        } catch (IOException | UncheckedIOException _) {
            return true;
        }
    }
}
