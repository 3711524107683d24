package dev.plinth.proxy;

import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.client.engine.EventLoops;
import dev.plinth.server.boot.discovery.DiscoveryException;
import dev.plinth.server.boot.discovery.SrvEndpointFinder;
import dev.plinth.server.observability.Log;
import dev.plinth.server.outbound.Connector;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.outbound.Sockets;
import dev.plinth.server.pem.CredentialFiles;
import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import io.netty.channel.Channel;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds servers through DNS for {@code --discovery-srv}. As in etcd, a server is usable if its SRV
 * record says that it uses TLS and if it accepts a connection. Its certificate is only checked
 * later, by the clients. With {@code --insecure-discovery}, all listed servers are used.
 */
final class ServerDiscovery {
    private static final int DIAL_TIMEOUT_MILLIS = 5_000;

    private final ProxyContext context;
    private final Log log;

    ServerDiscovery(ProxyContext context) {
        this.context = context;
        this.log = context.log();
    }

    /**
     * Returns the flags for the discovery. {@code domainUsage} is the help text of {@code
     * --discovery-srv}.
     */
    static List<Flag> flags(String domainUsage) {
        return List.of(
                Flag.text("discovery-srv", "", domainUsage),
                Flag.text(
                        "discovery-srv-name", "", "service name to query when using DNS discovery"),
                Flag.bool("insecure-discovery", "accept insecure SRV records"));
    }

    /**
     * Finds the servers. Returns an empty list if there is no {@code --discovery-srv}, or if no
     * server is usable.
     *
     * @param caFile path of the file with the trusted certificate authorities, or empty. If its
     *     certificates cannot be read, no server passes the validation
     * @throws ToolFailure if DNS has no records
     */
    List<SrvEndpointFinder.Server> find(ParsedFlags flags, String caFile) throws ToolFailure {
        String domain = flags.text("discovery-srv");
        if (domain.isEmpty()) {
            return List.of();
        }
        List<SrvEndpointFinder.Server> found;
        try {
            found =
                    new SrvEndpointFinder(context.nameService())
                            .find(domain, flags.text("discovery-srv-name"));
        } catch (DiscoveryException e) {
            throw context.failOnStderr(String.valueOf(e.getMessage()));
        }
        logServers("discovered cluster from SRV", domain, found);
        if (flags.isOn("insecure-discovery")) {
            return found;
        }
        logServers("validating discovered SRV endpoints", domain, found);
        List<String> refusals = new ArrayList<>();
        List<SrvEndpointFinder.Server> usable = filterUsable(found, caFile, refusals);
        if (refusals.isEmpty()) {
            logServers("using validated discovered SRV endpoints", domain, usable);
        } else {
            log.warn(
                    "failed to validate discovered endpoints",
                    "srv-server",
                    domain,
                    "endpoints",
                    urls(usable),
                    "error",
                    String.join(",", refusals));
        }
        return usable;
    }

    /**
     * Returns the servers that use TLS and accept a connection. Adds the reason for each rejection
     * to {@code refusals}.
     */
    private static List<SrvEndpointFinder.Server> filterUsable(
            List<SrvEndpointFinder.Server> found, String caFile, List<String> refusals) {
        if (!caFile.isEmpty()) {
            try {
                var _ = PemKeys.certificates(CredentialFiles.read(Path.of(caFile)));
            } catch (IOException | PemException e) {
                refusals.add("cannot read authorities " + caFile + ": " + e.getMessage());
                return List.of();
            }
        }
        List<SrvEndpointFinder.Server> usable = new ArrayList<>();
        // etcd ignores variables such as HTTPS_PROXY for this check.
        Connector connector =
                new Connector(
                        RouteResolver.DIRECT,
                        Sockets.forNio(DIAL_TIMEOUT_MILLIS),
                        /* onProxyBypass= */ null);
        try (EventLoops loops = EventLoops.selector()) {
            for (SrvEndpointFinder.Server server : found) {
                if (!server.scheme().equals("https")) {
                    refusals.add("\"" + server.url() + "\" is insecure");
                    continue;
                }
                Endpoint address = new RemoteServer(server.target()).endpoint();
                Future<Channel> attempt =
                        connector.connect(
                                address, /* isSecure= */ true, loops.group().next(), _ -> {});
                if (attempt.awaitUninterruptibly().isSuccess()) {
                    var _ = attempt.getNow().close();
                    usable.add(server);
                } else {
                    refusals.add(
                            "\"%s\" failed to dial (%s)"
                                    .formatted(server.url(), attempt.cause().getMessage()));
                }
            }
        }
        return usable;
    }

    private void logServers(String message, String domain, List<SrvEndpointFinder.Server> servers) {
        log.info(message, "srv-server", domain, "endpoints", urls(servers));
    }

    private static List<String> urls(List<SrvEndpointFinder.Server> servers) {
        return servers.stream().map(SrvEndpointFinder.Server::url).toList();
    }
}
