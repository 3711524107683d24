package dev.plinth.walio.peers;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Assumptions;

/**
 * The real etcd programs, which {@code .ci/get-peers.sh} unpacks into the directory named by the
 * environment variable {@code PLINTH_PEERS}. If the variable is not set, a test that needs one of
 * them is skipped with a message.
 */
public final class Peers {
    /**
     * The system property that turns on the tests that need etcd 3.7. No script can download that
     * version, so they run only on request.
     */
    public static final String WITH_37 = "plinth.etcd37";

    private static final String VARIABLE = "PLINTH_PEERS";

    private Peers() {}

    /** The etcd server, version 3.5. */
    public static Path etcd() {
        return program("etcd");
    }

    /** etcd's command-line client. */
    public static Path etcdctl() {
        return program("etcdctl");
    }

    /** etcd's tool for data files. */
    public static Path etcdutl() {
        return program("etcdutl");
    }

    /** A program of etcd 3.4.23 or 3.5.16. */
    public static Path ofOldEtcd(String version, String name) {
        return program(
                "../etcd-" + version + "/usr/bin/" + name, ".ci/get-peers.sh DIR --old-etcd");
    }

    /** A program of etcd 3.7, if somebody has put it into {@code $PLINTH_PEERS/v3.7/bin}. */
    public static Optional<Path> of37(String name) {
        return Optional.ofNullable(System.getenv(VARIABLE))
                .map(folder -> Path.of(folder, "v3.7", "bin", name))
                .filter(Files::isExecutable);
    }

    /**
     * The server of etcd 3.7, for a test that {@link #WITH_37} turns on. Fails if it is missing.
     */
    public static Path etcd37() {
        return of37("etcd")
                .orElseThrow(() ->
                        new AssertionError(
                                "-D%s needs $%s/v3.7/bin/etcd".formatted(WITH_37, VARIABLE)));
    }

    /** The Go tool. {@code $PLINTH_PEERS/gocode} next to it is a GOPATH with bbolt's source. */
    public static Path go() {
        return program("go");
    }

    /** A program that {@code .ci/get-programs.sh} puts into the same directory, such as helm. */
    public static Path fromConda(String name) {
        return program(name, ".ci/get-programs.sh DIR " + name);
    }

    private static Path program(String name) {
        return program(name, ".ci/get-peers.sh DIR --bbolt");
    }

    private static Path program(String name, String download) {
        @Nullable String folder = System.getenv(VARIABLE);
        if (folder == null || folder.isEmpty()) {
            return missing(
                    "needs the real %s: run %s and set %s=DIR".formatted(name, download, VARIABLE));
        }
        Path program = Path.of(folder, "bin", name);
        return Files.isExecutable(program)
                ? program
                : missing("%s is not there: run %s".formatted(program, download));
    }

    private static Path missing(String why) {
        Assumptions.abort(why);
        throw new AssertionError("abort returns");
    }
}
