package dev.plinth.tools.ctl;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmResponse;
import dev.plinth.api.etcdserverpb.DefragmentRequest;
import dev.plinth.api.etcdserverpb.DowngradeRequest;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.MoveLeaderRequest;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.GoNumbers;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.replication.versions.Upgrades;
import dev.plinth.text.GoDuration;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.diagnostics.MainStoreNote;
import io.grpc.Deadline;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/**
 * The commands {@code alarm}, {@code defrag}, {@code move-leader}, {@code upgrade} and {@code
 * downgrade}. The first three cover only the main store, so a {@link MainStoreNote} tells the user
 * if the cluster also has keyspaces.
 */
record MaintenanceCommands(CtlContext context) {
    // ---------------------------------------------------------------- alarm

    Command alarm() {
        return new Command("alarm <subcommand>", "Alarm related commands")
                .add(
                        new Command("disarm", "Disarms all alarms").does(this::disarm),
                        new Command("list", "Lists all alarms").does(this::listAlarms));
    }

    private void listAlarms(ParsedFlags flags) throws ToolFailure {
        flags.requireNoArguments("alarm list command accepts no arguments");
        context.runUnary(
                flags,
                session -> {
                    session.printer().alarms(fetchAlarms(session));
                    MainStoreNote.printForCluster(
                            session.client(),
                            session.console(),
                            MainStoreNote.ADVICE_KEYSPACE_STATUS);
                });
    }

    private static AlarmResponse fetchAlarms(CtlSession session) throws CallFailure {
        return session.call(MaintenanceGrpc.getAlarmMethod(), AlarmRequest.getDefaultInstance());
    }

    private void disarm(ParsedFlags flags) throws ToolFailure {
        flags.requireNoArguments("alarm disarm command accepts no arguments");
        context.runUnary(
                flags,
                session -> {
                    AlarmResponse.Builder disarmed = AlarmResponse.newBuilder();
                    for (AlarmMember alarm : fetchAlarms(session).getAlarmsList()) {
                        AlarmRequest request =
                                AlarmRequest.newBuilder()
                                        .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                                        .setMemberID(alarm.getMemberID())
                                        .setAlarm(alarm.getAlarm())
                                        .build();
                        disarmed.addAllAlarms(
                                session.call(MaintenanceGrpc.getAlarmMethod(), request)
                                        .getAlarmsList());
                    }
                    session.printer().alarms(disarmed.build());
                    MainStoreNote.printForCluster(
                            session.client(),
                            session.console(),
                            "For one of them, run plinth ctl keyspace disarm NAME.");
                });
    }

    // ---------------------------------------------------------------- defrag

    Command defrag() {
        return new Command(
                        "defrag",
                        "Defragments the storage of the etcd members with given endpoints")
                .flags(ClusterEndpoints.CLUSTER)
                .does(this::runDefrag);
    }

    private void runDefrag(ParsedFlags flags) throws ToolFailure {
        ClientSettings settings = context.settings(flags);
        context.output(flags); // refuses an unknown --write-out, though no result uses it
        context.signals().exitImmediatelyOnSignal();
        boolean isFailed = false;
        MainStoreNote keyspacesNote = new MainStoreNote();
        for (String endpoint : ClusterEndpoints.of(flags, settings)) {
            long start = System.nanoTime();
            try (EtcdClient client =
                    EtcdClient.connect(settings.withEndpoints(List.of(endpoint)))) {
                start = System.nanoTime(); // the login does not count
                client.call(
                        MaintenanceGrpc.getDefragmentMethod(),
                        DefragmentRequest.getDefaultInstance(),
                        Deadline.after(flags.nanos("command-timeout"), TimeUnit.NANOSECONDS));
                context.console()
                        .println(
                                "Finished defragmenting etcd member[%s]. took %s"
                                        .formatted(endpoint, formatElapsed(start)));
                context.console().flush();
                var _ = keyspacesNote.fetchStatus(client);
            } catch (CallFailure e) {
                context.console()
                        .error(
                                "Failed to defragment etcd member[%s]. took %s. (%s)"
                                        .formatted(endpoint, formatElapsed(start), e.text()));
                isFailed = true;
            }
        }
        keyspacesNote.printIfNeeded(context.console(), MainStoreNote.ADVICE_ENDPOINTS);
        if (isFailed) {
            throw ToolFailure.silent(ToolFailure.ERROR);
        }
    }

    private static String formatElapsed(long startNanos) {
        return GoDuration.format(System.nanoTime() - startNanos);
    }

    // ---------------------------------------------------------------- move-leader

    Command moveLeader() {
        return new Command(
                        "move-leader <transferee-member-id>",
                        "Transfers leadership to another etcd cluster member.")
                .does(this::runMoveLeader);
    }

