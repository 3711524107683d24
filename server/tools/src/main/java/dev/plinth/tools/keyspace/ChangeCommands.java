package dev.plinth.tools.keyspace;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.admin.ChangeRequest;
import dev.plinth.keyspaces.admin.ChangeRequest.Action;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.KeyspaceLookup;
import dev.plinth.keyspaces.admin.MainAccess;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.MemberReport.Detail;
import dev.plinth.keyspaces.admin.Outcome;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.diagnostics.ResultFormat;
import dev.plinth.tools.keyspace.MemberConnections.Response;
import dev.plinth.tools.keyspace.MemberConnections.Survey;
import dev.plinth.tools.util.PreparedSnapshot;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the subcommands of {@code plinth ctl keyspace} that change something: {@code create}, {@code
 * update}, {@code delete}, {@code undelete}, {@code disarm}, {@code repair} and {@code restore}.
 * Each builds a {@link ChangeRequest} from the flags, sends it with a {@link ChangeSubmitter}, and
 * prints the outcome. The <i>coordinator</i> is the member that gets the request and makes the
 * change.
 */
final class ChangeCommands {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final List<String> FLAGS_THAT_NEED_FROM =
            List.of(
                    "to-time",
                    "to-revision",
                    "history",
                    "key-file",
                    "skip-hash-check",
                    "wal-dir",
                    "bump-revision");

    private final Invocation invocation;
    private final ParsedFlags flags;
    private final KeyspaceFlagReader input;
    private final String name;
    private final MemberConnections connections;
    private final ChangeMessages messages;
    private final FollowUpWarnings followUps;

    ChangeCommands(Invocation invocation, MemberConnections connections, ChangeMessages messages) {
        this.invocation = invocation;
        this.flags = invocation.flags();
        this.input = new KeyspaceFlagReader(flags);
        this.name = invocation.keyspaceName();
        this.connections = connections;
        this.messages = messages;
        this.followUps = new FollowUpWarnings(invocation, connections);
    }

    void create() throws CommandFailure, ToolFailure, CallFailure, IOException {
        ChangeRequest.Settings settings =
                new ChangeRequest.Settings(
                        /* before= */ Address.NONE,
                        input.editedAddress(Address.NONE),
                        input.quotaBytes());
        if (settings.address().equals(Address.NONE)) {
            throw new CommandFailure(
                    "clients need a way to reach it: give --port, --server-name or --client-name");
        }
        for (String flag : FLAGS_THAT_NEED_FROM) {
            if (flags.isGiven(flag) && !flags.isGiven("from")) {
                throw new CommandFailure("--" + flag + " needs --from");
            }
        }
        long bump = input.revisionBump(/* min= */ 0);
        Response<MemberReport> coordinator = chooseCoordinator();
        if (flags.isOn("if-missing") && reportIfExists(coordinator, settings)) {
            return;
        }
        ChangeRequest change =
                changeRequest(Action.CREATE, input.id(), settings, /* keepMillis= */ 0);
        ChangeSubmitter submitter = new ChangeSubmitter(invocation, connections, coordinator);
        Outcome outcome;
        try (PreparedSnapshot snapshot = flags.isGiven("from") ? prepareSnapshot() : null) {
            submitter.check(change);
            outcome =
                    snapshot == null
                            ? submitter.submit(change)
                            : submitter.submit(
                                    change,
                                    snapshot.build(name, /* liveRevision= */ 0, bump),
                                    snapshot.bumpedRevision());
        } catch (CallFailure e) {
            // Another caller may have just created it: several pods may run the same script.
            if (flags.isOn("if-missing") && reportIfExists(chooseCoordinator(), settings)) {
                return;
            }
            throw e;
        }
        messages.print(
                "Created keyspace " + name + ".",
                outcome,
                coordinator.document().members(),
                /* showsHowToConnect= */ true);
        followUps.warnOfEarlierClients(coordinator.document(), outcome);
        followUps.warnOfClosedPort(Address.NONE, outcome);
    }

