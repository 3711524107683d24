package dev.plinth.tools.ctl;

import dev.plinth.server.ports.FreePorts;
import dev.plinth.tools.text.Console;
import dev.plinth.tools.text.ProcessWords;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Runs the most common commands in one process, against a server in another process. The launcher
 * lets the virtual machine record which classes they use. With that record, commands start several
 * times faster.
 */
public final class TrainingRun {
    /** The arguments of each command, separated by spaces. */
    private static final List<String> COMMANDS =
            List.of(
                    "put training value",
                    "get training",
                    "get training --prefix -w json",
                    "get training -w fields --hex",
                    "del training --prev-kv",
                    "endpoint health",
                    "endpoint status -w table",
                    "member list -w table",
                    "lease grant 10",
                    "lease list",
                    "txn",
                    "user list",
                    "auth status",
                    "version",
                    "get --help",
                    "--help",
                    "options",
                    "nosuch");

    private TrainingRun() {}

    /**
     * Runs the commands and ends the process. {@code arguments[0]} is the directory for the
     * server's data.
     */
    public static void main(String[] arguments) throws IOException {
        FreePorts ports = FreePorts.reserve(2);
        String endpoint = "127.0.0.1:" + ports.get(0);
        Process server = server(arguments[0], endpoint, "http://127.0.0.1:" + ports.get(1));
        int code = 0;
        try {
            // This waits for the server to start. Only its exit code counts, since some of the
            // other commands are wrong on purpose.
            code = run(endpoint, "put training value --command-timeout 60s");
            for (String command : COMMANDS) {
                run(endpoint, command);
            }
        } finally {
            server.destroyForcibly();
            ports.close();
        }
        Runtime.getRuntime().halt(code);
    }

    private static Process server(String data, String endpoint, String peer) throws IOException {
        List<String> command =
                new ArrayList<>(
                        List.of(
                                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                                "--enable-native-access=ALL-UNNAMED",
                                "--sun-misc-unsafe-memory-access=allow",
                                "-cp",
                                System.getProperty("java.class.path"),
                                "dev.plinth.server.boot.Main"));
        command.addAll(
                List.of(
                        "server",
                        "--name=training",
                        "--data-dir=" + data,
                        "--listen-client-urls=http://" + endpoint,
                        "--advertise-client-urls=http://" + endpoint,
                        "--listen-peer-urls=" + peer,
                        "--initial-advertise-peer-urls=" + peer,
                        "--initial-cluster=training=" + peer));
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.DISCARD);
        return builder.start();
    }

    private static int run(String endpoint, String command) {
        // For the command txn: a put without conditions.
        InputStream in =
                new ByteArrayInputStream("\nput a b\n\n\n".getBytes(StandardCharsets.UTF_8));
        Console console =
                Console.of(in, OutputStream.nullOutputStream(), OutputStream.nullOutputStream());
        String[] words = (command + " --endpoints=" + endpoint).split(" ");
        return CtlTool.run(
                console, Map.of(), Path.of(""), new ProcessSignals(), ProcessWords.of(words));
    }
}
