package dev.plinth.walio.peers;

import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;

/** What other programs assume about the files in a log's folder, besides {@link EtcdLog}. */
public final class LogFolderCheck {
    /** etcd takes a file with such a name as its next segment, and does not empty it first. */
    private static final Pattern REUSED_BY_ETCD = Pattern.compile("[01]\\.tmp");

    /**
     * What Plinth 0.4.0 uses, deletes or keeps for the operator. Any other file would stay there
     * for ever.
     */
    private static final Pattern KNOWN_TO_RELEASES =
            Pattern.compile(
                    ".*\\.wal(\\.broken)?|[01]\\.tmp|(recycled|probe)-.*\\.tmp|\\.touch|keyspaces"
                            + "|.*\\.damaged-.*");

    private LogFolderCheck() {}

    /** Checks a folder that contains a log. Without a log, etcd replaces the whole folder. */
    public static void checkTemporaryFiles(SimulatedDisk disk, Path directory) throws IOException {
        for (String name : disk.list(directory)) {
            Path path = directory.resolve(name);
            if (!KNOWN_TO_RELEASES.matcher(name).matches()) {
                throw new AssertionError("Plinth 0.4.0 would never delete " + path);
            }
            if (REUSED_BY_ETCD.matcher(name).matches()) {
                byte[] content = disk.content(path);
                int at = Arrays.mismatch(content, new byte[content.length]);
                if (at >= 0) {
                    throw new AssertionError(
                            "etcd would reuse " + path + ", which has data at offset " + at);
                }
            }
        }
    }

    /** Checks the files of {@link SimulatedDisk#shareFinishedFiles}. The disk may be dead. */
    public static void checkSharedFiles(SimulatedDisk disk) {
        List<Path> changed = disk.changedSharedFiles();
        if (!changed.isEmpty()) {
            throw new AssertionError(
                    "a finished file changed while another process had it: " + changed.getFirst());
        }
    }
}
