package dev.plinth.tools.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.tools.ctl.CtlTool;
import dev.plinth.tools.replay.TestServer;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URISyntaxException;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Lines that a shell runs with {@code etcdctl} and with {@code plinth ctl}, on a member of etcd.
 */
@Timeout(value = 5, unit = TimeUnit.MINUTES)
class CtlBesideEtcdctlIT {
    private static final List<String> KINDS_OF_KEYS = List.of("rsa", "ec", "ed25519");

    /** For machines with much else to do. */
    private static final String PATIENT = "ETCDCTL_COMMAND_TIMEOUT=60s ";

    @TempDir private Path folder = Path.of("");

    private final String endpoint = "127.0.0.1:" + LoopbackPorts.free();

    /** The errors of ctl in this process. */
    private final ByteArrayOutputStream errors = new ByteArrayOutputStream();

    private record Ended(int code, String output) {}

    private TestServer member(String scheme, String... more) throws IOException {
        String peer = "http://127.0.0.1:" + LoopbackPorts.free();
        List<String> command =
                new ArrayList<>(
                        List.of(
                                Peers.etcd().toString(),
                                "--data-dir=" + folder.resolve("data"),
                                "--listen-client-urls=" + scheme + endpoint,
                                "--advertise-client-urls=" + scheme + endpoint,
                                "--listen-peer-urls=" + peer,
                                "--initial-advertise-peer-urls=" + peer,
                                "--initial-cluster=default=" + peer));
        command.addAll(List.of(more));
        return TestServer.start(command, folder);
    }

