package dev.plinth.tools.util;

import dev.plinth.cli.ToolFailure;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Checks the copy of a member's database against the checksums that lie beside the original. The
 * original may be packed, or locked by its member, so we read the copy. A database only accepts its
 * own checksums, so we can try all in the folder, and also find those of a renamed file.
 */
final class CopiedChecksums {
    private static final Pattern NAME = Pattern.compile(".*(\\.sums\\.[01])(\\..*)?");

    private CopiedChecksums() {}

    /** Fails if a page of the copy is damaged. Does nothing if the original has no checksums. */
    static void require(Disk disk, Path original, Path copy) throws IOException, ToolFailure {
        for (Path file : neighbours(original)) {
            Matcher name = NAME.matcher(file.getFileName().toString());
            if (!name.matches() || !Files.isRegularFile(file)) {
                continue;
            }
            Path beside = copy.resolveSibling(copy.getFileName() + name.group(1));
            try {
                Files.copy(file, beside);
                if (check(disk, original, copy, file)) {
                    return;
                }
            } catch (NoSuchFileException _) {
                // A running member has just replaced it.
            } finally {
                Files.deleteIfExists(beside);
            }
        }
    }

    private static List<Path> neighbours(Path original) throws IOException {
        List<Path> files = new ArrayList<>();
        if (!Files.isRegularFile(original)) {
            return files; // a pipe
        }
        for (Path place : places(original)) {
            try (Stream<Path> listed = Files.list(place.resolveSibling(""))) {
                listed.sorted().forEach(files::add);
            } catch (AccessDeniedException _) {
                // A snapshot may be readable in a folder that is not.
            }
        }
        return files;
    }

    /** The file, and its target if it is a link. A real path needs access to all folders above. */
    private static List<Path> places(Path file) throws IOException {
        Path whole = file.toAbsolutePath();
        return Files.isSymbolicLink(file) ? List.of(whole, file.toRealPath()) : List.of(whole);
    }

    /** Returns whether the checksums belong to the database. */
    private static boolean check(Disk disk, Path original, Path copy, Path sums)
            throws ToolFailure {
        try (Database database = Database.open(disk, copy, Options.etcd().withReadOnly(true))) {
            database.requireChecksums();
            return database.hasFoundChecksums();
        } catch (DatabaseException e) {
            String text =
                    String.valueOf(e.getMessage()).replace(copy.toString(), original.toString());
            throw ToolFailure.error(
                    e instanceof DatabaseException.Corrupted
                            ? text
                                    + "; the checksums are in "
                                    + sums
                                    + "; see \"Damaged files\" in docs/operate/troubleshooting.md"
                            : text);
        }
    }
}
