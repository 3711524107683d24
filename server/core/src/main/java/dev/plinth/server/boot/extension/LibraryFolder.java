package dev.plinth.server.boot.extension;

import java.io.IOException;
import java.net.URISyntaxException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A folder below the installation's {@code lib} whose jars are on no class path. An extension loads
 * large libraries from there only when it needs them.
 */
public record LibraryFolder(Path path) {
    /**
     * Returns the folder {@code lib/NAME}, which need not exist. The path is derived from this
     * class's jar, which is in {@code lib/classpath}.
     */
    public static LibraryFolder named(String name) throws IOException {
        try {
            URL jar = LibraryFolder.class.getProtectionDomain().getCodeSource().getLocation();
            return new LibraryFolder(Path.of(jar.toURI()).resolveSibling("../" + name).normalize());
        } catch (URISyntaxException e) {
            throw new IOException("cannot find the folder lib/" + name + ": " + e.getMessage(), e);
        }
    }

    /**
     * Creates a loader that looks on the class path first, and then in the folder's jars. Tests and
     * programs that embed a member have no such folder, and put the jars on their class path.
     */
    public ClassLoader loader() throws IOException {
        List<URL> jars = new ArrayList<>();
        if (Files.isDirectory(path)) {
            try (DirectoryStream<Path> files = Files.newDirectoryStream(path, "*.jar")) {
                for (Path jar : files) {
                    jars.add(jar.toUri().toURL());
                }
            }
        }
        return new URLClassLoader(jars.toArray(URL[]::new), LibraryFolder.class.getClassLoader());
    }
}
