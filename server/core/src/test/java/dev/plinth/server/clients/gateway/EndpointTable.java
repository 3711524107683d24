package dev.plinth.server.clients.gateway;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.routes.Access;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * All endpoints of a member and who may call them: etcd's calls in {@code surface/calls.tsv},
 * Plinth's in {@code surface/own-calls.tsv}, and the routes of the ports.
 */
public final class EndpointTable {
    /**
     * A gRPC call.
     *
     * @param name service and method
     * @param paths its paths in the JSON gateway
     * @param kind {@code unary}, {@code server}, {@code bidi}
     * @param note more about who may call it
     */
    public record Call(String name, List<String> paths, String kind, Access access, String note) {}

    private EndpointTable() {}

    /** All calls of the client port. */
    public static List<Call> calls() {
        return Stream.concat(read("calls.tsv").stream(), read("own-calls.tsv").stream()).toList();
    }

    private static List<Call> read(String table) {
        try (InputStream in = EndpointTable.class.getResourceAsStream("/surface/" + table)) {
            return new String(Objects.requireNonNull(in).readAllBytes(), UTF_8)
                    .lines()
                    .map(line -> line.split("\t", -1))
                    .map(row ->
                            new Call(
                                    row[0],
                                    gatewayPaths(row[0]),
                                    row[2],
                                    Access.valueOf(row[3]),
                                    row[4]))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The paths at which the gateway serves a call. */
    private static List<String> gatewayPaths(String call) {
        return GatewayRoutes.METHODS.entrySet().stream()
                .filter(route -> route.getValue().getFullMethodName().equals(call))
                .map(route -> GatewayRoutes.PREFIX + route.getKey())
                .sorted()
                .toList();
    }
}
