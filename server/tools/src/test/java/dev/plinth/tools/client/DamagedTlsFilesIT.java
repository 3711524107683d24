package dev.plinth.tools.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.tools.ctl.CtlTool;
import dev.plinth.walio.peers.Peers;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What ctl makes of certificates and keys that are no use, beside etcdctl. */
class DamagedTlsFilesIT {
    private static final String DAMAGED =
            "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";

    @TempDir private Path folder = Path.of("");

    /** How a program ended: its exit code, and what it said last. */
    private record Ending(int code, String said) {}

    @BeforeEach
    void writeFiles() throws IOException {
        for (String name : List.of("rsa.crt", "rsa.key", "ec.crt", "ec.key", "encrypted.key")) {
            try (InputStream in = DamagedTlsFilesIT.class.getResourceAsStream("/keys/" + name)) {
                Files.copy(Objects.requireNonNull(in, name), folder.resolve(name));
            }
        }
        Files.writeString(folder.resolve("junk"), "junk\n");
        Files.writeString(folder.resolve("damaged"), DAMAGED);
        Files.createDirectory(folder.resolve("folder"));
    }

    @ParameterizedTest
    @CsvSource({
        "--cert=junk --key=rsa.key",
        "--cert=rsa.crt --key=junk",
        "--cert=rsa.crt --key=none",
        "--cert=folder --key=folder",
        "--cacert=folder",
        "--cacert=none",
    })
    void theWordsAreEtcdctls(String flags) throws Exception {
        Ending ours = ctl(flags);
        Ending theirs = etcdctl(flags);
        // Ours adds the file where etcdctl names none.
        assertThat(ours.said()).isEqualTo(theirs.said() + (flags.contains("junk") ? " junk" : ""));
        assertThat(ours.code()).isEqualTo(theirs.code()).isEqualTo(128);
    }

    /** Etcdctl says neither which file it means nor, for some, what is wrong. */
    @ParameterizedTest
    @CsvSource({
        "--cert=damaged --key=rsa.key, damaged: not a valid certificate",
        "--cert=rsa.crt --key=damaged, damaged: not a private key",
        "--cert=rsa.crt --key=ec.key, ec.key: not a valid RSA private key",
        "--cert=rsa.crt --key=encrypted.key, encrypted.key: the private key is encrypted",
        "--cacert=damaged, damaged: not a valid certificate",
    })
    void theExitCodeIsEtcdctls(String flags, String words) throws Exception {
        Ending ours = ctl(flags);
        assertThat(ours.said()).startsWith("Error: " + words);
        assertThat(ours.code()).isEqualTo(etcdctl(flags).code()).isEqualTo(128);
    }

    /** Etcdctl trusts nobody then and tries until its time is up. */
    @Test
    void authoritiesWithoutACertificateAreRefusedAtOnce() throws Exception {
        assertThat(ctl("--cacert=junk"))
                .isEqualTo(new Ending(128, "Error: junk: no certificate in it"));
    }

    /** The words with the files of the folder, and a server that is there but never called. */
    private List<String> words(String flags, ServerSocket server) {
        List<String> words = new ArrayList<>(List.of("get", "k", "--command-timeout=2s"));
        words.add("--endpoints=https://127.0.0.1:" + server.getLocalPort());
        words.addAll(List.of(flags.split(" ")));
        return words;
    }

    private Ending ctl(String flags) throws IOException {
        ByteArrayOutputStream errors = new ByteArrayOutputStream();
        String own =
                List.of(flags.split(" ")).stream()
                        .map(flag -> flag.replace("=", "=" + folder + "/"))
                        .collect(Collectors.joining(" "));
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            int code =
                    CtlTool.run(
                            Console.of(
                                    InputStream.nullInputStream(),
                                    OutputStream.nullOutputStream(),
                                    errors),
                            Map.of(),
                            folder,
                            _ -> () -> {},
                            words(own, server));
            String text = errors.toString(StandardCharsets.UTF_8).replace(folder + "/", "");
            return new Ending(code, last(text));
        }
    }

    private Ending etcdctl(String flags) throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            List<String> command = new ArrayList<>(List.of(Peers.etcdctl().toString()));
            command.addAll(words(flags, server));
            Process program =
                    new ProcessBuilder(command)
                            .directory(folder.toFile())
                            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                            .start();
            String text =
                    new String(program.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
            return new Ending(program.waitFor(), last(text));
        }
    }

    private static String last(String text) {
        return text.lines().reduce("", (_, line) -> line);
    }
}