    /** Runs a line in which {@code "$@"} stands for the program. */
    private Ended run(String line, String... program) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of("/bin/sh", "-c", line, "sh"));
        command.addAll(List.of(program));
        Process process =
                new ProcessBuilder(command)
                        .directory(folder.toFile())
                        .redirectErrorStream(true)
                        .start();
        try {
            String output =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            return new Ended(process.waitFor(), output);
        } finally {
            process.destroyForcibly();
        }
    }

    private Ended etcdctl(String line) throws IOException, InterruptedException {
        return run(line, Peers.etcdctl().toString());
    }

    private Ended ours(String line) throws IOException, InterruptedException {
        return run(line, Launcher.program().toString(), "ctl");
    }

    @Test
    void quotedEndpointsAndClosedInputAreTakenAlike() throws Exception {
        String quoted =
                PATIENT + "ETCDCTL_ENDPOINTS='\"http://%s\",\"%s\"' ".formatted(endpoint, endpoint);
        try (TestServer member = member("http://")) {
            member.awaitReady();
            for (String line :
                    List.of(
                            "\"$@\" put quoted value",
                            "\"$@\" get quoted",
                            "\"$@\" put closed <&-",
                            "\"$@\" put empty </dev/null",
                            "\"$@\" lock name echo held",
                            "\"$@\" get '' --prefix")) {
                assertThat(ours(quoted + line)).as(line).isEqualTo(etcdctl(quoted + line));
            }
            for (String line :
                    List.of(
                            "txn",
                            "watch -i",
                            "user add NAME --interactive=false",
                            "user add NAME2",
                            "user passwd NAME --interactive=false",
                            "user passwd NAME",
                            "user passwd nobody --interactive=false",
                            "get quoted --user=NAME")) {
                assertThat(withoutInput(line, "ours")).as(line).isEqualTo(theirsWithoutInput(line));
            }
            assertThat(errors.toString(StandardCharsets.UTF_8))
                    .contains("empty password", "no password was given");
        }
    }

    private Ended theirsWithoutInput(String line) throws IOException, InterruptedException {
        Ended ended =
                etcdctl(
                        "\"$@\" %s --endpoints=%s <&- 2>/dev/null"
                                .formatted(line.replace("NAME", "theirs"), endpoint));
        return new Ended(ended.code(), ended.output().replace("theirs", "NAME"));
    }

    /** What ctl prints, in this process, when there is nothing to read. */
    private Ended withoutInput(String line, String user) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int code =
                CtlTool.run(
                        Console.of(InputStream.nullInputStream(), out, errors),
                        Map.of("ETCDCTL_ENDPOINTS", endpoint, "ETCDCTL_COMMAND_TIMEOUT", "60s"),
                        folder,
                        _ -> () -> {},
                        List.of(line.replace("NAME", user).split(" ")));
        return new Ended(code, out.toString(StandardCharsets.UTF_8).replace(user, "NAME"));
    }

    @Test
    void keysInAllCommonFormatsOpenTheConnection() throws Exception {
        StringBuilder trusted = new StringBuilder();
        for (String kind : KINDS_OF_KEYS) {
            trusted.append(Files.readString(file(kind + ".crt")));
        }
        Path authorities = Files.writeString(folder.resolve("trusted.pem"), trusted);
        try (TestServer member =
                member(
                        "https://",
                        "--cert-file=" + file("ec.crt"),
                        "--key-file=" + file("ec.key"),
                        "--trusted-ca-file=" + authorities,
                        "--client-cert-auth")) {
            member.awaitReady();
            for (String kind : KINDS_OF_KEYS) {
                String put =
                        ("\"$@\" put %s value --endpoints=https://%s --insecure-skip-tls-verify"
                                        + " --cert=%s --key=%s")
                                .formatted(
                                        kind, endpoint, file(kind + ".crt"), file(kind + ".key"));
                assertThat(etcdctl(PATIENT + put)).as(kind).isEqualTo(new Ended(0, "OK\n"));
                assertThat(ours(PATIENT + put)).as(kind).isEqualTo(new Ended(0, "OK\n"));
            }
        }
    }

    private static Path file(String name) {
        URL found = CtlBesideEtcdctlIT.class.getResource("/keys/" + name);
        try {
            return Path.of(Objects.requireNonNull(found, name).toURI());
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }

    /**
     * Java would write "1,3 MB" in German, and use other digits in Arabic. It knows a locale from
     * its options even where the system has not installed it.
     */
    @Test
    void numbersAndTimesDoNotDependOnTheLocale() throws Exception {
        try (TestServer member = member("http://")) {
            member.awaitReady();
            String big = "head -c 1300000 /dev/zero | tr '\\0' a | \"$@\" put big --endpoints=";
            assertThat(etcdctl(PATIENT + big + endpoint)).isEqualTo(new Ended(0, "OK\n"));
            assertThat(etcdctl("\"$@\" snapshot save s.db --endpoints=" + endpoint).code())
                    .isZero();
            for (String language : List.of("de-DE", "ar-EG")) {
                String locale =
                        "export LC_ALL=%s.UTF-8 PLINTH_JAVA_OPTS='-Duser.language=%s -Duser.country=%s'; "
                                .formatted(
                                        language.replace('-', '_'),
                                        language.substring(0, 2),
                                        language.substring(3));
                String status = locale + "\"$@\" snapshot status s.db -w table";
                assertThat(utilOfEtcd(status).output()).contains("1.3 MB");
                assertThat(ourUtil(status)).as(status).isEqualTo(utilOfEtcd(status));

                String health = locale + PATIENT + "\"$@\" endpoint health --endpoints=" + endpoint;
                assertThat(withoutDigits(ours(health))).isEqualTo(withoutDigits(etcdctl(health)));

                String restore = locale + "\"$@\" snapshot restore s.db --data-dir=" + language;
                assertThat(timesOf(ourUtil(restore + "-ours")))
                        .isEqualTo(timesOf(utilOfEtcd(restore)))
                        .containsExactly("0-0-0T0:0:0Z");
            }
        }
    }

    /** The lines are ASCII, since this virtual machine may itself run without UTF-8. */
    @Test
    void wordsPasswordsPathsAndUnitsAreUtf8InAnyLocale() throws Exception {
        String root = "ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_ENDPOINTS=" + endpoint + " LC_ALL=C ";
        String password = "root:$(printf 'gr\\303\\266\\303\\237e') ";
        String micros = "--command-timeout=$(printf '60000000\\302\\265s') ";
        String euro = "$(printf '\\342\\202\\254')";
        try (TestServer member = member("http://")) {
            member.awaitReady();
            assertThat(ours(PATIENT + root + "\"$@\" user add " + password).code()).isZero();
            for (String line : List.of("user grant-role root root", "auth enable")) {
                assertThat(etcdctl(PATIENT + root + "\"$@\" " + line).code()).as(line).isZero();
            }
            for (String line :
                    List.of(
                            "\"$@\" put " + euro + " 5" + euro + " --user=" + password + micros,
                            PATIENT + "ETCDCTL_USER=" + password + "\"$@\" get " + euro,
                            "\"$@\" snapshot save %s.db --user=%s 2>/dev/null && rm %s.db"
                                    .formatted(euro, password, euro),
                            "\"$@\" get k --cacert=" + euro + ".pem")) {
                assertThat(ours(root + line)).as(line).isEqualTo(etcdctl(root + line));
            }
        }
    }

    private Ended utilOfEtcd(String line) throws IOException, InterruptedException {
        return run(line, Peers.etcdutl().toString());
    }

    private Ended ourUtil(String line) throws IOException, InterruptedException {
        return run(line, Launcher.program().toString(), "util", "--compat-version=3.5");
    }

    /** Replaces each number, in the only digits that etcd writes, by a zero. */
    private static String withoutDigits(Ended ended) {
        return ended.output().replaceAll("[0-9.]+", "0").replaceAll("0(µs|ms|s)\\b", "0s");
    }

    /** How the times at the beginning of log lines are written. */
    private static Set<String> timesOf(Ended ended) {
        return ended.output()
                .lines()
                .map(line -> line.substring(0, line.indexOf('\t')).replaceAll("[0-9]+", "0"))
                .collect(Collectors.toSet());
    }

    /** Netty warns on such a machine when it looks for a hardware address. */
    @Test
    void aMachineWithoutANetworkAddsNothingToTheOutput() throws Exception {
        String alone = "unshare -n sh -c 'ip link set lo up && exec \"$@\"' sh ";
        Assumptions.assumeTrue(
                run(alone + "\"$@\"", "true").code() == 0, "network namespaces need root");
        String line = alone + "\"$@\" get k --command-timeout=1s --endpoints=" + endpoint;
        Ended ours = ours(line);
        Ended theirs = etcdctl(line);
        assertThat(ours.code()).isEqualTo(theirs.code());
        assertThat(ours.output()).startsWith("Error: ");
        // etcdctl has a line of its log before that.
        assertThat(theirs.output()).endsWith(ours.output());
    }
}
