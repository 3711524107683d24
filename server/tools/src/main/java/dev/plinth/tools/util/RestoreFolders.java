package dev.plinth.tools.util;

import dev.plinth.tools.cli.ToolFailure;
import dev.plinth.tools.text.FileErrors;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The folders that a restore writes to. Closing removes everything that it has made, unless it was
 * {@linkplain #keep kept}, so that the next attempt finds them free.
 */
final class RestoreFolders implements AutoCloseable {
    /** Every ext4 volume has this folder. */
    private static final String LOST_AND_FOUND = "lost+found";

    private final Path member;
    private final Path log;

    /** Innermost first. Other restores may use the outer ones too. */
    private final List<Path> made = new ArrayList<>();

    private boolean ownsMember;
    private boolean isKept;

    /** Fails unless both folders are free. */
    RestoreFolders(Path data, Path log) throws ToolFailure {
        List<String> inData = Files.exists(data) ? names(data) : List.of();
        if (inData == null || !List.of(LOST_AND_FOUND).containsAll(inData)) {
            throw ToolFailure.error("data-dir \"" + data + "\" not empty or could not be read");
        }
        if (Files.exists(log, LinkOption.NOFOLLOW_LINKS)
                && !List.of(LOST_AND_FOUND).equals(names(log))) {
            throw ToolFailure.error("wal-dir \"" + log + "\" exists");
        }
        this.member = data.resolve("member");
        this.log = log;
    }

    /** Creates the folders for the database and the log. */
    void create() throws ToolFailure {
        try {
            createMissing(member.toAbsolutePath().resolveSibling(""));
            // This fails if another restore was faster, whose files must stay.
            createOne(member);
            ownsMember = true;
            createOne(member.resolve("snap"));
            createMissing(log.toAbsolutePath());
        } catch (IOException e) {
            throw ToolFailure.error(FileErrors.text(e));
        }
    }

    private void createMissing(@Nullable Path folder) throws IOException {
        if (folder != null && !Files.isDirectory(folder)) {
            createMissing(folder.getParent());
            try {
                createOne(folder);
            } catch (IOException e) {
                if (!Files.isDirectory(folder)) {
                    throw e;
                }
            }
        }
    }

    private void createOne(Path folder) throws IOException {
        Files.createDirectory(
                folder,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        made.addFirst(folder);
    }

    /** Makes the new names durable, and leaves the folders in place. */
    void keep(Disk disk) throws IOException {
        disk.syncDirectory(member.resolve("snap"));
        for (Path folder : made) {
            disk.syncDirectory(folder.toAbsolutePath().resolveSibling(""));
        }
        isKept = true;
    }

    @Override
    public void close() throws ToolFailure {
        if (isKept) {
            return;
        }
        try {
            if (ownsMember) {
                deleteFiles(member.resolve("snap"));
                deleteFiles(log);
            }
            for (Path folder : made) {
                try {
                    Files.delete(folder);
                } catch (DirectoryNotEmptyException _) {
                    // Someone else uses it.
                }
            }
        } catch (IOException e) {
            throw ToolFailure.error(FileErrors.text(e));
        }
    }

    private static void deleteFiles(Path folder) throws IOException {
        for (String name : Objects.requireNonNullElse(names(folder), List.<String>of())) {
            if (!Files.isDirectory(folder.resolve(name))) {
                Files.delete(folder.resolve(name));
            }
        }
    }

    /** Null if it is not a folder that we can read. */
    private static @Nullable List<String> names(Path folder) {
        try (Stream<Path> content = Files.list(folder)) {
            return content.map(path -> String.valueOf(path.getFileName())).toList();
        } catch (IOException _) {
            return null;
        }
    }
}
