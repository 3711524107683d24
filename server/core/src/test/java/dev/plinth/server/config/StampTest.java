package dev.plinth.server.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that {@code server/core/stamp} finds the commit for every kind of source tree. */
class StampTest {
    private static final Path STAMP = Path.of("stamp");
    private static final String HERE = "server/core";

    @TempDir private Path folder = Path.of("");

    @BeforeEach
    void needsGit() throws Exception {
        boolean hasGit =
                new ProcessBuilder("sh", "-c", "command -v git >/dev/null").start().waitFor() == 0;
        assumeThat(hasGit).as("git is installed").isTrue();
    }

    @Test
    void cloneReportsItsCommit() throws Exception {
        Path clone = repository("clone", HERE);

        assertThat(stamp(clone.resolve(HERE))).isEqualTo(head(clone));
    }

    @Test
    void uncommittedChangesAreReported() throws Exception {
        Path clone = repository("clone", HERE);
        Files.writeString(clone.resolve("new"), "");

        assertThat(stamp(clone.resolve(HERE))).isEqualTo(head(clone) + "-changed");
    }

    @Test
    void archiveReportsTheCommitItWasMadeFrom() throws Exception {
        Path clone = repository("clone", HERE);
        Path archive = Files.createDirectory(folder.resolve("archive"));
        run(clone, "git", "archive", "--output", folder.resolve("a.tar").toString(), "HEAD");
        run(archive, "tar", "-xf", folder.resolve("a.tar").toString());

        assertThat(stamp(archive.resolve(HERE))).isEqualTo(head(clone));
    }

    @Test
    void copyInAnotherRepositoryDoesNotReportThatOnesCommit() throws Exception {
        Path other = repository("other", "vendor/plinth/" + HERE);

        assertThat(stamp(other.resolve("vendor/plinth").resolve(HERE))).isEqualTo("unknown");
    }

    /** Creates a repository with one commit, which contains the script at the given path. */
    private Path repository(String name, String place) throws Exception {
        Path root = folder.resolve(name);
        Path copy = Files.createDirectories(root.resolve(place)).resolve("stamp");
        Files.copy(STAMP, copy, StandardCopyOption.COPY_ATTRIBUTES);
        Files.writeString(root.resolve(".gitattributes"), HERE + "/stamp export-subst\n");
        run(root, "git", "init", "-q");
        run(root, "git", "add", "-A");
        run(root, "git", "commit", "-q", "-m", "first");
        return root;
    }

    private String stamp(Path sources) throws Exception {
        Path file = folder.resolve("made/by/stamp");
        run(folder, sources.resolve("stamp").toString(), file.toString());
        return Files.readString(file).strip();
    }

    private static String head(Path repository) throws Exception {
        return run(repository, "git", "rev-parse", "HEAD").substring(0, 12);
    }

    private static String run(Path directory, String... command)
            throws IOException, InterruptedException {
        ProcessBuilder builder =
                new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true);
        builder.environment().keySet().removeIf(name -> name.startsWith("GIT_"));
        builder.environment()
                .putAll(
                        Map.of(
                                "GIT_CONFIG_GLOBAL", "/dev/null",
                                "GIT_CONFIG_SYSTEM", "/dev/null",
                                "GIT_AUTHOR_NAME", "test",
                                "GIT_AUTHOR_EMAIL", "test@localhost",
                                "GIT_COMMITTER_NAME", "test",
                                "GIT_COMMITTER_EMAIL", "test@localhost"));
        Process process = builder.start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as("%s: %s", String.join(" ", command), output).isZero();
        return output;
    }
}
