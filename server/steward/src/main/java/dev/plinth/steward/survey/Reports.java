package dev.plinth.steward.survey;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.state.cluster.ClusterMember;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/**
 * The reports that other processes have given at their peer URLs, and the methods that collect
 * them.
 *
 * @param byUrl the reports, sorted by URL so that a logged reason names the same member each time.
 *     The map lacks the URLs at which nobody has responded with a report
 */
public record Reports(Map<String, Report> byUrl) {
    /** How long one request waits. */
    public static final long TIMEOUT_NANOS = 2_000_000_000L;

    /**
     * Release 0.3.0 has no route for the whole report. It has one route for each feature, and each
     * gives a part of the report.
     */
    private static final List<PeerRoute> EARLIER_ROUTES =
            List.of(PeerRoute.POD, PeerRoute.AUTOPILOT, PeerRoute.REPAIR);

    /** Asks at all these URLs at the same time. Never fails. */
    public static CompletableFuture<Reports> ask(Peers peers, Collection<String> urls) {
        Map<String, Report> reports = new ConcurrentSkipListMap<>();
        return CompletableFuture.allOf(
                        urls.stream()
                                .distinct()
                                .map(url -> ask(peers, url).thenAccept(it -> reports.put(url, it)))
                                .toArray(CompletableFuture<?>[]::new))
                // A failed request only leaves its URL out, and needs no log line: the rules name
                // the silent members, and TLS logs its own failures.
                .handle((_, _) -> new Reports(reports));
    }

    /**
     * Asks like {@link #ask(Peers, Collection)}, for a member that may have stopped applying
     * entries. Such a member does not know the members that were added since, so this also asks
     * those that the others list.
     */
    public static CompletableFuture<Reports> askIncludingNewMembers(
            Peers peers, Collection<String> urls, Report.Running own) {
        return ask(peers, urls)
                .thenCompose(first -> {
                    List<String> newUrls =
                            first.running().stream()
                                    .filter(other -> other.clusterId() == own.clusterId())
                                    .flatMap(other -> other.members().stream())
                                    .filter(member -> member.id() != own.memberId())
                                    .filter(member -> !own.removedIds().contains(member.id()))
                                    .flatMap(member -> member.peerUrls().stream())
                                    .filter(url -> !urls.contains(url))
                                    .toList();
                    return ask(peers, newUrls).thenApply(first::mergedWith);
                });
    }

    private Reports mergedWith(Reports more) {
        Map<String, Report> all = new TreeMap<>(byUrl);
        all.putAll(more.byUrl);
        return new Reports(all);
    }

    private static CompletableFuture<Report> ask(Peers peers, String url) {
        return peers.send(url, PeerRoute.STATE, /* body= */ null, TIMEOUT_NANOS)
                .thenCompose(response ->
                        response.status() == 200
                                ? CompletableFuture.completedFuture(parseObject(response.text()))
                                : askEarlierRelease(peers, url, response.status() == 404))
                .thenApply(json -> ReportJson.read(json, url));
    }

    /**
     * Asks at the routes of release 0.3.0, and merges their responses. For an etcd, the result is
     * empty.
     *
     * @param isServing whether the process is known to run a member, because it has responded with
     *     404 at {@link PeerRoute#STATE}. If false, the result fails unless one of the old routes
     *     gives a report
     */
    private static CompletableFuture<JsonObject> askEarlierRelease(
            Peers peers, String url, boolean isServing) {
        CompletableFuture<JsonObject> all = CompletableFuture.completedFuture(new JsonObject());
        for (PeerRoute route : EARLIER_ROUTES) {
            all =
                    all.thenCombine(
                            peers.send(url, route, /* body= */ null, TIMEOUT_NANOS),
                            (json, part) -> {
                                if (part.status() == 200 && route == PeerRoute.REPAIR) {
                                    // This route responds with one word instead of JSON.
                                    json.addProperty(ReportJson.WISH, part.text());
                                } else if (part.status() == 200) {
                                    json.asMap().putAll(parseObject(part.text()).asMap());
                                }
                                return json;
                            });
        }
        return all.thenApply(json -> {
            if (json.isEmpty() && !isServing) {
                throw new IllegalStateException("no member runs at " + url);
            }
            return json;
        });
    }

    private static JsonObject parseObject(String text) {
        return JsonParser.parseString(text).getAsJsonObject();
    }

    /** The first report from any of these URLs; null if all are silent. */
    public @Nullable Report at(List<String> urls) {
        return urls.stream().map(byUrl::get).filter(Objects::nonNull).findFirst().orElse(null);
    }

    /** A member's report; null unless the process at its URLs runs this very member. */
    public Report.@Nullable Running of(ClusterMember member) {
        return at(member.peerUrls()) instanceof Report.Running running
                        && running.memberId() == member.id()
                ? running
                : null;
    }

    /** The reports of all running members, whichever cluster they belong to. */
    public List<Report.Running> running() {
        return byUrl.values().stream()
                .filter(Report.Running.class::isInstance)
                .map(Report.Running.class::cast)
                .toList();
    }
}