    /**
     * Handles {@code --if-missing}. If the keyspace exists, this prints a message and returns true.
     * If the keyspace is still being created, this first waits until it is active.
     */
    private boolean reportIfExists(
            Response<MemberReport> coordinator, ChangeRequest.Settings wanted)
            throws CallFailure, ToolFailure {
        var deadline = ChangeSubmitter.deadline(flags);
        for (MemberReport report = coordinator.document();
                ;
                report = chooseCoordinator().document()) {
            KeyspaceEntry entry;
            try {
                entry = KeyspaceLookup.findLive(report.keyspaces(), name, /* id= */ "");
            } catch (RefusedException _) {
                return false;
            }
            if (entry.state() == Keyspace.State.ACTIVE) {
                if (!entry.address().equals(wanted.address())
                        || (flags.isGiven("quota") && entry.quotaBytes() != wanted.quotaBytes())) {
                    invocation.warn(
                            "its settings differ from these flags; plinth ctl keyspace update changes them");
                }
                messages.print(
                        "Keyspace " + name + " exists already.",
                        Outcome.unchanged(report.member(), MainAccess.UNCHANGED, entry),
                        report.members(),
                        /* showsHowToConnect= */ true);
                return true;
            }
            if (deadline.isExpired() || Thread.currentThread().isInterrupted()) {
                throw ChangeSubmitter.timeoutFailure(name);
            }
            EtcdClient.pause(POLL_NANOS);
        }
    }

    void update() throws CommandFailure, ToolFailure, CallFailure, RefusedException {
        boolean isMain = name.equals(Catalog.MAIN);
        List<AccessPolicy.Decision> decisions = input.accessDecisions();
        if (decisions.isEmpty()
                && Stream.of("port", "quota", "server-name", "client-name")
                        .flatMap(flag -> Stream.of(flag, "add-" + flag, "remove-" + flag))
                        .noneMatch(flags::isGiven)) {
            throw new CommandFailure("no flag says what to change");
        }
        if (isMain && (flags.isGiven("port") || flags.isGiven("quota"))) {
            throw new CommandFailure(
                    "the main store has the ports of --listen-client-urls, and the quota of --quota-backend-bytes");
        }
        // 0 stands for an unchanged quota.
        long quota = flags.isGiven("quota") ? input.quotaBytes() : 0;
        Response<MemberReport> coordinator = chooseCoordinator();
        MemberReport report = coordinator.document();
        if (isMain && !decisions.isEmpty() && report.access() == null) {
            throw ToolFailure.error(
                    coordinator.endpoint()
                            + " runs Plinth 0.4.0, which knows neither --admit nor --older-members; upgrade it first");
        }
        Address before = report.main();
        if (!isMain) {
            KeyspaceEntry entry = KeyspaceLookup.findLive(report.keyspaces(), name, /* id= */ "");
            before = entry.address();
            quota = quota == 0 ? entry.quotaBytes() : quota;
        }
        Address after = isMain ? input.editedAddress(before) : input.editedKeyspaceAddress(before);
        ChangeRequest change =
                changeRequest(
                        Action.UPDATE,
                        /* id= */ "",
                        new ChangeRequest.Settings(before, after, quota, decisions),
                        /* keepMillis= */ 0);
        ChangeSubmitter submitter = new ChangeSubmitter(invocation, connections, coordinator);
        if (!after.equals(before) || !decisions.isEmpty()) {
            submitter.check(change);
        }
        Outcome outcome = submitter.submit(change);
        if (isMain) {
            messages.printMain(after, outcome);
        } else {
            messages.print(
                    "Updated keyspace " + name + ".",
                    outcome,
                    report.members(),
                    /* showsHowToConnect= */ true);
            followUps.warnOfClosedPort(before, outcome);
            if (flags.isGiven("quota")) {
                followUps.warnOfRefusedPuts(coordinator.endpoint(), outcome);
            }
        }
    }

    void delete() throws CommandFailure, ToolFailure, CallFailure, RefusedException, IOException {
        long keepMillis = input.keepMillis();
        rejectMainStore();
        Response<MemberReport> coordinator = chooseCoordinator();
        KeyspaceEntry entry =
                KeyspaceLookup.findForDeletion(
                        coordinator.document().keyspaces(), name, input.id());
        invocation.confirm(
                "This deletes keyspace "
                        + name
                        + (keepMillis == 0
                                ? " for good."
                                : ". Its files stay for " + flags.text("keep") + "."));
        // Send the ID, because another keyspace may have taken the name while the user was
        // confirming.
        Outcome outcome =
                new ChangeSubmitter(invocation, connections, coordinator)
                        .submit(
                                changeRequest(
                                        Action.DELETE,
                                        entry.id(),
                                        /* settings= */ null,
                                        keepMillis));
        // former() is the deleted keyspace.
        boolean isKept = keepMillis > 0 && outcome.former() != null;
        messages.print(
                "Deleted keyspace " + name + (isKept ? "." : ". The members remove its files now."),
                isKept ? outcome : withoutFormerKeyspace(outcome),
                coordinator.document().members(),
                /* showsHowToConnect= */ false);
    }

