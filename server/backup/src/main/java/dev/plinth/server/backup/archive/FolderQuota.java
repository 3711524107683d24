package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;

/**
 * Limits the folder with one keyspace's backup, if the backups are on the member's own file system.
 * The folder may be at most four times as large as the room that is still left for all backups. So
 * as the room shrinks, the largest folder reaches its limit first, and this class need not know the
 * other folders. Any thread.
 */
final class FolderQuota {
    /**
     * How many times as large as the remaining room a folder may be. A folder that is alone can
     * thus take four fifths of the room.
     */
    private static final int SIZE_TO_ROOM_RATIO_MAX = 4;

    private static final long UNKNOWN = -1;

    private final Path folder;

    /**
     * The folder's size. Deleted files are not subtracted, so the folder is measured again before a
     * write is refused. Guarded by this.
     */
    private long bytes = UNKNOWN;

    FolderQuota(Path folder) {
        this.folder = folder;
    }

    /**
     * Charges the folder for a new object.
     *
     * @param roomBytes what backups may still use once the object is stored
     * @throws ShareExceededException if the folder has used up its share
     */
    synchronized void charge(int length, long roomBytes) throws IOException {
        if (bytes == UNKNOWN || (bytes + length) / SIZE_TO_ROOM_RATIO_MAX > roomBytes) {
            bytes = measureBytes();
        }
        if ((bytes + length) / SIZE_TO_ROOM_RATIO_MAX > roomBytes) {
            throw new ShareExceededException(
                    folder
                            + " takes "
                            + (bytes >> 20)
                            + " MiB of the member's own file system, and the remaining "
                            + (roomBytes >> 20)
                            + " MiB are kept for the other stores. Free some space there, lower"
                            + " --backup-retention or --backup-retention-count, or give the backup a volume of its own");
        }
        bytes += length;
    }

    private long measureBytes() throws IOException {
        long[] sum = {0};
        // The folder may be a link.
        Files.walkFileTree(
                folder.toRealPath(),
                new SimpleFileVisitor<>() {
                    @Override
                    public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                        sum[0] += attributes.size();
                        return FileVisitResult.CONTINUE;
                    }

                    @Override
                    public FileVisitResult visitFileFailed(Path file, IOException error)
                            throws IOException {
                        if (error instanceof NoSuchFileException) {
                            // The file was deleted after it was listed.
                            return FileVisitResult.CONTINUE;
                        }
                        throw error;
                    }
                });
        return sum[0];
    }
}
