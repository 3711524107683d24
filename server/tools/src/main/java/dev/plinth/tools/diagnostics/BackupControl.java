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
 * each store, because the leader makes that store's continuous backup. A store is the main store or
 * a keyspace.
 */
public final class BackupControl {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /**
     * A full copy of the database is uploaded in parts. Progress is printed in steps of this many.
     */
    private static final int PARTS_PER_PROGRESS_LINE = 50;

    /** How many keyspaces with problems are listed by name. */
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
         * Backs up all keyspaces, and returns when all writes so far can be restored, or the time
         * is up.
         *
         * @param isFull whether to make a full copy of each database too
         * @param waiting receives the reasons why the backups take longer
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
    private final Set<String> printedReasons = new LinkedHashSet<>();

    /** What kept failing when {@code backup now} last asked the leader. */
    private List<String> lastProblems = List.of();

    /**
     * Whether the command includes the keyspaces: the cluster has some, and {@code --keyspace} has
     * not chosen one store. {@link #connectToLeader} sets it.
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
                backUpNow();
            } else {
                printStatus();
            }
        } catch (CallFailure e) {
            throw ToolFailure.error(Layout.safe(e.text()));
        }
    }

    private void printStatus() throws CallFailure, ToolFailure {
        BackupStatus status;
        try (EtcdClient leader = connectToLeader()) {
            status = status(leader);
        }
        if (!status.isInCharge()) {
            throw ToolFailure.error("the leader has just changed; try again");
        }
        List<OfKeyspace> keyspaceBackups = coversKeyspaces ? keyspaces.status() : List.of();
        List<List<String>> facts = facts(status);
        if (!keyspaceBackups.isEmpty()) {
            facts.add(fact("keyspaces", summary(keyspaceBackups)));
            problems(keyspaceBackups).forEach(problem -> facts.add(fact("problem", problem)));
        }
        if (layout == Layout.JSON) {
            console.println(json(status, keyspaceBackups));
        } else if (layout == Layout.TABLE) {
            console.print(Table.draw(List.of("backup", "state"), facts));
        } else {
            facts.forEach(fact ->
                    console.println("%-11s %s".formatted(fact.getFirst() + ":", fact.getLast())));
        }
        // Revision 0 means that nothing can be restored.
        if (status.revision() == 0
                || !status.problems().isEmpty()
                || !problems(keyspaceBackups).isEmpty()) {
            throw ToolFailure.silent(/* code= */ 1);
        }
    }

    private static String json(BackupStatus main, List<OfKeyspace> keyspaceBackups) {
        if (keyspaceBackups.isEmpty()) {
            return Layout.json(main);
        }
        JsonObject json = JsonParser.parseString(Layout.json(main)).getAsJsonObject();
        json.add("keyspaces", JsonParser.parseString(Layout.json(keyspaceBackups)));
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
     * backup target that is down would print a line for every keyspace.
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

    /** Returns the lines of the status, each as a label and a text, in a mutable list. */
    private static List<List<String>> facts(BackupStatus status) {
        List<List<String>> facts = new ArrayList<>();
        facts.add(fact("restorable", status.revision() == 0 ? "nothing" : restorableState(status)));
        facts.add(fact("behind", seconds(status.lagSeconds())));
        facts.add(
                fact(
                        "checked",
                        status.checkedSeconds() < 0
                                ? "not yet"
                                : seconds(status.checkedSeconds()) + " ago"));
        // copiedParts() is negative unless a full copy is in progress.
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

    private static String restorableState(BackupStatus status) {
        return "revision " + status.revision() + " at " + status.time();
    }

    private static String seconds(double seconds) {
        return String.format(Locale.ROOT, "%.1f s", seconds);
    }

    private static String orNone(String text) {
        return text.isEmpty() ? "none" : text;
    }

    private void backUpNow() throws CallFailure, ToolFailure {
        Deadline end = Deadline.after(flags.nanos("timeout"), TimeUnit.NANOSECONDS);
        BackupStatus done = awaitBackup(end);
        if (layout != Layout.JSON) {
            console.println(
                    Layout.safe(
                            "Backed up "
                                    + restorableState(done)
                                    + " in history "
                                    + done.history()
                                    + "."));
            console.flush();
        }
        List<OfKeyspace> keyspaceBackups =
                coversKeyspaces
                        ? keyspaces.now(flags.isOn("full"), end, this::printWaitReason)
                        : List.of();
        if (layout == Layout.JSON) {
            console.println(json(done, keyspaceBackups));
        } else if (!keyspaceBackups.isEmpty()) {
            long complete =
                    keyspaceBackups.stream().filter(each -> each.problems().isEmpty()).count();
            console.println(
                    "Backed up " + complete + " of " + keyspaceBackups.size() + " keyspaces.");
        }
        if (!problems(keyspaceBackups).isEmpty()) {
            throw ToolFailure.error(
                    "not all keyspaces are backed up:\n  "
                            + String.join("\n  ", problems(keyspaceBackups)));
        }
    }

    /**
     * Waits until the chosen store is backed up. Looks for its leader again whenever that changes.
     */
    private BackupStatus awaitBackup(Deadline end) throws CallFailure, ToolFailure {
        boolean hasFoundLeader = false;
        do {
            try (EtcdClient leader = connectToLeader()) {
                hasFoundLeader = true;
                BackupStatus done = requestAndAwaitBackup(leader, end);
                if (done != null) {
                    return done;
                }
            } catch (CallFailure e) {
                Status.Code code = e.status().getCode();
                boolean isTransient =
                        code == Status.Code.UNAVAILABLE || code == Status.Code.DEADLINE_EXCEEDED;
                if (!hasFoundLeader || !isTransient) {
                    throw e;
                }
                printWaitReason(e.text());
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
    private @Nullable BackupStatus requestAndAwaitBackup(EtcdClient leader, Deadline end)
            throws CallFailure, ToolFailure {
        boolean isFull = flags.isOn("full");
        // The backup must reach this log index. It is 0 if the member no longer leads.
        long index =
                ask(leader, InsightCalls.BACKUP_NOW, new BackupReport.Request(isFull))
                        .awaitedIndex();
        while (index > 0) {
            BackupStatus status = status(leader);
            if (status.checkedIndex() >= index && (!isFull || status.copyIndex() >= index)) {
                return status;
            }
            lastProblems = status.problems();
            lastProblems.forEach(this::printWaitReason);
            if (status.copiedParts() >= PARTS_PER_PROGRESS_LINE) {
                printWaitReason(
                        "the full copy has "
                                + status.copiedParts()
                                        / PARTS_PER_PROGRESS_LINE
                                        * PARTS_PER_PROGRESS_LINE
                                + " parts");
            }
            if (!status.isInCharge() || end.isExpired()) {
                break;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return null;
    }

    private void printWaitReason(String why) {
        if (printedReasons.add(why)) {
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
                        MemberRequests.deadline(flags, /* moreMillis= */ 0),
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
     * leader's client URLs, which this machine may not be able to reach. It also sets {@code
     * coversKeyspaces}.
     */
    private EtcdClient connectToLeader() throws CallFailure {
        List<String> endpoints = new ArrayList<>(settings.endpoints());
        CallFailure failure = CallFailure.local("the cluster has no leader");
        // The list grows: each endpoint that does not lead adds the leader's URLs.
        for (int i = 0; i < endpoints.size(); i++) {
            ClientSettings one = settings.withEndpoints(List.of(endpoints.get(i)));
            try (EtcdClient client = EtcdClient.connect(one)) {
                StatusResponse status = MemberRequests.status(client, flags);
                coversKeyspaces = !flags.isGiven("keyspace") && OtherStores.countIn(status) > 0;
                long leader = leaderId(client, status);
                if (leader == status.getHeader().getMemberId()) {
                    // The caller needs a new client, because the try block closes this one.
                    return EtcdClient.connect(one);
                }
                clientUrls(client, leader).stream()
                        .filter(url -> !endpoints.contains(url))
                        .toList()
                        .forEach(endpoints::add);
            } catch (CallFailure e) {
                failure = e;
            }
        }
        throw failure;
    }

    /**
     * Returns the ID of the member that leads the store. Without a leader, this returns 0 for the
     * main store, and throws for a keyspace.
     */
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
                        MemberRequests.deadline(flags, /* moreMillis= */ 0),
                        MemberReport.class);
        try {
            String id = Lookup.live(report.keyspaces(), keyspace, /* id= */ "").id();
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

    private List<String> clientUrls(EtcdClient client, long memberId) throws CallFailure {
        return client
                .call(
                        ClusterGrpc.getMemberListMethod(),
                        MemberListRequest.getDefaultInstance(),
                        MemberRequests.deadline(flags, /* moreMillis= */ 0))
                .getMembersList()
                .stream()
                .filter(member -> member.getID() == memberId)
                .map(Member::getClientURLsList)
                .flatMap(List::stream)
                .toList();
    }
}
