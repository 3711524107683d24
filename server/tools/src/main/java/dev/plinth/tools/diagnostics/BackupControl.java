package dev.plinth.tools.diagnostics;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.Lookup;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.server.backup.BackupReport;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.call.OtherStores;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.print.Table;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs {@code plinth ctl backup status} and {@code backup now}. Both commands call the leader of
 * each store, because the leader makes that store's continuous backup.
 */
public final class BackupControl {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final int PARTS_PER_LINE = 50;

    private static final int PROBLEMS_MAX = 20;

    /**
     * The backup of one keyspace.
     *
     * @param status null if the keyspace's leader has not reported one
     * @param problems why it cannot be restored, or keeps failing; empty if all is well
     */
    public record OfKeyspace(String name, @Nullable BackupStatus status, List<String> problems) {}

    /** The backups of all keyspaces, each of which its own leader makes. */
    public interface Keyspaces {
        List<OfKeyspace> status() throws CallFailure;

        /**
         * Returns when all writes so far can be restored, or the time is up.
         *
         * @param waiting is told why it takes longer
         */
        List<OfKeyspace> now(boolean isFull, Deadline end, Consumer<String> waiting)
                throws CallFailure;
    }

    private final Keyspaces keyspaces;
    private final ParsedFlags flags;
    private final Console console;
    private final ClientSettings settings;
    private final Layout layout;

    /** The reasons for waiting that were printed, so that each is printed only once. */
    private final Set<String> told = new LinkedHashSet<>();

    /** What kept failing when {@code backup now} last asked the leader. */
    private List<String> lastProblems = List.of();

    /**
     * Whether the command includes the keyspaces: the cluster has some, and {@code --keyspace} has
     * not chosen one store.
     */
    private boolean coversKeyspaces;

    /** Checks the flags. */
    public BackupControl(
            ParsedFlags flags, Console console, ClientSettings settings, Keyspaces keyspaces)
            throws ToolFailure {
        this.keyspaces = keyspaces;
        this.flags = flags;
        this.console = console;
        this.settings = settings;
        this.layout = Layout.of(flags);
    }

    /** Runs the subcommand that the flags belong to. */
    public void run() throws ToolFailure {
        try {
            if (flags.command().name().equals("now")) {
                now();
            } else {
                status();
            }
        } catch (CallFailure e) {
            throw ToolFailure.error(Layout.safe(e.text()));
        }
    }

    private void status() throws CallFailure, ToolFailure {
        BackupStatus status;
        try (EtcdClient leader = leader()) {
            status = status(leader);
        }
        if (!status.isInCharge()) {
            throw ToolFailure.error("the leader has just changed; try again");
        }
        List<OfKeyspace> others = coversKeyspaces ? keyspaces.status() : List.of();
        List<List<String>> facts = facts(status);
        if (!others.isEmpty()) {
            facts.add(fact("keyspaces", summary(others)));
            problems(others).forEach(problem -> facts.add(fact("problem", problem)));
        }
        if (layout == Layout.JSON) {
            console.println(json(status, others));
        } else if (layout == Layout.TABLE) {
            console.print(Table.draw(List.of("backup", "state"), facts));
        } else {
            facts.forEach(fact ->
                    console.println("%-11s %s".formatted(fact.getFirst() + ":", fact.getLast())));
        }
        if (status.revision() == 0 || !status.problems().isEmpty() || !problems(others).isEmpty()) {
            throw ToolFailure.silent(1);
        }
    }

    private static String json(BackupStatus main, List<OfKeyspace> others) {
        if (others.isEmpty()) {
            return Layout.json(main);
        }
        JsonObject json = JsonParser.parseString(Layout.json(main)).getAsJsonObject();
        json.add("keyspaces", JsonParser.parseString(Layout.json(others)));
        return Layout.json(json);
    }

    private static String summary(List<OfKeyspace> all) {
        List<BackupStatus> known =
                all.stream().map(OfKeyspace::status).filter(Objects::nonNull).toList();
        return "%s of %s are restorable, at most %s behind, and were checked at most %s ago"
                .formatted(
                        known.stream().filter(each -> each.revision() > 0).count(),
                        all.size(),
                        seconds(
                                known.stream()
                                        .mapToDouble(BackupStatus::lagSeconds)
                                        .max()
                                        .orElse(0)),
                        seconds(
                                known.stream()
                                        .mapToDouble(BackupStatus::checkedSeconds)
                                        .reduce(0, Math::max)));
    }

