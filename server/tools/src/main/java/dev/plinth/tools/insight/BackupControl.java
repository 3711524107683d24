package dev.plinth.tools.insight;

import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.Lookup;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.server.backup.BackupReport;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.tools.cli.ParsedFlags;
import dev.plinth.tools.cli.ToolFailure;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.print.Table;
import dev.plinth.tools.text.Console;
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
import org.jspecify.annotations.Nullable;

/** {@code backup status} and {@code backup now}. Both go to the leader, which makes the backup. */
public final class BackupControl {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final int PARTS_PER_LINE = 50;

    private final ParsedFlags flags;
    private final Console console;
    private final ClientSettings settings;
    private final Layout layout;
    private final Set<String> told = new LinkedHashSet<>();

    /** Checks the flags. */
    public BackupControl(ParsedFlags flags, Console console, ClientSettings settings)
            throws ToolFailure {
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
        if (layout == Layout.JSON) {
            console.println(Layout.json(status));
        } else if (layout == Layout.TABLE) {
            console.print(Table.draw(List.of("backup", "state"), facts(status)));
        } else {
            facts(status)
                    .forEach(fact ->
                            console.println(
                                    "%-11s %s".formatted(fact.getFirst() + ":", fact.getLast())));
        }
        if (status.revision() == 0 || !status.problems().isEmpty()) {
            throw ToolFailure.silent(1);
        }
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
        boolean hasFoundLeader = false;
        do {
            try (EtcdClient leader = leader()) {
                hasFoundLeader = true;
                BackupStatus done = hurry(leader, end);
                if (done != null) {
                    console.println(
                            layout == Layout.JSON
                                    ? Layout.json(done)
                                    : Layout.safe(
                                            "Backed up "
                                                    + state(done)
                                                    + " in history "
                                                    + done.history()
                                                    + "."));
                    return;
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
        throw ToolFailure.error(
                "the backup has not finished within --timeout; see plinth ctl backup status");
    }

    /** Returns null if the time is up, or if the member no longer leads. */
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
            status.problems().forEach(this::tell);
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
                Questions.askStore(
                        leader,
                        flags,
                        method,
                        request,
                        Questions.deadline(flags, 0),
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

    /** Tries the endpoints first, because this machine may not reach the URLs that members tell. */
    private EtcdClient leader() throws CallFailure {
        List<String> endpoints = new ArrayList<>(settings.endpoints());
        CallFailure failure = CallFailure.local("the cluster has no leader");
        for (int i = 0; i < endpoints.size(); i++) {
            ClientSettings one = settings.withEndpoints(List.of(endpoints.get(i)));
            try (EtcdClient client = EtcdClient.connect(one)) {
                StatusResponse status = Questions.status(client, flags);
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
        String keyspace = Questions.keyspace(flags);
        if (keyspace.isEmpty()) {
            return status.getLeader();
        }
        MemberReport report =
                Questions.askKeyspaces(
                        client,
                        KeyspaceCalls.REPORT,
                        new MemberReport.Request(keyspace, MemberReport.Detail.REPLICAS),
                        Questions.deadline(flags, 0),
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
                        Questions.deadline(flags, 0))
                .getMembersList()
                .stream()
                .filter(member -> member.getID() == memberId)
                .map(Member::getClientURLsList)
                .flatMap(List::stream)
                .toList();
    }
}
