package dev.plinth.proxy;

import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.GoText;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.boot.discovery.NameService;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.listener.ConnectionLimit;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.channels.ServerSocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.random.RandomGenerator;

/** The command {@code etcd gateway start}: forwards TCP connections to the servers of a cluster. */
final class GatewayCommand {
    /**
     * The timeout for connecting to a server. Without it, the kernel waits two minutes for a host
     * that drops packets.
     */
    private static final Duration DIAL_TIMEOUT = Duration.ofSeconds(5);

    /** The pause that {@code --retry-delay=0} stands for, as in etcd. */
    private static final Duration RETRY_PAUSE_FOR_ZERO = Duration.ofMinutes(5);

    /** How many connections may wait to be accepted. The kernel reduces this to its own limit. */
    private static final int BACKLOG = 4096;

    private final ProxyContext context;

    GatewayCommand(ProxyContext context) {
        this.context = context;
    }

    Command command() {
        return new Command("gateway <subcommand>", "gateway related command")
                .add(
                        new Command("start", "start the gateway")
                                .flags(flags().toArray(Flag[]::new))
                                .does(this::start));
    }

    private static List<Flag> flags() {
        List<Flag> flags =
                new ArrayList<>(
                        ServerDiscovery.flags("DNS domain used to bootstrap initial cluster"));
        flags.add(Flag.text("listen-addr", "127.0.0.1:23790", "listen address"));
        flags.add(
                Flag.text(
                        "trusted-ca-file",
                        "",
                        "path to the client server TLS CA file for verifying the discovered"
                                + " endpoints when discovery-srv is provided."));
        flags.add(
                Flag.texts(
                        "endpoints", "127.0.0.1:2379", "comma separated etcd cluster endpoints"));
        flags.add(
                Flag.goDuration(
                        "retry-delay",
                        "1m0s",
                        "duration of delay before retrying failed endpoints"));
        return flags;
    }

    private void start(ParsedFlags flags) throws ToolFailure {
        context.logStart();
        Duration retryDelay = Duration.ofNanos(flags.nanos("retry-delay"));
        if (retryDelay.isNegative()) {
            throw context.failOnStdout("retry-delay must not be negative: " + retryDelay);
        }
        List<RemoteServer> servers = servers(flags);
        InetSocketAddress address = listenAddress(flags.text("listen-addr"), servers);
        if (servers.isEmpty()) {
            throw context.failOnStdout("no endpoints found");
        }
        RemoteChoice remotes = new RemoteChoice(servers, RandomGenerator.getDefault());
        MemoryBudget memory = MemoryBudget.ofProcess();
        // Each client has a second socket, to its server.
        memory.connections().limitCount(ConnectionLimit.filesForConnections() / 2);
        try (ServerSocketChannel listener = ServerSocketChannel.open()) {
            listener.socket().setReuseAddress(true);
            bind(listener, address);
            context.notifyReady().run();
            try (TcpForwarder forwarder =
                    new TcpForwarder(
                            listener,
                            remotes,
                            retryDelay.isZero() ? RETRY_PAUSE_FOR_ZERO : retryDelay,
                            DIAL_TIMEOUT,
                            memory,
                            context.log())) {
                forwarder.serve();
            }
        } catch (IOException e) {
            throw context.failOnStderr(String.valueOf(e.getMessage()));
        }
    }

    /** Binds the listener. A failure gets the wording that Go gives it. */
    private static void bind(ServerSocketChannel listener, InetSocketAddress address)
            throws IOException {
        try {
            listener.bind(address, BACKLOG);
        } catch (IOException e) {
            throw new IOException(
                    "listen tcp %s: bind: %s"
                            .formatted(
                                    new HostPort(
                                                    address.getAddress().getHostAddress(),
                                                    address.getPort())
                                            .text(),
                                    String.valueOf(e.getMessage()).toLowerCase(Locale.ROOT)),
                    e);
        }
    }

    /**
     * Returns the servers that DNS lists. If there are none, returns those from {@code
     * --endpoints}.
     */
    private List<RemoteServer> servers(ParsedFlags flags) throws ToolFailure {
        List<RemoteServer> servers =
                new ArrayList<>(
                        new ServerDiscovery(context)
                                .find(flags, flags.text("trusted-ca-file")).stream()
                                        .map(server -> RemoteServer.ofRecord(server.target()))
                                        .toList());
        if (servers.isEmpty()) {
            for (String endpoint : flags.texts("endpoints")) {
                String address = withDefaultPort(withoutScheme(endpoint));
                HostPort parts = HostPort.parse(address);
                if (parts == null) {
                    throw context.failOnStdout("error parsing endpoint " + GoText.quote(address));
                }
                servers.add(new RemoteServer(new NameService.Target(parts.host(), parts.port())));
            }
        }
        return servers;
    }

    /**
     * Removes the scheme and path of a URL. They do not matter, because connections are forwarded
     * as they are.
     */
    private static String withoutScheme(String endpoint) {
        int start = endpoint.indexOf("://");
        return start < 0 ? endpoint : endpoint.substring(start + 3).replaceFirst("[/?#].*", "");
    }

    private static String withDefaultPort(String endpoint) {
        return endpoint.matches(".*:[0-9]+") ? endpoint : endpoint + ":2379";
    }

    /**
     * Returns the address on which to listen. Fails if it is one of the servers, because the
     * gateway would then forward connections to itself.
     */
    private InetSocketAddress listenAddress(String text, List<RemoteServer> servers)
            throws ToolFailure {
        HostPort listen = HostPort.parse(text);
        if (listen == null) {
            throw context.failOnStdout("failed to validate listen address: " + text);
        }
        List<InetAddress> listenAddresses;
        try {
            listenAddresses = listen.addresses();
        } catch (UnknownHostException _) {
            throw context.failOnStdout("failed to resolve listen host: " + listen.host());
        }
        for (RemoteServer server : servers) {
            int port = server.target().port();
            for (InetAddress address : addresses(server)) {
                if (port == listen.port() && listenAddresses.contains(address)) {
                    throw context.failOnStdout(
                            String.format(
                                    Locale.ROOT,
                                    "SRV or endpoint (%s:%d->%s:%d) should not resolve to the gateway listen addr (%s)",
                                    server.displayName(),
                                    port,
                                    address.getHostAddress(),
                                    port,
                                    text));
                }
            }
        }
        return new InetSocketAddress(listenAddresses.getFirst(), listen.port());
    }

    private List<InetAddress> addresses(RemoteServer server) throws ToolFailure {
        try {
            return new HostPort(server.target().host(), server.target().port()).addresses();
        } catch (UnknownHostException _) {
            throw context.failOnStdout("failed to resolve endpoint host: " + server.displayName());
        }
    }
}
