package dev.plinth.server.boot.discovery;

import java.util.ArrayList;
import java.util.List;

/**
 * Finds the client endpoints of a domain's etcd servers through DNS, in the SRV records {@code
 * _etcd-client-ssl[-SUFFIX]._tcp} and {@code _etcd-client[-SUFFIX]._tcp}.
 */
public final class SrvEndpointFinder {
    /**
     * A server.
     *
     * @param scheme {@code https} or {@code http}
     */
    public record Server(String scheme, NameService.Target target) {
        /** The server as a URL. */
        public String url() {
            return scheme + "://" + target.host() + ":" + target.port();
        }
    }

    private final NameService nameService;

    public SrvEndpointFinder(NameService nameService) {
        this.nameService = nameService;
    }

    /**
     * Looks up the servers. Those with https come first.
     *
     * @param suffix added to the service's name after a dash, unless empty
     * @throws DiscoveryException if neither type of record exists
     */
    public List<Server> find(String domain, String suffix) throws DiscoveryException {
        List<SrvRecords> lookups = SrvRecords.of(nameService, "etcd-client", suffix, domain);
        List<Server> servers = new ArrayList<>();
        List<String> failures = new ArrayList<>();
        for (SrvRecords lookup : lookups) {
            lookup.targets().forEach(target -> servers.add(new Server(lookup.scheme(), target)));
            if (lookup.failure() != null) {
                failures.add(lookup.failure());
            }
        }
        if (failures.size() == lookups.size()) {
            throw new DiscoveryException("dns lookup errors: " + String.join(" and ", failures));
        }
        return servers;
    }
}
