package dev.plinth.tools.diagnostics;

import com.google.protobuf.StringValue;
import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.steward.survey.AutopilotStatus;
import dev.plinth.steward.survey.AutopilotStatus.Member;
import dev.plinth.steward.survey.AutopilotStatus.State;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.print.Table;
import io.grpc.MethodDescriptor;
import java.util.List;
import java.util.Map;

/**
 * Runs {@code plinth ctl autopilot status}, {@code pause} and {@code resume}. The autopilot is the
 * members' automatic maintenance. This class calls only one member, whose response has the state of
 * all members.
 */
public final class AutopilotControl {
    private final ParsedFlags flags;
    private final Console console;
    private final ResultFormat layout;

    /** Tells the user that the output leaves out the keyspaces, if the cluster has any. */
    private final MainStoreNote mainStoreNote = new MainStoreNote();

    /** Checks the flags. */
    public AutopilotControl(ParsedFlags flags, Console console) throws ToolFailure {
        this.flags = flags;
        this.console = console;
        this.layout = ResultFormat.of(flags);
    }

    /** Runs the subcommand that the flags belong to. */
    public void run(ClientSettings settings) throws ToolFailure {
        String command = flags.command().name();
        AutopilotStatus status =
                callMember(
                        settings,
                        switch (command) {
                            case "pause" -> InsightCalls.AUTOPILOT_PAUSE;
                            case "resume" -> InsightCalls.AUTOPILOT_RESUME;
                            default -> InsightCalls.AUTOPILOT_STATUS;
                        });
        if (layout == ResultFormat.JSON) {
            console.println(ResultFormat.json(status));
        } else if (command.equals("status")) {
            console.println(summary(status));
            console.print(layout == ResultFormat.TABLE ? table(status) : lines(status));
        } else {
            // The other members may not have applied the change yet, but will before their next
            // action.
            console.println(
                    command.equals("pause")
                            ? "Autopilot is paused. An action that has begun still runs to its end."
                            : "Autopilot is resumed.");
        }
        mainStoreNote.printIfNeeded(console, MainStoreNote.ADVICE_KEYSPACE_FLAG);
        List<String> ignoringPause =
                status.members().stream()
                        .filter(member -> member.state() == State.ALWAYS_ACTIVE)
                        .map(AutopilotControl::name)
                        .toList();
        if (command.equals("pause") && !ignoringPause.isEmpty()) {
            throw ToolFailure.error(
                    "these members run an earlier release, and go on acting until you upgrade them"
                            + " or remove --autopilot: "
                            + String.join(", ", ignoringPause));
        }
    }

    private AutopilotStatus callMember(
            ClientSettings settings, MethodDescriptor<StringValue, StringValue> method)
            throws ToolFailure {
        try (EtcdClient client = EtcdClient.connect(settings)) {
            AutopilotStatus status =
                    MemberRequests.callStore(
                            client,
                            flags,
                            method,
                            Map.of(),
                            MemberRequests.deadline(flags, /* moreMillis= */ 0),
                            AutopilotStatus.class);
            if (status == null) {
                throw ToolFailure.error(
                        "this endpoint is etcd, a proxy or an older Plinth, which has no autopilot"
                                + " command; use the endpoint of another member");
            }
            // Find out whether there are keyspaces that this status leaves out. Pause and resume
            // need no such note, because they apply to all stores.
            if (flags.command().name().equals("status") && !flags.isGiven("keyspace")) {
                var _ = mainStoreNote.fetchStatus(client);
            }
            return status;
        } catch (CallFailure e) {
            throw ToolFailure.error(ResultFormat.escape(e.text()));
        }
    }

    private static String summary(AutopilotStatus status) {
        String since = status.pausedSince();
        if (since != null) {
            return "Autopilot is paused since " + ResultFormat.escape(since) + ".";
        }
        if (status.members().stream().anyMatch(member -> member.state() == State.PAUSED)) {
            return "Autopilot is paused.";
        }
        return status.members().stream().allMatch(member -> member.state() == State.OFF)
                ? "No member runs with --autopilot."
                : "Autopilot is not paused.";
    }

    private static String lines(AutopilotStatus status) {
        StringBuilder text = new StringBuilder();
        for (Member member : status.members()) {
            text.append(name(member)).append(": ").append(state(member)).append('\n');
            member.notes().forEach(note -> text.append("  " + ResultFormat.escape(note) + "\n"));
        }
        return text.toString();
    }

    private static String table(AutopilotStatus status) {
        return Table.draw(
                List.of("member", "autopilot", "notes"),
                status.members().stream()
                        .map(member ->
                                List.of(
                                        name(member),
                                        state(member),
                                        ResultFormat.escape(String.join(". ", member.notes()))))
                        .toList());
    }

    private static String name(Member member) {
        return ResultFormat.showEnds(
                ResultFormat.escape(member.name().isEmpty() ? member.id() : member.name()));
    }

    private static String state(Member member) {
        return switch (member.state()) {
            case ACTIVE -> "active";
            case PAUSED -> "paused";
            case ALWAYS_ACTIVE -> "active, in a release that ignores a pause";
            case OFF -> "off";
            case UNREACHABLE -> "does not respond";
            case null -> "unknown";
        };
    }
}
