package dev.plinth.server.boot.discovery;

import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.observability.Log;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Finds the initial members through SRV records: first those of {@code
 * _etcd-server-ssl._tcp.DOMAIN} with https, then those of {@code _etcd-server._tcp.DOMAIN} with
 * http. A record that leads to an address which this member advertises stands for this member, and
 * gets this member's name. The others get numbers as names, which start at 0 for each of the two
 * services, as in etcd. A record whose host has no address is ignored, because that member would
 * never appear.
 */
public final class SrvCluster {
    private final NameService names;
    private final Log log;

    /**
     * @param names does DNS lookups
     */
    public SrvCluster(NameService names, Log log) {
        this.names = names;
        this.log = log;
    }

    /**
     * Finds the initial members.
     *
     * @param domain domain of the records
     * @param suffix added to the service's name after a dash, unless empty
     * @param ownName this member's name
     * @param advertised peer URLs of this member
     * @return a value for {@code --initial-cluster}
     * @throws DiscoveryException if there are none, or this member is not among them
     */
    public String find(String domain, String suffix, String ownName, List<ListenUrl> advertised)
            throws DiscoveryException {
        Set<String> own = addressesOf(advertised);
        List<String> found = new ArrayList<>();
        List<String> failures = new ArrayList<>();
        for (SrvRecords records : SrvRecords.of(names, "etcd-server", suffix, domain)) {
            found.addAll(founders(records, ownName, own, advertised));
            if (records.failure() != null) {
                failures.add(
                        "error querying DNS SRV records for %s %s"
                                .formatted(records.name(), records.failure()));
            }
        }
        if (found.isEmpty()) {
            throw new DiscoveryException(String.join("; ", failures));
        }
        found.forEach(node -> log.info("got bootstrap from DNS for etcd-server", "node", node));
        if (found.stream().noneMatch(node -> node.startsWith(ownName + "="))) {
            throw new DiscoveryException(
                    "cannot find local etcd member \"%s\" in SRV records".formatted(ownName));
        }
        return String.join(",", found);
    }

    /**
     * Returns {@code name=url} for each usable record.
     *
     * @param own the addresses that this member advertises, in the form of {@link #key}
     */
    private List<String> founders(
            SrvRecords records, String ownName, Set<String> own, List<ListenUrl> advertised) {
        String scheme = records.scheme();
        List<String> founders = new ArrayList<>();
        int number = 0;
        for (NameService.Target target : records.targets()) {
            List<InetAddress> addresses = addresses(target);
            if (addresses.isEmpty()) {
                continue;
            }
            boolean isOwn =
                    addresses.stream()
                            .anyMatch(address -> own.contains(key(address, target.port())));
            String url = scheme + "://" + target.host() + ":" + target.port();
            if (!isOwn) {
                founders.add(number + "=" + url);
                number++;
            } else if (advertised.stream().anyMatch(mine -> mine.scheme().equals(scheme))) {
                founders.add(ownName + "=" + url);
            } else {
                log.error(
                        "failed to resolve during SRV discovery: scheme mismatch",
                        "node",
                        url,
                        "expected-scheme",
                        advertised.getFirst().scheme());
            }
        }
        return founders;
    }

    private List<InetAddress> addresses(NameService.Target target) {
        try {
            return names.addresses(target.host());
        } catch (IOException e) {
            log.warn(
                    "failed to resolve a host of SRV records",
                    "host",
                    target.host(),
                    "error",
                    String.valueOf(e.getMessage()));
            return List.of();
        }
    }

    /** Resolves the URLs, and returns each address with its port in the form of {@link #key}. */
    private Set<String> addressesOf(List<ListenUrl> urls) throws DiscoveryException {
        Set<String> keys = new HashSet<>();
        for (ListenUrl url : urls) {
            try {
                for (InetAddress address : names.addresses(url.host())) {
                    keys.add(key(address, url.port()));
                }
            } catch (IOException e) {
                throw new DiscoveryException(
                        "cannot resolve " + url.text() + ": " + e.getMessage(), e);
            }
        }
        return keys;
    }

    private static String key(InetAddress address, int port) {
        return address.getHostAddress() + " " + port;
    }
}