    private void runMoveLeader(ParsedFlags flags) throws ToolFailure {
        long target;
        try {
            target =
                    GoNumbers.parseUint(
                            flags.onlyArgument("move-leader command needs 1 argument"),
                            /* base= */ 16);
        } catch (CommandFailure e) {
            throw ToolFailure.badArguments(String.valueOf(e.getMessage()));
        }
        context.runUnary(
                flags,
                session -> {
                    for (String endpoint : session.client().settings().endpoints()) {
                        ClientSettings endpointSettings =
                                session.client().settings().withEndpoints(List.of(endpoint));
                        try (EtcdClient client = EtcdClient.connect(endpointSettings)) {
                            if (transferIfLeader(session, client, target)) {
                                return;
                            }
                        }
                    }
                    throw ToolFailure.badArguments(
                            "no leader endpoint given at ["
                                    + String.join(" ", session.client().settings().endpoints())
                                    + "]");
                });
    }

    /** Asks a member to transfer its leadership. Returns false if it does not lead. */
    private static boolean transferIfLeader(CtlSession session, EtcdClient client, long target)
            throws CallFailure, ToolFailure {
        StatusResponse status =
                client.call(
                        MaintenanceGrpc.getStatusMethod(),
                        StatusRequest.getDefaultInstance(),
                        session.deadline());
        long memberId = status.getHeader().getMemberId();
        if (status.getLeader() != memberId) {
            return false;
        }
        MoveLeaderRequest request = MoveLeaderRequest.newBuilder().setTargetID(target).build();
        session.printer()
                .moveLeader(
                        memberId,
                        target,
                        client.call(
                                MaintenanceGrpc.getMoveLeaderMethod(),
                                request,
                                session.deadline()));
        MainStoreNote keyspacesNote = new MainStoreNote();
        var _ = keyspacesNote.recordKeyspaceCount(status);
        keyspacesNote.printIfNeeded(
                session.console(), "Their leaders spread over the members by themselves.");
        return true;
    }

    // ---------------------------------------------------------------- upgrade

    Command upgrade() {
        return new Command(
                        "upgrade <TARGET_VERSION>",
                        "Raises the cluster's version, such as to 3.7. An older etcd then refuses"
                                + " the data")
                .does(this::runUpgrade);
    }

    private void runUpgrade(ParsedFlags flags) throws ToolFailure {
        // An upgrade uses the Downgrade call, with an action that only Plinth knows.
        DowngradeRequest request =
                DowngradeRequest.newBuilder()
                        .setActionValue(Upgrades.UPGRADE_ACTION)
                        .setVersion(targetVersion(flags))
                        .build();
        String majorMinor = request.getVersion().replaceFirst("v?(\\d+\\.\\d+).*", "$1");
        context.runUnary(
                flags,
                session -> {
                    try {
                        session.printer()
                                .upgrade(
                                        majorMinor,
                                        session.call(
                                                MaintenanceGrpc.getDowngradeMethod(), request));
                    } catch (CallFailure e) {
                        if (e.text().contains("etcdserver: unknown method")) {
                            throw ToolFailure.error(
                                    "this endpoint is etcd or an older Plinth, which has no upgrade"
                                            + " command; replace that member first");
                        }
                        throw e;
                    }
                });
    }

    // ---------------------------------------------------------------- downgrade

    Command downgrade() {
        return new Command("downgrade <subcommand>", "Downgrade related commands")
                .add(
                        new Command("cancel", "Cancel the ongoing downgrade action to cluster")
                                .does(flags ->
                                        callDowngrade(
                                                flags,
                                                DowngradeRequest.DowngradeAction.CANCEL,
                                                /* version= */ "")),
                        new Command(
                                        "enable <TARGET_VERSION>",
                                        "Start a downgrade action to cluster")
                                .does(flags ->
                                        callDowngrade(
                                                flags,
                                                DowngradeRequest.DowngradeAction.ENABLE,
                                                targetVersion(flags))),
                        new Command(
                                        "validate <TARGET_VERSION>",
                                        "Validate downgrade capability before starting downgrade")
                                .does(flags ->
                                        callDowngrade(
                                                flags,
                                                DowngradeRequest.DowngradeAction.VALIDATE,
                                                targetVersion(flags))));
    }

    private static String targetVersion(ParsedFlags flags) throws ToolFailure {
        if (flags.arguments().isEmpty()) {
            throw ToolFailure.badArguments("TARGET_VERSION not provided");
        }
        if (flags.arguments().size() > 1) {
            throw ToolFailure.badArguments("too many arguments");
        }
        return flags.arguments().getFirst();
    }

    private void callDowngrade(
            ParsedFlags flags, DowngradeRequest.DowngradeAction action, String version)
            throws ToolFailure {
        DowngradeRequest request =
                DowngradeRequest.newBuilder().setAction(action).setVersion(version).build();
        context.runUnary(
                flags,
                session ->
                        session.printer()
                                .downgrade(
                                        action.name().toLowerCase(Locale.ROOT),
                                        session.call(
                                                MaintenanceGrpc.getDowngradeMethod(), request)));
    }
}
