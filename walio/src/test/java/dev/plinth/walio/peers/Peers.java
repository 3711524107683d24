package dev.plinth.walio.peers;

import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Assumptions;

/**
 * The real etcd programs, which {@code .ci/get-peers.sh} unpacks into the directory named by the
 * environment variable {@code PLINTH_PEERS}. If the variable is not set, a test that needs one of
 * them is skipped with a message.
 */
public final class Peers {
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

    /** The Go tool. {@code $PLINTH_PEERS/gocode} next to it is a GOPATH with bbolt's source. */
    public static Path go() {
        return program("go");
    }

    private static Path program(String name) {
        @Nullable String folder = System.getenv(VARIABLE);
        if (folder == null || folder.isEmpty()) {
            return missing(
                    "needs the real "
                            + name
                            + ": run .ci/get-peers.sh DIR --bbolt and set "
                            + VARIABLE
                            + "=DIR");
        }
        Path program = Path.of(folder, "bin", name);
        return Files.isExecutable(program)
                ? program
                : missing(VARIABLE + " is " + folder + ", but " + program + " is not there");
    }

    private static Path missing(String why) {
        Assumptions.abort(why);
        throw new AssertionError("abort returns");
    }
}
