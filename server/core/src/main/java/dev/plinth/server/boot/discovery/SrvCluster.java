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
 * http. If a record resolves to one of this member's advertised addresses, it gets this member's
 * name. The other records get numbers as names, which start at 0 for each of the two services, as
 * in etcd. A record whose host has no address is ignored, because that member would never appear.
 */
public final class SrvCluster {
    private final NameService dns;
    private final Log log;

    /**
     * @param dns does DNS lookups
     */
    public SrvCluster(NameService dns, Log log) {
        this.dns = dns;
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
        Set<String> ownAddresses = addressesOf(advertised);
        List<String> found = new ArrayList<>();
        List<String> failures = new ArrayList<>();
        for (SrvRecords records : SrvRecords.of(dns, "etcd-server", suffix, domain)) {
            found.addAll(initialMembers(records, ownName, ownAddresses, advertised));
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
     * @param ownAddresses the addresses that this member advertises, in the form of {@link
     *     #addressAndPort}
     */
    private List<String> initialMembers(
            SrvRecords records,
            String ownName,
            Set<String> ownAddresses,
            List<ListenUrl> advertised) {
        String scheme = records.scheme();
        List<String> members = new ArrayList<>();
        int number = 0;
        for (NameService.Target target : records.targets()) {
            List<InetAddress> addresses = addresses(target);
            if (addresses.isEmpty()) {
                continue;
            }
            boolean isOwn =
                    addresses.stream()
                            .anyMatch(address ->
                                    ownAddresses.contains(addressAndPort(address, target.port())));
            String url = scheme + "://" + target.host() + ":" + target.port();
            if (!isOwn) {
                members.add(number + "=" + url);
                number++;
            } else if (advertised.stream().anyMatch(mine -> mine.scheme().equals(scheme))) {
                members.add(ownName + "=" + url);
            } else {
                log.error(
                        "failed to resolve during SRV discovery: scheme mismatch",
                        "node",
                        url,
                        "expected-scheme",
                        advertised.getFirst().scheme());
            }
        }
        return members;
    }

    private List<InetAddress> addresses(NameService.Target target) {
        try {
            return dns.addresses(target.host());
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

    /**
     * Resolves the URLs, and returns each address with its port in the form of {@link
     * #addressAndPort}.
     */
    private Set<String> addressesOf(List<ListenUrl> urls) throws DiscoveryException {
        Set<String> addresses = new HashSet<>();
        for (ListenUrl url : urls) {
            try {
                for (InetAddress address : dns.addresses(url.host())) {
                    addresses.add(addressAndPort(address, url.port()));
                }
            } catch (IOException e) {
                throw new DiscoveryException(
                        "cannot resolve " + url.text() + ": " + e.getMessage(), e);
            }
        }
        return addresses;
    }

    private static String addressAndPort(InetAddress address, int port) {
        return address.getHostAddress() + " " + port;
    }
}
