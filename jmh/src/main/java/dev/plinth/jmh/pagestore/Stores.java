package dev.plinth.jmh.pagestore;

import java.io.File;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The names of the stores that {@link StoreComparison} measures, and how to start their processes.
 * It compiles the programs for those that do not run in a JVM.
 */
final class Stores {
    static final String PLINTH = "Plinth";
    static final String LMDB = "LMDB";
    static final String BBOLT = "bbolt";
    static final String MVSTORE = "MVStore";
    static final String ROCKSDB = "RocksDB";

    /**
     * LMDB with the option to write through a memory mapping. It is measured too, because Plinth
     * writes in that way when it does not sync.
     */
    static final String LMDB_WRITEMAP = "LMDB-writemap";

    static final List<String> ALL = List.of(PLINTH, LMDB, LMDB_WRITEMAP, BBOLT, MVSTORE, ROCKSDB);

    private Stores() {}

    /**
     * Starts a store in a new folder.
     *
     * @throws IOException if its program cannot be built; the message says what that needs
     */
    static StoreProcess start(String name, Path parent) throws IOException {
        Path directory = Files.createDirectory(parent.resolve(name)).toAbsolutePath();
        String program = directory.resolve("program").toString();
        switch (name) {
            case LMDB, LMDB_WRITEMAP ->
                    build(
                            List.of(
                                    "cc",
                                    "-O2",
                                    "-pthread",
                                    "-o",
                                    program,
                                    source("c/lmdbbench.c"),
                                    "-llmdb"),
                            "LMDB needs a C compiler and its library: apt-get install gcc liblmdb-dev");
            case BBOLT ->
                    build(
                            List.of(
                                    goExecutable(),
                                    "build",
                                    "-o",
                                    program,
                                    source("go/bboltbench/main.go")),
                            "bbolt needs Go and its sources: .ci/get-peers.sh .peers --bbolt");
            default -> {
                return new StoreProcess(name, directory, javaCommand(name));
            }
        }
        return new StoreProcess(
                name,
                directory,
                name.equals(LMDB_WRITEMAP) ? List.of(program, "--writemap") : List.of(program));
    }

    private static void build(List<String> command, String remedy) throws IOException {
        String advice = remedy + "\nTo measure without it, use --only.";
        Process compiler;
        try {
            compiler = new ProcessBuilder(command).redirectErrorStream(true).start();
        } catch (IOException e) {
            throw new IOException(e.getMessage() + "\n" + advice, e);
        }
        String output =
                new String(compiler.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (compiler.onExit().join().exitValue() != 0) {
            throw new IOException(String.join(" ", command) + " has failed:\n" + output + advice);
        }
    }

    /**
     * Returns the go command that .ci/get-peers.sh has installed, which knows where bbolt's sources
     * are, or else the one on the PATH.
     */
    private static String goExecutable() {
        String peers = System.getenv().getOrDefault("PLINTH_PEERS", repositoryRoot() + "/.peers");
        Path go = Path.of(peers, "bin", "go");
        return Files.isExecutable(go) ? go.toString() : "go";
    }

    private static String source(String file) {
        return repositoryRoot().resolve("jmh/src/main").resolve(file).toString();
    }

    /** The root of the repository, found from the location of this class in jmh/target. */
    private static Path repositoryRoot() {
        try {
            return Path.of(Stores.class.getProtectionDomain().getCodeSource().getLocation().toURI())
                    .resolve("../../..")
                    .normalize();
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }

    private static List<String> javaCommand(String name) {
        String classPath =
                Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator))
                        .map(entry -> Path.of(entry).toAbsolutePath().toString())
                        .collect(Collectors.joining(File.pathSeparator));
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        // The first use of a heap's pages is slow, and would fall into the measurements.
        command.addAll(List.of("-Xms1g", "-Xmx3g", "-XX:+AlwaysPreTouch"));
        // Send the JVM's warnings to standard error, because standard output carries the answers.
        command.addAll(List.of("-Xlog:disable", "-Xlog:all=warning:stderr"));
        command.addAll(List.of("--enable-native-access=ALL-UNNAMED", "-Djava.io.tmpdir=."));
        command.addAll(List.of("-cp", classPath, StoreWorker.class.getName(), name));
        return command;
    }
}
