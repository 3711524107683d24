package dev.plinth.server.boot.formation;

import dev.plinth.server.boot.discovery.DiscoveryException;
import dev.plinth.server.boot.discovery.DiscoveryService;
import dev.plinth.server.boot.discovery.NameService;
import dev.plinth.server.boot.discovery.SrvCluster;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.DiscoveryConfig;
import dev.plinth.server.config.InitialCluster;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Determines the initial members of the cluster, either from {@code --initial-cluster} or through
 * discovery. Only members without a log need this, because the others already know their cluster.
 */
public final class InitialMembers {
    private final ServerConfig config;
    private final NameService dns;
    private final RouteResolver proxyRoutes;
    private final Log log;

    public InitialMembers(
            ServerConfig config, NameService dns, RouteResolver proxyRoutes, Log log) {
        this.proxyRoutes = proxyRoutes;
        this.config = config;
        this.dns = dns;
        this.log = log;
    }

    /**
     * Finds the members, and returns the settings with their URLs instead of the discovery flags.
     * May wait for the other members, however long that takes.
     *
     * @throws StartException if the members cannot be determined
     */
    public ServerConfig discover() throws StartException {
        DiscoveryConfig discovery = config.discovery();
        requireNoV2(discovery);
        String domain = discovery.srvDomain();
        try {
            if (!domain.isEmpty()) {
                return config.withInitialCluster(
                        InitialCluster.parse(
                                new SrvCluster(dns, log)
                                        .find(
                                                domain,
                                                discovery.srvName(),
                                                config.identity().name(),
                                                config.cluster().advertisePeer())),
                        config.cluster().token());
            }
            if (discovery.endpoints().isEmpty()) {
                return config;
            }
            if (config.cluster().isExisting()) {
                throw new StartException(
                        "discovery URL should not be set when joining existing initial cluster");
            }
            return viaDiscoveryService(discovery);
        } catch (ConfigException e) {
            throw new StartException("discovery: " + e.getMessage(), e);
        } catch (DiscoveryException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
    }

    private static void requireNoV2(DiscoveryConfig discovery) throws StartException {
        String proxy = discovery.v2Proxy();
        if (!proxy.isEmpty() && !proxy.equals("off")) {
            throw new StartException(
                    "--proxy="
                            + proxy
                            + " asks for the v2 proxy, which Plinth does not have; use plinth gateway or plinth grpc-proxy");
        }
        if (!discovery.v2Url().isEmpty()) {
            throw new StartException(
                    "--discovery asks for v2 discovery, which Plinth does not have; use --initial-cluster, --discovery-srv or --discovery-endpoints");
        }
    }

    /** Registers this member with the discovery service, and waits there for the others. */
    private ServerConfig viaDiscoveryService(DiscoveryConfig discovery)
            throws StartException, ConfigException {
        String token = discovery.callSettings().token();
        List<String> urls = ListenUrl.texts(config.cluster().advertisePeer());
        String name = config.identity().name();
        String ownNameAndUrls =
                String.join(",", urls.stream().map(url -> name + "=" + url).toList());
        try (DiscoveryChannel service = DiscoveryChannel.open(discovery, proxyRoutes, log)) {
            String initialClusterText =
                    new DiscoveryService(
                                    service.channel(),
                                    discovery.callSettings(),
                                    TimeUnit.SECONDS::sleep,
                                    log)
                            .join(
                                    MemberIds.text(MemberIds.ofInitialMember(urls, token)),
                                    ownNameAndUrls);
            InitialCluster initial = InitialCluster.parse(initialClusterText);
            if (initial.hasDuplicateUrl()) {
                throw new StartException(
                        "discovery cluster " + initial.canonicalText() + " has duplicate url");
            }
            return config.withInitialCluster(initial, token);
        } catch (DiscoveryException e) {
            throw new StartException(
                    "failed to join discovery cluster (" + e.getMessage() + ")", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartException("interrupted during discovery", e);
        }
    }
}
