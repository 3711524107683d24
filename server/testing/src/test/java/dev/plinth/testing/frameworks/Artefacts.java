package dev.plinth.testing.frameworks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The POMs and jars that the build has made in this checkout. */
final class Artefacts {
    static final Path TOP = Launcher.ofProject().resolveSibling("");
    static final String VERSION = find("<revision>(.+?)<", TOP.resolve("pom.xml"));

    private Artefacts() {}

    /** The jar of plinth-testing with this classifier. */
    static Path jar(String classifier) {
        String name = "plinth-testing-" + VERSION + "-" + classifier + ".jar";
        Path jar = TOP.resolve("server/testing/target").resolve(name);
        assertThat(jar).as("made by mvn package").exists();
        return jar;
    }

    /** The first group of the first match in a file. */
    static String find(String pattern, Path file) {
        try {
            Matcher found = Pattern.compile(pattern).matcher(Files.readString(file));
            assertThat(found.find()).as("%s in %s", pattern, file).isTrue();
            return found.group(1);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Makes a local Maven repository with these artefacts. All other groups are links into the
     * user's repository, so that libraries are downloaded once and Plinth is not installed there.
     */
    static void makeRepository(Path repository) throws IOException {
        String standard = System.getProperty("user.home") + "/.m2/repository";
        Path users = Path.of(System.getProperty("localRepository", standard));
        Path group = Files.createDirectories(repository.resolve("dev/plinth"));
        linkMissing(users, repository);
        linkMissing(users.resolve("dev"), repository.resolve("dev"));
        install(TOP, group);
    }

    private static void linkMissing(Path from, Path to) throws IOException {
        for (Path entry : list(from)) {
            Path link = to.resolve(entry.getFileName());
            if (!Files.exists(link)) {
                Files.createSymbolicLink(link, entry);
            }
        }
    }

    /** Installs a module and those below it. .ci/maven/artifacts tests the real installation. */
    private static void install(Path module, Path group) throws IOException {
        Path pom = module.resolve("pom.xml");
        if (!Files.exists(pom)) {
            return;
        }
        String artefact = find("(?m)^  <artifactId>(.+?)<", pom);
        String name = artefact + "-" + VERSION;
        Path folder = Files.createDirectories(group.resolve(artefact).resolve(VERSION));
        Files.writeString(
                folder.resolve(name + ".pom"),
                Files.readString(pom).replace("${revision}", VERSION));
        for (Path file : list(module.resolve("target"))) {
            if (file.getFileName().toString().matches(Pattern.quote(name) + ".*\\.jar")) {
                Files.createSymbolicLink(folder.resolve(file.getFileName()), file);
            }
        }
        for (Path below : list(module)) {
            install(below, group);
        }
    }

    private static List<Path> list(Path folder) throws IOException {
        if (!Files.isDirectory(folder)) {
            return List.of();
        }
        try (Stream<Path> entries = Files.list(folder)) {
            return entries.toList();
        }
    }
}
