package dev.plinth.steward;

import com.google.gson.JsonObject;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.steward.repair.Rejoin;
import dev.plinth.steward.repair.Repairs;
import dev.plinth.steward.survey.Peers;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.ReportJson;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The steward's routes on the peer port. Any thread.
 *
 * <pre>
 *  GET  /plinth/state            the {@link Report} of this process's state
 *  POST /plinth/members/rejoin   {"peerURLs": [...]}; returns the members, including the new one
 *                                {"listOnly":true}; returns the members after a linearizable read
 *
 *  For members of release 0.3.0:
 *  GET  /plinth/autopilot, /plinth/pod   the same report
 *  GET  /plinth/members/repair           "rejoin" from a damaged member
 *  POST /plinth/members/vote/ID          the leader makes a repaired learner a voter
 * </pre>
 *
 * <p>Anyone may call these routes, because the steward does not trust a POST. It asks the affected
 * member at that member's own peer URLs, and acts only on the answer. That works without TLS, and
 * needs no secret that a damaged disk could lose.
 *
 * @param podUrl null unless this is a pod of a StatefulSet
 * @param repairs null without {@code --auto-repair}, and while there is no member
 */
public record StewardRoutes(
        Supplier<Report> reports, @Nullable String podUrl, @Nullable Repairs repairs) {
    static final Set<PeerRoute> ALL =
            Set.of(
                    PeerRoute.STATE,
                    PeerRoute.REJOIN,
                    PeerRoute.AUTOPILOT,
                    PeerRoute.POD,
                    PeerRoute.REPAIR,
                    PeerRoute.VOTE);

    public CompletableFuture<Peers.Response> respond(PeerRoute route, String path, String body) {
        if (repairs != null && route == PeerRoute.REJOIN) {
            return repairs.handleRejoinRequest(body);
        }
        if (repairs != null && route == PeerRoute.VOTE) {
            return repairs.handlePromotionRequest(path.substring(path.lastIndexOf('/') + 1));
        }
        return CompletableFuture.completedFuture(respondWithReport(route, reports.get()));
    }

    private Peers.Response respondWithReport(PeerRoute route, Report report) {
        JsonObject json = ReportJson.write(report, podUrl);
        return switch (report) {
            case Report _ when route == PeerRoute.STATE -> ok(json);
            // Of the routes of release 0.3.0, a damaged member serves only REPAIR. Its report names
            // the member id that it asks for. On POD, that id would make release 0.3.0 conclude
            // that the pod has lost its former member.
            case Report.Damaged _ when route == PeerRoute.REPAIR ->
                    new Peers.Response(200, ReportJson.REJOIN);
            case Report _ when route == PeerRoute.POD && !(report instanceof Report.Damaged) ->
                    ok(json);
            case Report.Running _ when route == PeerRoute.AUTOPILOT -> {
                // Release 0.3.0 reads at most 4 KiB here.
                json.remove("members");
                json.remove("removed");
                json.remove("stored");
                json.remove("waits");
                yield ok(json);
            }
            default -> refusal(report);
        };
    }

    private static Peers.Response ok(JsonObject json) {
        return new Peers.Response(200, json.toString());
    }

    /** The response to a request that a process in this state cannot serve. */
    static Peers.Response refusal(Report report) {
        return switch (report) {
            case Report.Waiting _ -> new Peers.Response(503, "this pod is not a member yet");
            case Report.Damaged _ -> new Peers.Response(503, Rejoin.REFUSAL);
            case Report.Running _, Report.Foreign _ ->
                    new Peers.Response(404, "this member needs no repair");
        };
    }
}
