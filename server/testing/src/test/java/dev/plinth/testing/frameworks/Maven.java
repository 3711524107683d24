package dev.plinth.testing.frameworks;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Runs the tests of generated projects, as modules of one build, which saves starting Maven. */
final class Maven implements AutoCloseable {
    private final Path folder;
    private final Path repository;

    /** Uses the artefacts of this checkout, and keeps the projects in {@code folder}. */
    Maven(Path folder) throws IOException {
        this.folder = folder;
        this.repository = folder.resolve("repository");
        Artefacts.makeRepository(repository);
    }

    /** Returns whether the build ended in time and all tests ran. Their reports say how. */
    boolean test(List<Project> projects, Duration limit) throws IOException, InterruptedException {
        StringBuilder modules = new StringBuilder();
        for (Project project : projects) {
            project.write(folder);
            modules.append("<module>").append(project.name()).append("</module>");
        }
        Files.writeString(
                folder.resolve("pom.xml"),
                """
                <project>
                  <modelVersion>4.0.0</modelVersion>
                  <groupId>com.example</groupId>
                  <artifactId>all</artifactId>
                  <version>1</version>
                  <packaging>pom</packaging>
                  <modules>%s</modules>
                </project>
                """
                        .formatted(modules));
        List<String> command = new ArrayList<>(List.of("mvn", "-B", "-ntp", "-fae", "test"));
        command.add("-Dmaven.test.failure.ignore");
        // On a busy machine, a request can time out. A conflict of versions fails every time.
        command.add("-Dsurefire.rerunFailingTestsCount=2");
        command.add("-Dmaven.test.redirectTestOutputToFile");
        command.add("-Dmaven.repo.local=" + repository);
        ProcessBuilder builder =
                new ProcessBuilder(command)
                        .directory(folder.toFile())
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("maven.log").toFile());
        builder.environment().put("JAVA_HOME", System.getProperty("java.home"));
        builder.environment().put("MAVEN_OPTS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC");
        Process maven = builder.start();
        try {
            return maven.waitFor(limit.toSeconds(), TimeUnit.SECONDS) && maven.exitValue() == 0;
        } finally {
            maven.descendants().forEach(ProcessHandle::destroyForcibly);
            maven.destroyForcibly().waitFor();
        }
    }

    /** What the last build printed. */
    String output() throws IOException {
        return new String(Files.readAllBytes(folder.resolve("maven.log")), StandardCharsets.UTF_8);
    }

    /** Deletes the repository's links, because JUnit would warn of each one that it deletes. */
    @Override
    public void close() throws IOException {
        try (Stream<Path> files = Files.walk(repository)) {
            for (Path link : files.filter(Files::isSymbolicLink).toList()) {
                Files.delete(link);
            }
        }
    }
}
