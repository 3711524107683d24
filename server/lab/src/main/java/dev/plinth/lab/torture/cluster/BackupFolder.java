package dev.plinth.lab.torture.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/**
 * The folder to which the members of a torture round back up, and whose outage can be injected as a
 * fault. Members reach it through a symbolic link. During an outage, the link points to a plain
 * file. Thread-safe.
 */
public final class BackupFolder {
    private final Path link;
    private final Path realFolder;
    private final Path plainFile;
    private int outages;

    /** Creates the backup's folder, the plain file and the link in a round's folder. */
    public BackupFolder(Path folder) throws IOException {
        link = folder.resolve("backup");
        realFolder = Files.createDirectories(folder.resolve("backup-files"));
        plainFile = Files.createFile(folder.resolve("backup-outage"));
        Files.createSymbolicLink(link, realFolder.getFileName());
    }

    public String url() {
        // Remove the slash that toUri() appends to a folder.
        return link.toUri().toString().replaceFirst("/$", "");
    }

    /** Outages may overlap. */
    public synchronized void beginOutage() throws IOException {
        outages++;
        pointTo(plainFile);
    }

    public synchronized void endOutage() throws IOException {
        if (--outages == 0) {
            pointTo(realFolder);
        }
    }

    private void pointTo(Path target) throws IOException {
        Path next =
                Files.createSymbolicLink(link.resolveSibling("backup.new"), target.getFileName());
        Files.move(next, link, StandardCopyOption.ATOMIC_MOVE);
    }
}
