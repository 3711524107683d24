package dev.plinth.tools.keyspace;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.admin.ChangeRequest;
import dev.plinth.keyspaces.admin.ChangeRequest.Action;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.Lookup;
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
import dev.plinth.tools.diagnostics.Layout;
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
 * prints the outcome.
 */
final class ChangeCommands {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final List<String> SOURCE_FLAGS =
            List.of(
                    "to-time",
                    "to-revision",
                    "history",
                    "key-file",
                    "skip-hash-check",
                    "wal-dir",
                    "bump-revision");

    private final Invocation run;
    private final ParsedFlags flags;
    private final Input input;
    private final String name;
    private final MemberConnections members;
    private final ChangeMessages announcements;
    private final FollowUpWarnings followUps;

    ChangeCommands(Invocation run, MemberConnections members, ChangeMessages announcements) {
        this.run = run;
        this.flags = run.flags();
        this.input = new Input(flags);
        this.name = run.name();
        this.members = members;
        this.announcements = announcements;
        this.followUps = new FollowUpWarnings(run, members);
    }

    void create() throws CommandFailure, ToolFailure, CallFailure, IOException {
        ChangeRequest.Settings settings =
                new ChangeRequest.Settings(
                        Address.NONE, input.address(Address.NONE), input.quotaBytes());
        if (settings.address().equals(Address.NONE)) {
            throw new CommandFailure(
                    "clients need a way to reach it: give --port, --server-name or --client-name");
        }
        for (String flag : SOURCE_FLAGS) {
            if (flags.isGiven(flag) && !flags.isGiven("from")) {
                throw new CommandFailure("--" + flag + " needs --from");
            }
        }
        long bump = input.bump(0);
        Response<MemberReport> first = first();
        if (flags.isOn("if-missing") && acceptsExisting(first, settings)) {
            return;
        }
        ChangeRequest change = change(Action.CREATE, input.id(), settings, 0);
        ChangeSubmitter proposal = new ChangeSubmitter(run, members, first);
        Outcome outcome;
        try (PreparedSnapshot snapshot = flags.isGiven("from") ? snapshot() : null) {
            proposal.check(change);
            outcome =
                    snapshot == null
                            ? proposal.make(change)
                            : proposal.make(
                                    change, snapshot.build(name, 0, bump), snapshot.revision());
        } catch (CallFailure e) {
            // Several pods may run the same script at the same time.
            if (flags.isOn("if-missing") && acceptsExisting(first(), settings)) {
                return;
            }
            throw e;
        }
        announcements.print(
                "Created keyspace " + name + ".", outcome, first.document().members(), true);
        followUps.warnOfEarlierClients(first.document(), outcome);
        followUps.warnOfClosedPort(Address.NONE, outcome);
    }

    /**
     * Handles {@code --if-missing}. If the keyspace exists, this says so and returns true. If it is
     * still being created, this waits for that first.
     */
    private boolean acceptsExisting(Response<MemberReport> first, ChangeRequest.Settings wanted)
            throws CallFailure, ToolFailure {
        var end = ChangeSubmitter.end(flags);
        for (MemberReport report = first.document(); ; report = first().document()) {
            KeyspaceEntry entry;
            try {
                entry = Lookup.live(report.keyspaces(), name, "");
            } catch (RefusedException _) {
                return false;
            }
            if (entry.state() == Keyspace.State.ACTIVE) {
                if (!entry.address().equals(wanted.address())
                        || (flags.isGiven("quota") && entry.quotaBytes() != wanted.quotaBytes())) {
                    run.warn(
                            "its settings differ from these flags; plinth ctl keyspace update changes them");
                }
                announcements.print(
                        "Keyspace " + name + " exists already.",
                        Outcome.unchanged(report.member(), MainAccess.UNCHANGED, entry),
                        report.members(),
                        true);
                return true;
            }
            if (end.isExpired() || Thread.currentThread().isInterrupted()) {
                throw ChangeSubmitter.late(name);
            }
            EtcdClient.pause(POLL_NANOS);
        }
    }

