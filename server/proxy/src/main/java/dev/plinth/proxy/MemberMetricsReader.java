package dev.plinth.proxy;

import dev.plinth.server.clients.http.GeneratedPages.Page;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.client.HttpPageReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * Reads the metrics of one member, for the gRPC proxy's page {@code /metrics}. As in etcd, it keeps
 * asking the same member, so that counters do not jump. The member only changes when the proxy's
 * list of servers does.
 *
 * @param memberIndex selects the member, modulo their number; not negative
 */
record MemberMetricsReader(EtcdClient client, int memberIndex) {
    private static final int TIMEOUT_MILLIS = 10_000;

    Page fetchPage() {
        List<Endpoint> members = client.servers();
        String member = members.get(memberIndex % members.size()).text();
        try {
            byte[] page =
                    HttpPageReader.read(member, "/metrics", client.settings(), TIMEOUT_MILLIS);
            return new Page(
                    200, "text/plain; version=0.0.4", new String(page, StandardCharsets.UTF_8));
        } catch (IOException _) {
            return new Page(500, "text/plain; charset=utf-8", "Internal server error\n");
        }
    }
}