    /**
     * Removes the deleted or replaced keyspace from an outcome, so that no message says that its
     * files are kept.
     */
    private static Outcome withoutFormerKeyspace(Outcome outcome) {
        return new Outcome(
                outcome.member(),
                outcome.access(),
                outcome.keyspace(),
                /* former= */ null,
                /* formerFiles= */ null,
                outcome.isStarting(),
                outcome.gains());
    }

    void undelete() throws CommandFailure, ToolFailure, CallFailure {
        rejectMainStore();
        Response<MemberReport> coordinator = chooseCoordinator();
        ChangeRequest change =
                changeRequest(
                        Action.UNDELETE, input.id(), /* settings= */ null, /* keepMillis= */ 0);
        ChangeSubmitter submitter = new ChangeSubmitter(invocation, connections, coordinator);
        submitter.check(change);
        Outcome outcome = submitter.submit(change);
        messages.print(
                "Brought keyspace " + name + " back.",
                outcome,
                coordinator.document().members(),
                /* showsHowToConnect= */ true);
        followUps.warnOfEarlierClients(coordinator.document(), outcome);
    }

    void disarm() throws CommandFailure, ToolFailure, CallFailure, RefusedException {
        rejectMainStore();
        Survey<MemberReport> survey =
                connections.collectReports(new MemberReport.Request(name, Detail.REPLICAS));
        String id = liveKeyspace(survey).id();
        // Choose a member whose replica knows a leader. The replica that has caused the alarm may
        // have stopped.
        Response<MemberReport> coordinator =
                survey.responses().values().stream()
                        .filter(response ->
                                replicas(response, id)
                                        .anyMatch(replica -> !replica.leader().isEmpty()))
                        .findFirst()
                        .orElseThrow(() ->
                                ToolFailure.error(
                                        "no replica has a leader; see plinth ctl keyspace status "
                                                + name));
        messages.print(
                "Keyspace " + name + " has no alarm now.",
                new ChangeSubmitter(invocation, connections, coordinator)
                        .submit(
                                changeRequest(
                                        Action.DISARM,
                                        id,
                                        /* settings= */ null,
                                        /* keepMillis= */ 0)),
                survey.members(),
                /* showsHowToConnect= */ false);
    }

    void repair() throws CommandFailure, ToolFailure, CallFailure, RefusedException {
        rejectMainStore();
        Survey<MemberReport> survey =
                connections.collectReports(new MemberReport.Request(name, Detail.REPLICAS));
        String id = liveKeyspace(survey).id();
        MemberReport.Member member =
                flags.isGiven("member")
                        ? memberNamedByFlag(survey)
                        : memberWithStoppedReplica(survey, id);
        Response<MemberReport> memberResponse = survey.responses().get(member.id());
        if (memberResponse == null) {
            throw CallFailure.local(
                    "cannot reach member "
                            + MemberConnections.name(member)
                            + ": "
                            + survey.failures().get(member.id()));
        }
        messages.print(
                "Member %s replaces its replica. Follow that with plinth ctl keyspace status %s"
                        .formatted(MemberConnections.name(member), name),
                new ChangeSubmitter(invocation, connections, memberResponse)
                        .submit(
                                changeRequest(
                                        Action.REPAIR,
                                        id,
                                        /* settings= */ null,
                                        /* keepMillis= */ 0)),
                survey.members(),
                /* showsHowToConnect= */ false);
    }

    private MemberReport.Member memberNamedByFlag(Survey<MemberReport> survey) throws ToolFailure {
        String typed = flags.text("member");
        List<MemberReport.Member> found =
                survey.members().stream()
                        .filter(one ->
                                one.name().equals(typed)
                                        || one.id().equals(KeyspaceFlagReader.normalizeId(typed)))
                        .toList();
        if (found.size() != 1) {
            throw ToolFailure.error(
                    "--member \"%s\" names %s; see plinth ctl member list"
                            .formatted(
                                    ResultFormat.escape(typed),
                                    found.isEmpty() ? "no member" : "several members"));
        }
        return found.getFirst();
    }

