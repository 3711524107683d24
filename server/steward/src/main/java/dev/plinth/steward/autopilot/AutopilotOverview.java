package dev.plinth.steward.autopilot;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.steward.survey.AutopilotStatus;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Peers;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Reports;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Collects the state of all members' autopilots, which do routine maintenance. It works even if
 * this member runs no autopilot, and needs no quorum. Any thread.
 */
public record AutopilotOverview(
        Supplier<LocalState> localState, Supplier<Report> ownReport, Peers peers) {

    /** Asks all members for their reports, and completes with their states, sorted by name. */
    public CompletionStage<List<AutopilotStatus.Member>> members() {
        LocalState here = localState.get();
        return Reports.ask(peers, here.otherUrls())
                .thenApply(reports ->
                        here.members().stream()
                                .sorted(Comparator.comparing(ClusterMember::name))
                                .map(each ->
                                        describe(
                                                each,
                                                each.id() == here.selfId()
                                                        ? ownReport.get()
                                                        : reports.at(each.peerUrls())))
                                .toList());
    }

    private static AutopilotStatus.Member describe(ClusterMember member, @Nullable Report report) {
        String id = MemberIds.text(member.id());
        // A foreign member responds, but has no report, for example because it runs etcd.
        AutopilotStatus.State stateWithoutReport =
                report instanceof Report.Foreign
                        ? AutopilotStatus.State.OFF
                        : AutopilotStatus.State.UNREACHABLE;
        if (report instanceof Report.Running running && running.memberId() == member.id()) {
            Report.AutopilotInfo autopilot = running.autopilot();
            List<String> notes = new ArrayList<>();
            running.waitReasons().forEach(wait -> notes.add(AutopilotStatus.WAITS + wait));
            if (autopilot != null) {
                notes.addAll(autopilot.notes());
            }
            return new AutopilotStatus.Member(
                    id,
                    member.name(),
                    autopilot == null ? AutopilotStatus.State.OFF : autopilot.state(),
                    notes);
        }
        return new AutopilotStatus.Member(id, member.name(), stateWithoutReport, List.of());
    }
}
