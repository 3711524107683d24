package dev.plinth.server.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Finds a data directory whose path has {@code ..} after a symbolic link. For Linux, {@code
 * link/../data} is next to the link's target. etcd removes {@code link/..} from the text instead,
 * and so keeps its files next to the link. A member that looked in the wrong place would start
 * without data.
 */
public final class DataDirPath {
    private DataDirPath() {}

    /**
     * Chooses between Linux's and etcd's interpretation of the path. Returns the one that has a
     * member's files, or etcd's if neither has any.
     *
     * @throws IOException if they are different directories, and both have a member's files
     */
    public static Path locate(Path given) throws IOException {
        if (!given.toString().contains("..")) {
            return given;
        }
        Path etcdPath = given.normalize().toString().isEmpty() ? Path.of(".") : given.normalize();
        Path linuxMemberDir = given.resolve("member");
        if (!Files.isDirectory(linuxMemberDir)) {
            return etcdPath;
        }
        Path etcdMemberDir = etcdPath.resolve("member");
        if (Files.isDirectory(etcdMemberDir) && !Files.isSameFile(linuxMemberDir, etcdMemberDir)) {
            throw new IOException(
                    "the data directory %s may mean %s or %s, and both have a member; name one of them without \"..\""
                            .formatted(given, given.toRealPath(), etcdPath.toRealPath()));
        }
        return given;
    }
}
