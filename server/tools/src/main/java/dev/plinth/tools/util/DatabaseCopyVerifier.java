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
 * Checks the pages of a copied database against the page checksums that a member keeps in files
 * beside the original.
 *
 * <p>This reads the copy, because the original may be compressed, or locked by its member. It tries
 * every checksum file in the original's folder, so that it also works for a renamed database. That
 * is safe, because a database accepts only its own checksums.
 */
final class DatabaseCopyVerifier {
    /**
     * Matches the name of a checksum file. Group 1 is the suffix by which a database finds the
     * file, such as {@code .sums.0}.
     */
    private static final Pattern CHECKSUM_FILE = Pattern.compile(".*(\\.sums\\.[01])(\\..*)?");

    private DatabaseCopyVerifier() {}

    /** Fails if a page of the copy is damaged. Does nothing if the original has no checksums. */
    static void verifyPages(Disk disk, Path original, Path copy) throws IOException, ToolFailure {
        for (Path file : filesBeside(original)) {
            Matcher name = CHECKSUM_FILE.matcher(file.getFileName().toString());
            if (!name.matches() || !Files.isRegularFile(file)) {
                continue;
            }
            // Put the checksum file beside the copy for a moment, so that Database.open finds it.
            Path checksumsBesideCopy = copy.resolveSibling(copy.getFileName() + name.group(1));
            try {
                Files.copy(file, checksumsBesideCopy);
                if (verifyIfMatching(disk, original, copy, file)) {
                    return;
                }
            } catch (NoSuchFileException _) {
                // A running member has just replaced it.
            } finally {
                Files.deleteIfExists(checksumsBesideCopy);
            }
        }
    }

    private static List<Path> filesBeside(Path original) throws IOException {
        List<Path> files = new ArrayList<>();
        if (!Files.isRegularFile(original)) {
            return files; // a pipe
        }
        for (Path place : pathAndLinkTarget(original)) {
            // resolveSibling("") is the parent folder.
            try (Stream<Path> listed = Files.list(place.resolveSibling(""))) {
                listed.sorted().forEach(files::add);
            } catch (AccessDeniedException _) {
                // The user may be allowed to read a snapshot, but not to list its folder.
            }
        }
        return files;
    }

    /**
     * Returns the file's path, and its target if it is a link. Other paths are not resolved,
     * because that needs access to all folders above them.
     */
    private static List<Path> pathAndLinkTarget(Path file) throws IOException {
        Path absolute = file.toAbsolutePath();
        return Files.isSymbolicLink(file)
                ? List.of(absolute, file.toRealPath())
                : List.of(absolute);
    }

    /** Returns whether the checksums belong to the database. Throws if they show a damaged page. */
    private static boolean verifyIfMatching(Disk disk, Path original, Path copy, Path checksumFile)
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
                                    + checksumFile
                                    + "; see \"Damaged files\" in docs/operate/troubleshooting.md"
                            : text);
        }
    }
}
