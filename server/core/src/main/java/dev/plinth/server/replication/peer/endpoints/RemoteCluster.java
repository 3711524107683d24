package dev.plinth.server.replication.peer.endpoints;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.plinth.server.replication.hashes.MemberHash;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Asks other members over their peer ports for the cluster's members, versions and hashes. Blocks,
 * so use it only at start or on background threads.
 */
public final class RemoteCluster {
    private static final int RESPONSE_BYTES_MAX = 1 << 20;

    /**
     * A cluster, as described by one of its members.
     *
     * @param clusterId its id
     * @param members its members
     */
    public record ClusterDescription(long clusterId, List<ClusterMember> members) {}

    /**
     * The versions that a member reports.
     *
     * @param server its own version
     * @param cluster the cluster version, or {@code not_decided}
     * @param highest the highest version that it can run as without a restart
     */
    public record MemberVersions(String server, String cluster, String highest) {}

    private final PeerHttp http;

    /**
     * @param http sends the requests
     */
    public RemoteCluster(PeerHttp http) {
        this.http = http;
    }

    /** Returns the first description from any of the URLs; null if there is none. */
    public @Nullable ClusterDescription describe(List<String> urls, long timeoutNanos)
            throws InterruptedException {
        for (String url : urls) {
            PeerHttp.Response response = get(url, "/members", timeoutNanos);
            if (response == null || response.status() != 200) {
                continue;
            }
            try {
                long clusterId = MemberIds.parse(response.headers().get(PeerHeaders.CLUSTER, ""));
                List<ClusterMember> members = MemberJson.readList(response.text());
                if (!members.isEmpty()) {
                    return new ClusterDescription(clusterId, members);
                }
            } catch (IllegalArgumentException _) {
                // Invalid response; try the next URL.
            }
        }
        return null;
    }

    /** The versions that a member reports; null if it cannot be reached. */
    public @Nullable MemberVersions versions(List<String> urls, long timeoutNanos)
            throws InterruptedException {
        for (String url : urls) {
            PeerHttp.Response response = get(url, "/version", timeoutNanos);
            if (response == null || response.status() != 200) {
                continue;
            }
            try {
                JsonObject json = JsonParser.parseString(response.text()).getAsJsonObject();
                if (!json.has("etcdserver") || !json.has("etcdcluster")) {
                    continue;
                }
                return new MemberVersions(
                        json.get("etcdserver").getAsString(),
                        json.get("etcdcluster").getAsString(),
                        json.get(json.has("highest") ? "highest" : "etcdserver").getAsString());
            } catch (JsonParseException | IllegalStateException | UnsupportedOperationException _) {
                // Invalid response; try the next URL.
            }
        }
        return null;
    }

    /** The highest version that a member can run as; null if it cannot be reached. */
    public @Nullable String highestVersion(List<String> urls, long timeoutNanos)
            throws InterruptedException {
        MemberVersions versions = versions(urls, timeoutNanos);
        return versions == null ? null : versions.highest();
    }

    /** Whether a downgrade is in progress, according to a member; null if it cannot be reached. */
    public @Nullable Boolean isDowngradeEnabled(List<String> urls, long timeoutNanos)
            throws InterruptedException {
        for (String url : urls) {
            PeerHttp.Response response = get(url, "/downgrade/enabled", timeoutNanos);
            if (response != null && response.status() == 200) {
                return response.text().equals("true");
            }
        }
        return null;
    }

    /**
     * Whether the member at one of the URLs proves that this cluster has a quorum. etcd and Plinth
     * both make a linearizable read before they say whether a downgrade is in progress. All URLs
     * are asked at once, because those of lost machines take the whole timeout.
     */
    public boolean hasQuorum(List<String> urls, long clusterId, long timeoutNanos) {
        return urls.stream()
                .map(url -> provesQuorum(url, MemberIds.text(clusterId), timeoutNanos))
                .toList()
                .stream()
                .anyMatch(CompletableFuture::join);
    }

    private CompletableFuture<Boolean> provesQuorum(String url, String cluster, long timeoutNanos) {
        try {
            return http.get(
                            PeerUrl.of(url),
                            "/downgrade/enabled",
                            _ -> {},
                            timeoutNanos,
                            RESPONSE_BYTES_MAX)
                    .orTimeout(timeoutNanos, TimeUnit.NANOSECONDS)
                    .handle((response, failure) ->
                            failure == null
                                    && response.status() == 200
                                    && cluster.equals(response.headers().get(PeerHeaders.CLUSTER)));
        } catch (IllegalArgumentException _) {
            return CompletableFuture.completedFuture(false);
        }
    }

    /** The hash of a member's keys at a revision; null if it has none or cannot be reached. */
    public @Nullable MemberHash hash(
            ClusterMember member, long clusterId, long revision, long timeoutNanos)
            throws InterruptedException {
        byte[] body = ("{\"revision\":" + revision + "}").getBytes(StandardCharsets.UTF_8);
        for (String url : member.peerUrls()) {
            try {
                PeerHttp.Response response =
                        http.get(
                                        PeerUrl.of(url),
                                        HashEndpoint.PATH,
                                        Unpooled.wrappedBuffer(body),
                                        headers ->
                                                headers.set(
                                                        PeerHeaders.CLUSTER,
                                                        MemberIds.text(clusterId)),
                                        timeoutNanos,
                                        RESPONSE_BYTES_MAX)
                                .get(timeoutNanos, TimeUnit.NANOSECONDS);
                if (response.status() == 200) {
                    JsonObject json = JsonParser.parseString(response.text()).getAsJsonObject();
                    return new MemberHash(
                            member.id(),
                            numberOrZero(json.getAsJsonObject("header"), "revision"),
                            numberOrZero(json, "hash"),
                            numberOrZero(json, "compact_revision"));
                }
            } catch (ExecutionException
                    | TimeoutException
                    | JsonParseException
                    | IllegalStateException
                    | IllegalArgumentException
                    | ClassCastException
                    | UnsupportedOperationException _) {
                // Unreachable, or an invalid response; try the next URL.
            }
        }
        return null;
    }

    private static long numberOrZero(@Nullable JsonObject json, String name) {
        return json == null || !json.has(name) ? 0 : json.get(name).getAsLong();
    }

    private PeerHttp.@Nullable Response get(String url, String path, long timeoutNanos)
            throws InterruptedException {
        try {
            return http.get(PeerUrl.of(url), path, _ -> {}, timeoutNanos, RESPONSE_BYTES_MAX)
                    .get(timeoutNanos, TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException | IllegalArgumentException e) {
            return null;
        }
    }
}