    /**
     * Returns a line for each keyspace that has problems, up to a limit. Without the limit, a
     * target that is down would print a line for every keyspace.
     */
    private static List<String> problems(List<OfKeyspace> all) {
        List<OfKeyspace> failing = all.stream().filter(each -> !each.problems().isEmpty()).toList();
        List<String> lines = new ArrayList<>();
        for (OfKeyspace each : failing.subList(0, Math.min(failing.size(), PROBLEMS_MAX))) {
            lines.add(
                    Layout.safe(
                            "keyspace " + each.name() + ": " + String.join("; ", each.problems())));
        }
        if (failing.size() > PROBLEMS_MAX) {
            lines.add(
                    "and "
                            + (failing.size() - PROBLEMS_MAX)
                            + " more keyspaces, which --write-out json names");
        }
        return lines;
    }

    private static List<List<String>> facts(BackupStatus status) {
        List<List<String>> facts = new ArrayList<>();
        facts.add(fact("restorable", status.revision() == 0 ? "nothing" : state(status)));
        facts.add(fact("behind", seconds(status.lagSeconds())));
        facts.add(
                fact(
                        "checked",
                        status.checkedSeconds() < 0
                                ? "not yet"
                                : seconds(status.checkedSeconds()) + " ago"));
        String running =
                status.copiedParts() < 0
                        ? ""
                        : "; the next one has " + status.copiedParts() + " parts";
        facts.add(fact("full copy", orNone(status.copyTime()) + running));
        facts.add(fact("history", orNone(status.history())));
        facts.add(fact("key", orNone(status.key())));
        status.problems().forEach(problem -> facts.add(fact("problem", problem)));
        return facts;
    }

    private static List<String> fact(String name, String text) {
        return List.of(name, Layout.safe(text));
    }

    private static String state(BackupStatus status) {
        return "revision " + status.revision() + " at " + status.time();
    }

    private static String seconds(double seconds) {
        return String.format(Locale.ROOT, "%.1f s", seconds);
    }

    private static String orNone(String text) {
        return text.isEmpty() ? "none" : text;
    }

    private void now() throws CallFailure, ToolFailure {
        Deadline end = Deadline.after(flags.nanos("timeout"), TimeUnit.NANOSECONDS);
        BackupStatus done = awaitStore(end);
        if (layout != Layout.JSON) {
            console.println(
                    Layout.safe(
                            "Backed up " + state(done) + " in history " + done.history() + "."));
            console.flush();
        }
        List<OfKeyspace> others =
                coversKeyspaces ? keyspaces.now(flags.isOn("full"), end, this::tell) : List.of();
        if (layout == Layout.JSON) {
            console.println(json(done, others));
        } else if (!others.isEmpty()) {
            long complete = others.stream().filter(each -> each.problems().isEmpty()).count();
            console.println("Backed up " + complete + " of " + others.size() + " keyspaces.");
        }
        if (!problems(others).isEmpty()) {
            throw ToolFailure.error(
                    "not all keyspaces are backed up:\n  " + String.join("\n  ", problems(others)));
        }
    }

    /**
     * Waits until the chosen store is backed up. Looks for its leader again whenever that changes.
     */
    private BackupStatus awaitStore(Deadline end) throws CallFailure, ToolFailure {
        boolean hasFoundLeader = false;
        do {
            try (EtcdClient leader = leader()) {
                hasFoundLeader = true;
                BackupStatus done = hurry(leader, end);
                if (done != null) {
                    return done;
                }
            } catch (CallFailure e) {
                Status.Code code = e.status().getCode();
                boolean mayPass =
                        code == Status.Code.UNAVAILABLE || code == Status.Code.DEADLINE_EXCEEDED;
                if (!hasFoundLeader || !mayPass) {
                    throw e;
                }
                tell(e.text());
            }
            LockSupport.parkNanos(POLL_NANOS);
        } while (!end.isExpired());
        StringBuilder error =
                new StringBuilder(
                        "the backup has not finished within --timeout; see plinth ctl backup status");
        lastProblems.forEach(problem -> error.append("\n  ").append(Layout.safe(problem)));
        throw ToolFailure.error(error.toString());
    }

