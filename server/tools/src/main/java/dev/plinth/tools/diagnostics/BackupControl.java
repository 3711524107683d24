package dev.plinth.tools.diagnostics;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.KeyspaceLookup;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.server.backup.BackupReport;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.backup.restore.OtherHistory;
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
import java.util.Comparator;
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
     * A full copy of the database is uploaded in parts. A line of progress is printed each time
     * this many more parts are uploaded.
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
    public record KeyspaceBackup(
            String name, @Nullable BackupStatus status, List<String> problems) {}

    /** The backups of all keyspaces. Each keyspace is backed up by its own leader. */
    public interface KeyspaceBackupClient {
        List<KeyspaceBackup> status() throws CallFailure;

        /**
         * Backs up all keyspaces, and returns when all writes so far can be restored, or the time
         * is up.
         *
         * @param isFull whether to make a full copy of each database too
         * @param onWaitReason receives the reasons why the backups take longer
         */
        List<KeyspaceBackup> backUpNow(
                boolean isFull, Deadline deadline, Consumer<String> onWaitReason)
                throws CallFailure;
    }

    private final KeyspaceBackupClient keyspaces;
    private final ParsedFlags flags;
    private final Console console;
    private final ClientSettings settings;
    private final ResultFormat layout;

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
            ParsedFlags flags,
            Console console,
            ClientSettings settings,
            KeyspaceBackupClient keyspaces)
            throws ToolFailure {
        this.keyspaces = keyspaces;
        this.flags = flags;
        this.console = console;
        this.settings = settings;
        this.layout = ResultFormat.of(flags);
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
            throw ToolFailure.error(ResultFormat.escape(e.text()));
        }
    }

    private void printStatus() throws CallFailure, ToolFailure {
        BackupStatus status;
        try (EtcdClient leader = connectToLeader()) {
            status = fetchStatus(leader);
        }
        // Only the leader is in charge of the backup.
        if (!status.isInCharge()) {
            throw ToolFailure.error("the leader has just changed; try again");
        }
        List<KeyspaceBackup> keyspaceBackups = coversKeyspaces ? keyspaces.status() : List.of();
        List<List<String>> rows = statusRows(status);
        if (!keyspaceBackups.isEmpty()) {
            rows.add(row("keyspaces", summary(keyspaceBackups)));
            problemLines(keyspaceBackups).forEach(problem -> rows.add(row("problem", problem)));
        }
        rows.addAll(otherHistoryRows(status, keyspaceBackups));
        if (layout == ResultFormat.JSON) {
            console.println(json(status, keyspaceBackups));
        } else if (layout == ResultFormat.TABLE) {
            console.print(Table.draw(List.of("backup", "state"), rows));
        } else {
            rows.forEach(row ->
                    console.println("%-11s %s".formatted(row.getFirst() + ":", row.getLast())));
        }
        // Revision 0 means that nothing can be restored.
        if (status.revision() == 0
                || !status.problems().isEmpty()
                || !problemLines(keyspaceBackups).isEmpty()) {
            throw ToolFailure.silent(/* code= */ 1);
        }
    }

    /** Returns the lines for the histories that other clusters have written, with advice. */
    private static List<List<String>> otherHistoryRows(
            BackupStatus main, List<KeyspaceBackup> keyspaces) {
        List<List<String>> rows = new ArrayList<>();
        main.others().forEach(other -> rows.add(row(title(other), "history " + other)));
        List<List<String>> ofKeyspaces = new ArrayList<>();
        for (KeyspaceBackup each : keyspaces) {
            BackupStatus status = each.status();
            for (OtherHistory other : status == null ? List.<OtherHistory>of() : status.others()) {
                ofKeyspaces.add(
                        row(title(other), "keyspace " + each.name() + ": history " + other));
            }
        }
        // The warnings come first, so that the limit does not hide them.
        ofKeyspaces.sort(Comparator.comparing((List<String> row) -> row.getFirst()).reversed());
        ofKeyspaces.stream().limit(PROBLEMS_MAX).forEach(rows::add);
        if (ofKeyspaces.size() > PROBLEMS_MAX) {
            rows.add(
                    row(
                            "other",
                            "and "
                                    + (ofKeyspaces.size() - PROBLEMS_MAX)
                                    + " more histories of keyspaces, which --write-out json names"));
        }
        if (!rows.isEmpty()) {
            rows.add(
                    row(
                            "advice",
                            "other clusters' histories never expire. To get one's data, give its --history to plinth util backup get or restore."
                                    + " To delete it, run plinth util backup remove --from URL --history NAME"
                                    + (ofKeyspaces.isEmpty()
                                            ? ""
                                            : ", first for the main store; a keyspace's URL ends with /keyspaces/KEYSPACE")));
        }
        return rows;
    }

    private static String title(OtherHistory other) {
        return other.relation() == OtherHistory.Relation.EARLIER ? "other" : "warning";
    }

    private static String json(BackupStatus main, List<KeyspaceBackup> keyspaceBackups) {
        if (keyspaceBackups.isEmpty()) {
            return ResultFormat.json(main);
        }
        JsonObject json = JsonParser.parseString(ResultFormat.json(main)).getAsJsonObject();
        json.add("keyspaces", JsonParser.parseString(ResultFormat.json(keyspaceBackups)));
        return ResultFormat.json(json);
    }

    private static String summary(List<KeyspaceBackup> all) {
        List<BackupStatus> known =
                all.stream().map(KeyspaceBackup::status).filter(Objects::nonNull).toList();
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
    private static List<String> problemLines(List<KeyspaceBackup> all) {
        List<KeyspaceBackup> failing =
                all.stream().filter(each -> !each.problems().isEmpty()).toList();
        List<String> lines = new ArrayList<>();
        for (KeyspaceBackup each : failing.subList(0, Math.min(failing.size(), PROBLEMS_MAX))) {
            lines.add(
                    ResultFormat.escape(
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
    private static List<List<String>> statusRows(BackupStatus status) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(row("restorable", status.revision() == 0 ? "nothing" : restorableState(status)));
        rows.add(row("behind", seconds(status.lagSeconds())));
        rows.add(
                row(
                        "checked",
                        status.checkedSeconds() < 0
                                ? "not yet"
                                : seconds(status.checkedSeconds()) + " ago"));
        // copiedParts() is negative unless a full copy is in progress.
        String copyProgress =
                status.copiedParts() < 0
                        ? ""
                        : "; the next one has " + status.copiedParts() + " parts";
        rows.add(row("full copy", orNone(status.copyTime()) + copyProgress));
        // A history is a series of backups without a gap. The key is the encryption key.
        rows.add(row("history", orNone(status.history())));
        rows.add(row("key", orNone(status.key())));
        status.problems().forEach(problem -> rows.add(row("problem", problem)));
        return rows;
    }

    private static List<String> row(String name, String text) {
        return List.of(name, ResultFormat.escape(text));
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
        Deadline deadline = Deadline.after(flags.nanos("timeout"), TimeUnit.NANOSECONDS);
        BackupStatus finalStatus = awaitBackup(deadline);
        if (layout != ResultFormat.JSON) {
            console.println(
                    ResultFormat.escape(
                            "Backed up "
                                    + restorableState(finalStatus)
                                    + " in history "
                                    + finalStatus.history()
                                    + "."));
            console.flush();
        }
        for (OtherHistory other : finalStatus.others()) {
            if (other.relation() != OtherHistory.Relation.EARLIER) {
                console.error(ResultFormat.escape("Warning: another cluster's history " + other));
            }
        }
        List<KeyspaceBackup> keyspaceBackups =
                coversKeyspaces
                        ? keyspaces.backUpNow(flags.isOn("full"), deadline, this::printWaitReason)
                        : List.of();
        if (layout == ResultFormat.JSON) {
            console.println(json(finalStatus, keyspaceBackups));
        } else if (!keyspaceBackups.isEmpty()) {
            long complete =
                    keyspaceBackups.stream().filter(each -> each.problems().isEmpty()).count();
            console.println(
                    "Backed up " + complete + " of " + keyspaceBackups.size() + " keyspaces.");
        }
        if (!problemLines(keyspaceBackups).isEmpty()) {
            throw ToolFailure.error(
                    "not all keyspaces are backed up:\n  "
                            + String.join("\n  ", problemLines(keyspaceBackups)));
        }
    }

    /**
     * Waits until the chosen store is backed up. Connects to the new leader after each change of
     * leader.
     */
    private BackupStatus awaitBackup(Deadline deadline) throws CallFailure, ToolFailure {
        boolean hasFoundLeader = false;
        do {
            try (EtcdClient leader = connectToLeader()) {
                hasFoundLeader = true;
                BackupStatus finalStatus = requestAndAwaitBackup(leader, deadline);
                if (finalStatus != null) {
                    return finalStatus;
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
        } while (!deadline.isExpired());
        StringBuilder error =
                new StringBuilder(
                        "the backup has not finished within --timeout; see plinth ctl backup status");
        lastProblems.forEach(problem -> error.append("\n  ").append(ResultFormat.escape(problem)));
        throw ToolFailure.error(error.toString());
    }

    /**
     * Asks the leader to back up now, and waits until it has done so. Returns its status then, or
     * null if the time is up or the member no longer leads.
     */
    private @Nullable BackupStatus requestAndAwaitBackup(EtcdClient leader, Deadline deadline)
            throws CallFailure, ToolFailure {
        boolean isFull = flags.isOn("full");
        // The backup must reach this log index. It is 0 if the member no longer leads.
        long awaitedIndex =
                callLeader(leader, InsightCalls.BACKUP_NOW, new BackupReport.Request(isFull))
                        .awaitedIndex();
        while (awaitedIndex > 0) {
            BackupStatus status = fetchStatus(leader);
            if (status.checkedIndex() >= awaitedIndex
                    && (!isFull || status.copyIndex() >= awaitedIndex)) {
                return status;
            }
            lastProblems = status.problems();
            lastProblems.forEach(this::printWaitReason);
            if (status.copiedParts() >= PARTS_PER_PROGRESS_LINE) {
                // Round down, so that the text changes, and is printed, only once per step.
                printWaitReason(
                        "the full copy has "
                                + status.copiedParts()
                                        / PARTS_PER_PROGRESS_LINE
                                        * PARTS_PER_PROGRESS_LINE
                                + " parts");
            }
            if (!status.isInCharge() || deadline.isExpired()) {
                break;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return null;
    }

    private void printWaitReason(String why) {
        if (printedReasons.add(why)) {
            console.error("waiting: " + ResultFormat.escape(why));
        }
    }

    private BackupStatus fetchStatus(EtcdClient leader) throws CallFailure, ToolFailure {
        return Objects.requireNonNull(
                callLeader(leader, InsightCalls.BACKUP_STATUS, Map.of()).status());
    }

    private BackupReport callLeader(
            EtcdClient leader, MethodDescriptor<StringValue, StringValue> method, Object request)
            throws CallFailure, ToolFailure {
        BackupReport report =
                MemberRequests.callStore(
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
            ClientSettings endpointSettings = settings.withEndpoints(List.of(endpoints.get(i)));
            try (EtcdClient client = EtcdClient.connect(endpointSettings)) {
                StatusResponse status = MemberRequests.status(client, flags);
                coversKeyspaces = !flags.isGiven("keyspace") && OtherStores.countIn(status) > 0;
                long leader = leaderId(client, status);
                if (leader == status.getHeader().getMemberId()) {
                    // The caller needs a new client, because the try block closes this one.
                    return EtcdClient.connect(endpointSettings);
                }
                MemberRequests.clientUrls(client, flags, leader).stream()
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
                MemberRequests.callKeyspaceService(
                        client,
                        KeyspaceCalls.REPORT,
                        new MemberReport.Request(keyspace, MemberReport.Detail.REPLICAS),
                        MemberRequests.deadline(flags, /* moreMillis= */ 0),
                        MemberReport.class);
        try {
            String id = KeyspaceLookup.findLive(report.keyspaces(), keyspace, /* id= */ "").id();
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
}
