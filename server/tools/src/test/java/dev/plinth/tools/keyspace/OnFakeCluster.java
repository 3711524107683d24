package dev.plinth.tools.keyspace;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.tools.ctl.CtlTool;
import dev.plinth.tools.diagnostics.Ctl;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code plinth ctl} in this process, against the first member of a {@link FakeCluster}. */
@Timeout(60)
abstract class OnFakeCluster {
    private static List<String> tls = List.of();
    static Path certificate = Path.of("");

    @TempDir Path folder;
    FakeCluster cluster;
    FakeCluster.Member first;
    FakeCluster.Member second;

    @BeforeAll
    static void issueCertificate(@TempDir Path shared) {
        var identity = new TestAuthority(shared, "ca").issue("server", "server", "*.db.example");
        certificate = identity.certificate();
        tls = List.of("--cert-file=" + certificate, "--key-file=" + identity.key());
    }

    @BeforeEach
    void start() throws IOException {
        Files.createDirectory(folder.resolve("tmp"));
        cluster = new FakeCluster(folder, tls);
        first = cluster.members.getFirst();
        second = cluster.members.getLast();
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    Ctl typing(String input, String words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int code =
                CtlTool.run(
                        Console.of(new ByteArrayInputStream(input.getBytes(UTF_8)), out, err),
                        Map.of("ETCDCTL_ENDPOINTS", first.url(), "TMPDIR", "tmp"),
                        folder,
                        _ -> () -> {},
                        List.of(words.split(" ", -1)));
        return new Ctl(code, out.toString(UTF_8), err.toString(UTF_8));
    }

    Ctl ctl(String words) {
        return typing("", words);
    }

    /** The output of a subcommand that must succeed. */
    String keyspace(String words) {
        Ctl run = ctl("keyspace " + words);
        assertThat(run.code()).as(run.toString()).isZero();
        return run.out();
    }

    /** All output of a subcommand that must fail. */
    String failing(String words) {
        Ctl run = ctl("keyspace " + words);
        assertThat(run.code()).as(run.toString()).isOne();
        return run.out() + run.err();
    }
}