    void update() throws CommandFailure, ToolFailure, CallFailure, RefusedException {
        boolean isMain = name.equals(Catalog.MAIN);
        List<AccessPolicy.Decision> decisions = input.decisions();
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
        long quota = flags.isGiven("quota") ? input.quotaBytes() : 0;
        Response<MemberReport> first = first();
        MemberReport report = first.document();
        if (isMain && !decisions.isEmpty() && report.access() == null) {
            throw ToolFailure.error(
                    first.endpoint()
                            + " runs Plinth 0.4.0, which knows neither --admit nor --older-members; upgrade it first");
        }
        Address before = report.main();
        if (!isMain) {
            KeyspaceEntry entry = Lookup.live(report.keyspaces(), name, "");
            before = entry.address();
            quota = quota == 0 ? entry.quotaBytes() : quota;
        }
        Address after = isMain ? input.address(before) : input.ofKeyspace(before);
        ChangeRequest change =
                change(
                        Action.UPDATE,
                        "",
                        new ChangeRequest.Settings(before, after, quota, decisions),
                        0);
        ChangeSubmitter proposal = new ChangeSubmitter(run, members, first);
        if (!after.equals(before) || !decisions.isEmpty()) {
            proposal.check(change);
        }
        Outcome outcome = proposal.make(change);
        if (isMain) {
            announcements.printMain(after, outcome);
        } else {
            announcements.print("Updated keyspace " + name + ".", outcome, report.members(), true);
            followUps.warnOfClosedPort(before, outcome);
            if (flags.isGiven("quota")) {
                followUps.warnOfRefusedPuts(first.endpoint(), outcome);
            }
        }
    }

    void delete() throws CommandFailure, ToolFailure, CallFailure, RefusedException, IOException {
        long keep = input.keepMillis();
        requireKeyspace();
        Response<MemberReport> first = first();
        KeyspaceEntry entry = Lookup.toDelete(first.document().keyspaces(), name, input.id());
        run.confirm(
                "This deletes keyspace "
                        + name
                        + (keep == 0
                                ? " for good."
                                : ". Its files stay for " + flags.text("keep") + "."));
        // Send the ID, so that this cannot delete a keyspace that has taken over the name while the
        // user typed.
        Outcome outcome =
                new ChangeSubmitter(run, members, first)
                        .make(change(Action.DELETE, entry.id(), null, keep));
        boolean isKept = keep > 0 && outcome.former() != null;
        announcements.print(
                "Deleted keyspace " + name + (isKept ? "." : ". The members remove its files now."),
                isKept ? outcome : withoutFormer(outcome),
                first.document().members(),
                false);
    }

    private static Outcome withoutFormer(Outcome outcome) {
        return new Outcome(
                outcome.member(),
                outcome.access(),
                outcome.keyspace(),
                null,
                null,
                outcome.isStarting(),
                outcome.gains());
    }

    void undelete() throws CommandFailure, ToolFailure, CallFailure {
        requireKeyspace();
        Response<MemberReport> first = first();
        ChangeRequest change = change(Action.UNDELETE, input.id(), null, 0);
        ChangeSubmitter proposal = new ChangeSubmitter(run, members, first);
        proposal.check(change);
        Outcome outcome = proposal.make(change);
        announcements.print(
                "Brought keyspace " + name + " back.", outcome, first.document().members(), true);
        followUps.warnOfEarlierClients(first.document(), outcome);
    }

    void disarm() throws CommandFailure, ToolFailure, CallFailure, RefusedException {
        requireKeyspace();
        Survey<MemberReport> survey =
                members.reports(new MemberReport.Request(name, Detail.REPLICAS));
        String id = live(survey).id();
        // Choose a member whose replica knows a leader. The replica that has caused the alarm may
        // have stopped.
        Response<MemberReport> maker =
                survey.responses().values().stream()
                        .filter(response ->
                                replicas(response, id)
                                        .anyMatch(replica -> !replica.leader().isEmpty()))
                        .findFirst()
                        .orElseThrow(() ->
                                ToolFailure.error(
                                        "no replica has a leader; see plinth ctl keyspace status "
                                                + name));
        announcements.print(
                "Keyspace " + name + " has no alarm now.",
                new ChangeSubmitter(run, members, maker).make(change(Action.DISARM, id, null, 0)),
                survey.members(),
                false);
    }

