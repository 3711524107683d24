package dev.plinth.steward.autopilot;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.steward.survey.AutopilotStatus;
import java.time.Instant;

/**
 * Serves the calls that show, pause and resume the cluster's autopilots. A pause or resumption goes
 * through the log as a special alarm request, so that every member applies it.
 */
public final class AutopilotService {

    private final ServiceContext context;
    private final MemberState state;
    private final AutopilotOverview overview;

    private AutopilotService(ServiceContext context, AutopilotOverview overview) {
        this.context = context;
        this.state = context.state();
        this.overview = overview;
    }

    /** Serves the calls of {@code ctl autopilot} at this member. */
    public static void attach(RunningMember member, AutopilotOverview overview) {
        AutopilotService service = new AutopilotService(member.services(), overview);
        member.serve(InsightCalls.AUTOPILOT_STATUS, (_, call) -> service.respondWithStatus(call));
        member.serve(InsightCalls.AUTOPILOT_PAUSE, (_, call) -> service.pause(call));
        member.serve(
                InsightCalls.AUTOPILOT_RESUME,
                (_, call) -> service.propose(AlarmStore.autopilotResumeRequest(), call));
    }

    private void pause(UnaryCall call) {
        Instant now = Instant.ofEpochMilli(context.measurements().clock().wallMillis());
        propose(AlarmStore.autopilotPauseRequest(now), call);
    }

    private void propose(AlarmRequest change, UnaryCall call) {
        new InternalProposer(state.member())
                .propose(
                        InternalRaftRequest.ALARM_FIELD_NUMBER,
                        change,
                        refusal -> {
                            if (refusal == null) {
                                // This callback runs on the apply loop, which must not be held up.
                                context.threads()
                                        .background()
                                        .execute(() -> respondWithStatus(call));
                            } else {
                                call.refuse(refusal);
                            }
                        });
    }

    private void respondWithStatus(UnaryCall call) {
        Instant since = state.alarms().autopilotPausedSince();
        var _ =
                overview.members()
                        .thenApply(members ->
                                new AutopilotStatus(
                                        since == null ? null : since.toString(), members))
                        .thenApply(status -> ResponseBody.of(InsightCalls.encode(status)))
                        .whenComplete((body, failure) -> {
                            if (failure == null) {
                                call.respond(EncodedResponse.withoutHeader(body));
                            } else {
                                call.refuse(RefusedException.of(failure));
                            }
                        });
    }
}
