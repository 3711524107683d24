package dev.plinth.launcher.manual;

import static dev.plinth.launcher.manual.Page.code;

import dev.plinth.server.clients.gateway.EndpointTable;
import dev.plinth.server.clients.status.HttpRoute;
import dev.plinth.server.harness.Checkout;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.routes.Route;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The calls and endpoints, who may use them, and how they compare with etcd's. */
final class ApiPage {
    private ApiPage() {}

    static String text() {
        Map<String, String> verdicts = new HashMap<>();
        Checkout.surface("calls.tsv").forEach(call -> verdicts.put(call[0], "same"));
        Checkout.surface("own-calls.tsv").forEach(call -> verdicts.put(call[0], "only in Plinth"));
        Checkout.surface("gaps.tsv").forEach(gap -> verdicts.put(gap[0], "missing: " + gap[1]));
        for (String[] endpoint : Checkout.surface("endpoints.tsv")) {
            for (String path : endpoint[1].split(" ")) {
                verdicts.put(endpoint[0] + path, endpoint[3].replace("beyond", "only in Plinth"));
            }
        }
        Page page = new Page("Calls and endpoints");
        page.paragraph(
                """
                The tables say who may call what while [authentication](../operate/security.md) is on. `/v3beta/` is another
                name for `/v3/`, and `--enable-grpc-gateway=false` removes both. The log level `debug` opens the same paths as
                `--enable-pprof`.
                """);
        page.heading("Client port: the API");
        page.table("gRPC", "JSON, by `POST`", "who may call it", "compared with etcd");
        for (EndpointTable.Call call : EndpointTable.calls()) {
            page.row(
                    code(call.name()),
                    code(call.paths()),
                    call.access().text() + (call.note().isEmpty() ? "" : " (" + call.note() + ")"),
                    Objects.requireNonNull(verdicts.get(call.name()), call.name()));
        }
        page.heading("Client port: the rest");
        page.table("path", "who may call it", "only with", "compared with etcd");
        for (HttpRoute http : HttpRoute.values()) {
            String where = http.isOnMetricsPort() ? ", also on the metrics port" : "";
            row(
                    page,
                    http.route(),
                    where,
                    verdicts.get("client" + http.route().paths().getFirst()));
        }
        page.heading("Keyspaces");
        page.paragraph(
                """
                A [keyspace](../operate/keyspaces.md) serves the client port's calls and paths, with its own users. It refuses
                changes of the members, `Downgrade`, `/debug/*`, and Plinth's own calls except `Du`, `Top` and `Doctor`.
                """);
        page.paragraph(
                """
                The metrics port has `/keyspaces/NAME/metrics`, `/keyspaces/NAME/health`, `/keyspaces/NAME/livez` and
                `/keyspaces/NAME/readyz` for each keyspace. That port responds to a tenant's certificate with 403.
                """);
        page.paragraph(
                """
                On the peer port, `/plinth/keyspaces/link` upgrades to `plinth-link/1`, which carries the raft messages of all
                keyspaces. A keyspace's other requests go below `/plinth/keyspaces/CLUSTERID`, and get 404 where it does not run.
                """);
        page.heading("Peer port");
        page.table("path", "who may call it", "only with", "compared with etcd");
        for (PeerRoute peer : PeerRoute.values()) {
            row(page, peer.route(), "", verdicts.get("peer" + peer.route().paths().getFirst()));
        }
        return page.toString();
    }

    private static void row(Page page, Route route, String where, @Nullable String verdict) {
        page.row(
                code(route.paths()),
                route.access().text() + where,
                route.flag() == null ? "" : code("--" + route.flag()),
                Objects.requireNonNull(verdict, "a row in endpoints.tsv for " + route.paths()));
    }
}
