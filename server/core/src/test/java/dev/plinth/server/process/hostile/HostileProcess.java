package dev.plinth.server.process.hostile;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;

/**
 * Runs {@link HostileClients} in another process with the lowest CPU priority. In real life, such
 * clients work on other machines. Here they would take the cores from the member and from the
 * client that measures it, and their garbage would stop that client.
 *
 * <p>The process reads commands line by line. The name of a load starts it. {@value #STOP} ends the
 * load, and the process answers with the number of requests sent, or with what went wrong.
 */
final class HostileProcess implements AutoCloseable {
    private static final String STOP = "stop";
    private static final String HEAP = "-Xmx1g";

    private final Process process;
    private final BufferedReader responses;

    HostileProcess(int clientPort, int peerPort) {
        List<String> command =
                List.of(
                        "nice",
                        "-n",
                        "19",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        HEAP,
                        "-cp",
                        System.getProperty("java.class.path"),
                        HostileProcess.class.getName(),
                        String.valueOf(clientPort),
                        String.valueOf(peerPort));
        try {
            process =
                    new ProcessBuilder(command)
                            .redirectError(ProcessBuilder.Redirect.INHERIT)
                            .start();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        responses = process.inputReader(StandardCharsets.UTF_8);
        var _ = answer();
    }

    void start(HostileLoad load) {
        tell(load.name());
        var _ = answer();
    }

    /**
     * Ends the load and closes its connections.
     *
     * @return how many requests, or parts of requests, its clients have sent
     */
    long stop() {
        tell(STOP);
        return Long.parseLong(answer());
    }

    private void tell(String line) {
        try {
            var out = process.getOutputStream();
            out.write((line + "\n").getBytes(StandardCharsets.UTF_8));
            out.flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Waits for a response. Every response that is not a number reports a failure. */
    private String answer() {
        try {
            String line = responses.readLine();
            if (line == null || !line.matches("\\d+")) {
                throw new AssertionError("the hostile clients have failed: " + line);
            }
            return line;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        process.destroyForcibly();
    }

    /** The other process. It ends with its standard input, so it never outlives the test. */
    public static void main(String[] ports) throws IOException {
        int clientPort = Integer.parseInt(ports[0]);
        int peerPort = Integer.parseInt(ports[1]);
        var commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        System.out.println(0);
        HostileClients clients = null;
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            if (clients == null) {
                clients = new HostileClients(clientPort, peerPort);
                HostileLoad.valueOf(line).start(clients);
                System.out.println(0);
            } else {
                System.out.println(end(clients));
                clients = null;
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private static String end(HostileClients clients) {
        long sent = clients.sent();
        try {
            clients.close();
            return String.valueOf(sent);
        } catch (AssertionError e) {
            return e + ", caused by " + e.getCause();
        }
    }
}