    void repair() throws CommandFailure, ToolFailure, CallFailure, RefusedException {
        requireKeyspace();
        Survey<MemberReport> survey =
                members.reports(new MemberReport.Request(name, Detail.REPLICAS));
        String id = live(survey).id();
        MemberReport.Member member = flags.isGiven("member") ? named(survey) : stopped(survey, id);
        Response<MemberReport> there = survey.responses().get(member.id());
        if (there == null) {
            throw CallFailure.local(
                    "cannot reach member "
                            + MemberConnections.name(member)
                            + ": "
                            + survey.failures().get(member.id()));
        }
        announcements.print(
                "Member %s replaces its replica. Follow that with plinth ctl keyspace status %s"
                        .formatted(MemberConnections.name(member), name),
                new ChangeSubmitter(run, members, there).make(change(Action.REPAIR, id, null, 0)),
                survey.members(),
                false);
    }

    private MemberReport.Member named(Survey<MemberReport> survey) throws ToolFailure {
        String typed = flags.text("member");
        List<MemberReport.Member> found =
                survey.members().stream()
                        .filter(one ->
                                one.name().equals(typed) || one.id().equals(Input.plainId(typed)))
                        .toList();
        if (found.size() != 1) {
            throw ToolFailure.error(
                    "--member \"%s\" names %s; see plinth ctl member list"
                            .formatted(
                                    Layout.safe(typed),
                                    found.isEmpty() ? "no member" : "several members"));
        }
        return found.getFirst();
    }

    /** Returns the member whose replica has stopped. Throws unless there is exactly one. */
    private MemberReport.Member stopped(Survey<MemberReport> survey, String id) throws ToolFailure {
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
        long keep = input.keepMillis();
        long bump = input.bump(1);
        requireKeyspace();
        try (PreparedSnapshot snapshot = snapshot()) {
            Response<MemberReport> first = first();
            String id = Lookup.live(first.document().keyspaces(), name, "").id();
            run.confirm("This replaces all keys, leases and users of keyspace " + name + ".");
            Survey<MemberReport> survey =
                    members.reports(new MemberReport.Request(name, Detail.REPLICAS));
            long revision =
                    survey.responses().values().stream()
                            .flatMap(response -> replicas(response, id))
                            .mapToLong(ReplicaReport::revision)
                            .max()
                            .orElse(0);
            if (revision == 0) {
                run.warn(
                        "no replica tells the keyspace's revision. If its clients have seen a higher one"
                                + " than the new one, restore again with a larger --bump-revision");
            }
            FreshBackup backup = new FreshBackup(run, members);
            if (flags.isGiven("to-time") && !backup.request(survey, id)) {
                snapshot.distrustEndOfBackup();
            } else if (snapshot.isNewestOfBackup()) {
                backup.awaitFirstCopy(survey, id);
            }
            Outcome outcome =
                    new ChangeSubmitter(run, members, first)
                            .make(
                                    change(Action.RESTORE, id, null, keep),
                                    snapshot.build(name, id, revision, bump),
                                    snapshot.revision());
            announcements.print(
                    "Restored keyspace %s. It goes on at revision %s, and all earlier ones count as compacted."
                            .formatted(name, snapshot.revision()),
                    keep > 0 ? outcome : withoutFormer(outcome),
                    first.document().members(),
                    false);
        }
    }

    private KeyspaceEntry live(Survey<MemberReport> survey) throws RefusedException {
        MemberReport best =
                MemberConnections.best(
                        survey.responses().values().stream().map(Response::document).toList());
        return Lookup.live(best.keyspaces(), name, "");
    }

    private static Stream<ReplicaReport> replicas(
            @Nullable Response<MemberReport> response, String id) {
        return response == null
                ? Stream.empty()
                : response.document().replicas().stream()
                        .filter(replica -> replica.keyspaceId().equals(id));
    }

    private void requireKeyspace() throws CommandFailure {
        if (name.equals(Catalog.MAIN)) {
            throw new CommandFailure("main is the cluster's own store, not a keyspace");
        }
    }

    /**
     * Asks the endpoints for the catalog, and returns the report of the member that will make the
     * change.
     */
    private Response<MemberReport> first() throws CallFailure {
        return members.first(new MemberReport.Request(name, Detail.CATALOG));
    }

    private PreparedSnapshot snapshot() throws ToolFailure {
        return new PreparedSnapshot(flags, run.console(), run.environment(), run.directory());
    }

    private ChangeRequest change(
            Action action, String id, ChangeRequest.@Nullable Settings settings, long keepMillis) {
        return new ChangeRequest(
                action,
                name,
                id,
                settings,
                keepMillis,
                null,
                members.ownServerNames(),
                flags.command().takes("force") && flags.isOn("force"));
    }
}
