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

    /** Without syncs, Plinth writes through a mapping. LMDB does that only if it is told to. */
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
                            List.of(go(), "build", "-o", program, source("go/bboltbench/main.go")),
                            "bbolt needs Go and its sources: .ci/get-peers.sh .peers --bbolt");
            default -> {
                return new StoreProcess(name, directory, java(name));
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

    /** Prefers the Go of .ci/get-peers.sh, which knows where bbolt's sources are. */
    private static String go() {
        String peers = System.getenv().getOrDefault("PLINTH_PEERS", top() + "/.peers");
        Path go = Path.of(peers, "bin", "go");
        return Files.isExecutable(go) ? go.toString() : "go";
    }

    private static String source(String file) {
        return top().resolve("jmh/src/main").resolve(file).toString();
    }

    /** The checkout whose jmh/target has this class. */
    private static Path top() {
        try {
            return Path.of(Stores.class.getProtectionDomain().getCodeSource().getLocation().toURI())
                    .resolve("../../..")
                    .normalize();
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }

    private static List<String> java(String name) {
        String classPath =
                Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator))
                        .map(entry -> Path.of(entry).toAbsolutePath().toString())
                        .collect(Collectors.joining(File.pathSeparator));
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        // The first use of a heap's pages is slow, and would fall into the measurements.
        command.addAll(List.of("-Xms1g", "-Xmx3g", "-XX:+AlwaysPreTouch"));
        // The JVM's warnings must not be taken for answers.
        command.addAll(List.of("-Xlog:disable", "-Xlog:all=warning:stderr"));
        command.addAll(List.of("--enable-native-access=ALL-UNNAMED", "-Djava.io.tmpdir=."));
        command.addAll(List.of("-cp", classPath, StoreWorker.class.getName(), name));
        return command;
    }
}
