package dev.plinth.server.config;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;

/**
 * Identifies this build: the version from the jar's manifest, and the commit from a resource that
 * Maven generates.
 *
 * @param version for example {@code 0.4.0}; {@code development} if not run from a jar
 * @param commit abbreviated; {@code unknown} if the sources were not in a repository
 */
public record Build(String version, String commit) {

    public static final Build OWN = new Build(ownVersion(), ownCommit());

    /**
     * The tag of this build's container images, such as {@code 3.7.4-plinth.0.4}. {@code
     * server/dist/tag} prints the same.
     */
    public String tag() {
        // Drop "-SNAPSHOT" and a patch number of 0, so that 0.4.0 becomes 0.4.
        String own = version.replaceFirst("-SNAPSHOT$", "").replaceFirst("(\\.\\d+)\\.0$", "$1");
        return CompatVersion.V3_7.release() + "-plinth." + own;
    }

    private static String ownVersion() {
        String version = Build.class.getPackage().getImplementationVersion();
        return version == null ? "development" : version;
    }

    private static String ownCommit() {
        try (InputStream stamp = Build.class.getResourceAsStream("commit")) {
            return stamp == null
                    ? "unknown"
                    : new String(stamp.readAllBytes(), StandardCharsets.US_ASCII).strip();
        } catch (IOException e) {
            throw new UncheckedIOException("reading the commit of this build", e);
        }
    }
}
