package dev.plinth.server.boot.discovery;

import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What DNS says about a service of etcd under one scheme.
 *
 * @param scheme {@code https} for the records {@code _SERVICE-ssl._tcp.DOMAIN}, {@code http} for
 *     {@code _SERVICE._tcp.DOMAIN}
 * @param name the DNS name that was looked up
 * @param targets empty if the look-up failed
 * @param failure why it failed; null if it did not
 */
record SrvRecords(
        String scheme, String name, List<NameService.Target> targets, @Nullable String failure) {
    /**
     * Asks for both schemes, https first.
     *
     * @param suffix appended with a dash to the service's name unless empty
     */
    static List<SrvRecords> of(NameService names, String service, String suffix, String domain) {
        String end = (suffix.isEmpty() ? "" : "-" + suffix) + "._tcp." + domain;
        return List.of(
                lookUp(names, "https", "_" + service + "-ssl" + end),
                lookUp(names, "http", "_" + service + end));
    }

    private static SrvRecords lookUp(NameService names, String scheme, String name) {
        try {
            return new SrvRecords(scheme, name, names.srvRecords(name), null);
        } catch (IOException e) {
            return new SrvRecords(scheme, name, List.of(), String.valueOf(e.getMessage()));
        }
    }
}