    /** Returns the member whose replica has stopped. Throws unless there is exactly one. */
    private MemberReport.Member memberWithStoppedReplica(Survey<MemberReport> survey, String id)
            throws ToolFailure {
        List<MemberReport.Member> stopped =
                survey.members().stream()
                        .filter(member ->
                                replicas(survey.responses().get(member.id()), id)
                                        .anyMatch(replica ->
                                                replica.role() == ReplicaReport.Role.STOPPED))
                        .toList();
        if (stopped.size() != 1) {
            throw ToolFailure.error(
                    "%s stopped, so choose one with --member; see plinth ctl keyspace status %s"
                            .formatted(
                                    stopped.isEmpty() ? "no replica has" : "several replicas have",
                                    name));
        }
        return stopped.getFirst();
    }

    void restore() throws CommandFailure, ToolFailure, CallFailure, RefusedException, IOException {
        long keepMillis = input.keepMillis();
        long bump = input.revisionBump(/* min= */ 1);
        rejectMainStore();
        try (PreparedSnapshot snapshot = prepareSnapshot()) {
            Response<MemberReport> coordinator = chooseCoordinator();
            String id =
                    KeyspaceLookup.findLive(coordinator.document().keyspaces(), name, /* id= */ "")
                            .id();
            invocation.confirm(
                    "This replaces all keys, leases and users of keyspace " + name + ".");
            Survey<MemberReport> survey =
                    connections.collectReports(new MemberReport.Request(name, Detail.REPLICAS));
            long liveRevision =
                    survey.responses().values().stream()
                            .flatMap(response -> replicas(response, id))
                            .mapToLong(ReplicaReport::revision)
                            .max()
                            .orElse(0);
            if (liveRevision == 0) {
                invocation.warn(
                        "no replica tells the keyspace's revision. If its clients have seen a higher one"
                                + " than the new one, restore again with a larger --bump-revision");
            }
            BackupRefresher backup = new BackupRefresher(invocation, connections);
            // For --to-time, bring the backup up to date first. If that fails, the backup may lack
            // the latest writes, so a time after its end must be refused.
            if (flags.isGiven("to-time") && !backup.backUpNow(survey, id)) {
                snapshot.refuseTimeAfterEndOfBackup();
            } else if (snapshot.usesNewestBackupState()) {
                // The newest state can only be restored once the keyspace's backup has a full copy.
                backup.awaitFirstCopy(survey, id);
            }
            Outcome outcome =
                    new ChangeSubmitter(invocation, connections, coordinator)
                            .submit(
                                    changeRequest(
                                            Action.RESTORE, id, /* settings= */ null, keepMillis),
                                    snapshot.build(name, id, liveRevision, bump),
                                    snapshot.bumpedRevision());
            messages.print(
                    "Restored keyspace %s. It goes on at revision %s, and all earlier ones count as compacted."
                            .formatted(name, snapshot.bumpedRevision()),
                    keepMillis > 0 ? outcome : withoutFormerKeyspace(outcome),
                    coordinator.document().members(),
                    /* showsHowToConnect= */ false);
        }
    }

    private KeyspaceEntry liveKeyspace(Survey<MemberReport> survey) throws RefusedException {
        MemberReport best =
                MemberConnections.bestReport(
                        survey.responses().values().stream().map(Response::document).toList());
        return KeyspaceLookup.findLive(best.keyspaces(), name, /* id= */ "");
    }

    private static Stream<ReplicaReport> replicas(
            @Nullable Response<MemberReport> response, String id) {
        return response == null
                ? Stream.empty()
                : response.document().replicas().stream()
                        .filter(replica -> replica.keyspaceId().equals(id));
    }

    private void rejectMainStore() throws CommandFailure {
        if (name.equals(Catalog.MAIN)) {
            throw new CommandFailure("main is the cluster's own store, not a keyspace");
        }
    }

    /**
     * Asks the endpoints for the catalog, which is the list of keyspaces, and returns the report of
     * the member that will make the change.
     */
    private Response<MemberReport> chooseCoordinator() throws CallFailure {
        return connections.preferredReport(new MemberReport.Request(name, Detail.CATALOG));
    }

    private PreparedSnapshot prepareSnapshot() throws ToolFailure {
        return new PreparedSnapshot(
                flags, invocation.console(), invocation.environment(), invocation.directory());
    }

    private ChangeRequest changeRequest(
            Action action, String id, ChangeRequest.@Nullable Settings settings, long keepMillis) {
        return new ChangeRequest(
                action,
                name,
                id,
                settings,
                keepMillis,
                /* content= */ null,
                connections.ownServerNames(),
                flags.command().hasFlag("force") && flags.isOn("force"));
    }
}