    /**
     * Asks the leader to back up now, and waits until it has done so. Returns its status then, or
     * null if the time is up or the member no longer leads.
     */
    private @Nullable BackupStatus hurry(EtcdClient leader, Deadline end)
            throws CallFailure, ToolFailure {
        boolean isFull = flags.isOn("full");
        long index =
                ask(leader, InsightCalls.BACKUP_NOW, new BackupReport.Request(isFull))
                        .awaitedIndex();
        while (index > 0) {
            BackupStatus status = status(leader);
            if (status.checkedIndex() >= index && (!isFull || status.copyIndex() >= index)) {
                return status;
            }
            lastProblems = status.problems();
            lastProblems.forEach(this::tell);
            if (status.copiedParts() >= PARTS_PER_LINE) {
                tell(
                        "the full copy has "
                                + status.copiedParts() / PARTS_PER_LINE * PARTS_PER_LINE
                                + " parts");
            }
            if (!status.isInCharge() || end.isExpired()) {
                break;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return null;
    }

    private void tell(String why) {
        if (told.add(why)) {
            console.error("waiting: " + Layout.safe(why));
        }
    }

    private BackupStatus status(EtcdClient leader) throws CallFailure, ToolFailure {
        return Objects.requireNonNull(ask(leader, InsightCalls.BACKUP_STATUS, Map.of()).status());
    }

    private BackupReport ask(
            EtcdClient leader, MethodDescriptor<StringValue, StringValue> method, Object request)
            throws CallFailure, ToolFailure {
        BackupReport report =
                MemberRequests.askStore(
                        leader,
                        flags,
                        method,
                        request,
                        MemberRequests.deadline(flags, 0),
                        BackupReport.class);
        if (report == null) {
            throw ToolFailure.error(
                    "the leader is etcd, an older Plinth or behind a proxy, and has no backup command");
        }
        if (report.status() == null) {
            throw ToolFailure.error(
                    "there is no backup, because the leader runs without --backup-url");
        }
        return report;
    }

    /**
     * Connects to the member that leads the store. This tries the endpoints first, and then the
     * leader's client URLs, which this machine may not be able to reach.
     */
    private EtcdClient leader() throws CallFailure {
        List<String> endpoints = new ArrayList<>(settings.endpoints());
        CallFailure failure = CallFailure.local("the cluster has no leader");
        for (int i = 0; i < endpoints.size(); i++) {
            ClientSettings one = settings.withEndpoints(List.of(endpoints.get(i)));
            try (EtcdClient client = EtcdClient.connect(one)) {
                StatusResponse status = MemberRequests.status(client, flags);
                coversKeyspaces = !flags.isGiven("keyspace") && OtherStores.countIn(status) > 0;
                long leader = leaderId(client, status);
                if (leader == status.getHeader().getMemberId()) {
                    return EtcdClient.connect(one);
                }
                urls(client, leader).stream()
                        .filter(url -> !endpoints.contains(url))
                        .toList()
                        .forEach(endpoints::add);
            } catch (CallFailure e) {
                failure = e;
            }
        }
        throw failure;
    }

    /** The member that leads the store; 0 if none is known. */
    private long leaderId(EtcdClient client, StatusResponse status) throws CallFailure {
        String keyspace = MemberRequests.keyspace(flags);
        if (keyspace.isEmpty()) {
            return status.getLeader();
        }
        MemberReport report =
                MemberRequests.askKeyspaces(
                        client,
                        KeyspaceCalls.REPORT,
                        new MemberReport.Request(keyspace, MemberReport.Detail.REPLICAS),
                        MemberRequests.deadline(flags, 0),
                        MemberReport.class);
        try {
            String id = Lookup.live(report.keyspaces(), keyspace, "").id();
            return report.replicas().stream()
                    .filter(replica ->
                            replica.keyspaceId().equals(id) && !replica.leader().isEmpty())
                    .mapToLong(replica -> MemberIds.parse(replica.leader()))
                    .findFirst()
                    .orElseThrow(() ->
                            CallFailure.of(
                                    Status.UNAVAILABLE.withDescription(
                                            "keyspace " + keyspace + " has no leader")));
        } catch (RefusedException e) {
            throw CallFailure.local(String.valueOf(e.getMessage()));
        }
    }

    private List<String> urls(EtcdClient client, long memberId) throws CallFailure {
        return client
                .call(
                        ClusterGrpc.getMemberListMethod(),
                        MemberListRequest.getDefaultInstance(),
                        MemberRequests.deadline(flags, 0))
                .getMembersList()
                .stream()
                .filter(member -> member.getID() == memberId)
                .map(Member::getClientURLsList)
                .flatMap(List::stream)
                .toList();
    }
}
