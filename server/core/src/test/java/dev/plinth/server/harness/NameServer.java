package dev.plinth.server.harness;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Assumptions;

/**
 * A DNS server on a loopback address of its own. Programs started through {@link #runner} ask only
 * this server, and have a hosts file of their own. Needs root.
 */
public final class NameServer implements AutoCloseable {
    private static final int PORT = 53;
    private static final int HEADER_BYTES = 12;
    private static final int QUESTION_END_BYTES = 5;
    private static final int ANSWERED = 0x8180;
    private static final int NO_SUCH_NAME = 0x8183;
    private static final int NAME_OF_QUESTION = 0xc000 | HEADER_BYTES;

    private static final int ADDRESS = 1;
    private static final int POINTER = 12;
    private static final int SERVICE = 33;

    private record Response(int type, byte[] data) {}

    private final Map<String, List<Response>> responses = new ConcurrentHashMap<>();
    private final DatagramSocket socket;
    private final Thread thread;
    private final Path configuration;
    private final Path hosts;

    private NameServer(DatagramSocket socket, Path folder) throws IOException {
        this.socket = socket;
        this.configuration =
                Files.writeString(
                        folder.resolve("resolv.conf"),
                        "nameserver " + socket.getLocalAddress().getHostAddress() + "\n");
        this.hosts = Files.createFile(folder.resolve("hosts"));
        this.thread = Thread.ofVirtual().start(this::serve);
    }

    /** Starts a server that knows no names. Skips the test if that is not allowed. */
    public static NameServer start(Path folder) throws IOException {
        long pid = ProcessHandle.current().pid();
        return start(folder, "127.53.%d.%d".formatted(pid / 250 % 250, 1 + pid % 250));
    }

    /** The same at the test's address among its {@link Namespaces}. */
    public static NameServer start(Path folder, String address) throws IOException {
        Assumptions.assumeTrue(
                "root".equals(System.getProperty("user.name")), "a DNS server needs root");
        CommandRun unshare = CommandRun.of("unshare", "--mount", "true");
        Assumptions.assumeTrue(unshare.exitCode() == 0, unshare.stderr());
        try {
            return new NameServer(new DatagramSocket(PORT, InetAddress.ofLiteral(address)), folder);
        } catch (BindException e) {
            Assumptions.abort("another DNS server uses all addresses: " + e.getMessage());
            throw e;
        }
    }

    /** Command prefix for a program that is to use this server. */
    public List<String> runner() {
        return List.of(
                "unshare",
                "--mount",
                "sh",
                "-c",
                "mount --bind \"$1\" /etc/resolv.conf && mount --bind \"$2\" /etc/hosts"
                        + " && shift 2 && exec \"$@\"",
                "sh",
                configuration.toString(),
                hosts.toString());
    }

    /** Adds an address of a host. */
    public NameServer host(String name, String address) {
        return add(name, ADDRESS, InetAddress.ofLiteral(address).getAddress());
    }

    /** Adds a name of 127.0.0.1. */
    public NameServer nameOfLoopback(String name) {
        return nameOf("127.0.0.1", name);
    }

    /** Adds a name of an IPv4 address. */
    public NameServer nameOf(String address, String name) {
        String reversed = String.join(".", List.of(address.split("\\.", -1)).reversed());
        return add(reversed + ".in-addr.arpa", POINTER, encoded(name));
    }

    /** Deletes the addresses of a host. */
    public void forget(String name) {
        responses.remove(name);
    }

    /** Adds a line to the programs' hosts file. */
    public void addToHostsFile(String line) throws IOException {
        Files.writeString(hosts, line + "\n", StandardOpenOption.APPEND);
    }

    /** Adds a host and port that offer a service. */
    public NameServer service(String name, String host, int port) {
        ByteArrayOutputStream data = new ByteArrayOutputStream();
        data.writeBytes(new byte[] {0, 0, 0, 0, (byte) (port >> 8), (byte) port});
        data.writeBytes(encoded(host));
        return add(name, SERVICE, data.toByteArray());
    }

    private NameServer add(String name, int type, byte[] data) {
        responses.merge(
                name,
                List.of(new Response(type, data)),
                (former, added) -> {
                    List<Response> all = new ArrayList<>(former);
                    all.addAll(added);
                    return all;
                });
        return this;
    }

    /** Each label after its length, then an empty one. */
    private static byte[] encoded(String name) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        for (String label : name.split("\\.")) {
            bytes.write(label.length());
            bytes.writeBytes(label.getBytes(StandardCharsets.US_ASCII));
        }
        bytes.write(0);
        return bytes.toByteArray();
    }

    private void serve() {
        byte[] buffer = new byte[1024];
        while (!socket.isClosed()) {
            try {
                DatagramPacket question = new DatagramPacket(buffer, buffer.length);
                socket.receive(question);
                byte[] reply = respond(buffer);
                socket.send(new DatagramPacket(reply, reply.length, question.getSocketAddress()));
            } catch (IOException e) {
                if (!socket.isClosed()) {
                    throw new UncheckedIOException(e);
                }
            }
        }
    }

    private byte[] respond(byte[] question) throws IOException {
        StringBuilder name = new StringBuilder();
        int end = HEADER_BYTES;
        while (question[end] != 0) {
            name.append(name.isEmpty() ? "" : ".")
                    .append(
                            new String(
                                    question, end + 1, question[end], StandardCharsets.US_ASCII));
            end += question[end] + 1;
        }
        int type = question[end + 2];
        end += QUESTION_END_BYTES;
        List<Response> known = responses.get(name.toString().toLowerCase(Locale.ROOT));
        List<Response> found =
                known == null
                        ? List.of()
                        : known.stream().filter(response -> response.type == type).toList();
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(bytes);
        out.write(question, 0, 2);
        out.writeShort(known == null ? NO_SUCH_NAME : ANSWERED);
        out.writeShort(1);
        out.writeShort(found.size());
        out.writeInt(0);
        out.write(question, HEADER_BYTES, end - HEADER_BYTES);
        for (Response response : found) {
            out.writeShort(NAME_OF_QUESTION);
            out.writeShort(type);
            out.writeShort(1);
            out.writeInt(60);
            out.writeShort(response.data.length);
            out.write(response.data);
        }
        return bytes.toByteArray();
    }

    @Override
    public void close() {
        socket.close();
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
