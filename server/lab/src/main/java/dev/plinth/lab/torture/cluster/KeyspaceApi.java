package dev.plinth.lab.torture.cluster;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.admin.Change;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.Outcome;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.diagnostics.MemberRequests;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * An operator's calls to one member. Each has a new connection, which no earlier failure delays.
 * One that fails throws an {@link IOException} with the member's words.
 */
public record KeyspaceApi(TortureMember member) {
    public static final long QUOTA_BYTES = 2L << 30;

    private static final Duration REPORT_LIMIT = Duration.ofSeconds(6);
    private static final Duration CHANGE_LIMIT = Duration.ofSeconds(20);

    public MemberReport report(MemberReport.Detail detail) throws IOException {
        MemberReport.Request request = new MemberReport.Request("", detail);
        return call(KeyspaceCalls.REPORT, request, REPORT_LIMIT, MemberReport.class);
    }

    /** A report that has every change which was acknowledged before this call. */
    public MemberReport currentReport() throws IOException {
        MemberReport report = report(MemberReport.Detail.CATALOG);
        if (!report.isCurrent()) {
            throw new IOException("no quorum has confirmed the list of keyspaces at " + member);
        }
        return report;
    }

    public Outcome create(String name, int port) throws IOException {
        Change.Settings settings = new Change.Settings(Address.NONE, at(port), QUOTA_BYTES);
        return change(Change.Action.CREATE, name, "", settings, Duration.ZERO);
    }

    public Outcome update(String name, Address before, int port, long quotaBytes)
            throws IOException {
        Change.Settings settings = new Change.Settings(before, at(port), quotaBytes);
        return change(Change.Action.UPDATE, name, "", settings, Duration.ZERO);
    }

    public Outcome delete(String name, String id, Duration keep) throws IOException {
        return change(Change.Action.DELETE, name, id, null, keep);
    }

    public Outcome undelete(String name, String id) throws IOException {
        return change(Change.Action.UNDELETE, name, id, null, Duration.ZERO);
    }

    /** Replaces this member's replica. */
    public Outcome repair(String name) throws IOException {
        return change(Change.Action.REPAIR, name, "", null, Duration.ZERO);
    }

    private static Address at(int port) {
        return new Address(port, List.of(), List.of());
    }

    private Outcome change(
            Change.Action action,
            String name,
            String id,
            Change.@Nullable Settings settings,
            Duration keep)
            throws IOException {
        Change change =
                new Change(action, name, id, settings, keep.toMillis(), null, List.of(""), false);
        return call(KeyspaceCalls.CHANGE, change, CHANGE_LIMIT, Outcome.class);
    }

    private <T> T call(
            MethodDescriptor<StringValue, StringValue> method,
            Object request,
            Duration limit,
            Class<T> type)
            throws IOException {
        if (!member.runs()) {
            throw new IOException(member + " is down");
        }
        long nanos = limit.toNanos();
        ClientSettings settings =
                new ClientSettings(
                        List.of(member.clientUrl()),
                        nanos,
                        nanos,
                        nanos,
                        false,
                        0,
                        0,
                        member.tlsFiles(),
                        "",
                        "",
                        "");
        try (EtcdClient client = EtcdClient.connect(settings)) {
            Deadline deadline = Deadline.after(nanos, TimeUnit.NANOSECONDS);
            return MemberRequests.askKeyspaces(client, method, request, deadline, type);
        } catch (CallFailure e) {
            throw new IOException(member + ": " + e.text(), e);
        }
    }
}
