package dev.plinth.lab.torture.cluster;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.admin.ChangeRequest;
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
 * The calls with which a torture round lists and changes keyspaces through one member, as an
 * operator would. Each call has a new connection, so that no earlier failure delays it. A call that
 * fails throws an {@link IOException} with the member's error message.
 */
public record KeyspaceApi(TortureMember member) {
    public static final long QUOTA_BYTES = 2L << 30;

    private static final Duration REPORT_TIMEOUT = Duration.ofSeconds(6);
    private static final Duration CHANGE_TIMEOUT = Duration.ofSeconds(20);

    /** Returns the member's report on all keyspaces. */
    public MemberReport report(MemberReport.Detail detail) throws IOException {
        MemberReport.Request request = new MemberReport.Request(/* keyspace= */ "", detail);
        return call(KeyspaceCalls.REPORT, request, REPORT_TIMEOUT, MemberReport.class);
    }

    /** Returns a report that contains every change which was acknowledged before this call. */
    public MemberReport currentReport() throws IOException {
        MemberReport report = report(MemberReport.Detail.CATALOG);
        if (!report.isCurrent()) {
            throw new IOException("no quorum has confirmed the list of keyspaces at " + member);
        }
        return report;
    }

    public Outcome create(String name, int port) throws IOException {
        ChangeRequest.Settings settings =
                new ChangeRequest.Settings(Address.NONE, addressWithPort(port), QUOTA_BYTES);
        return change(ChangeRequest.Action.CREATE, name, /* id= */ "", settings, Duration.ZERO);
    }

    public Outcome update(String name, Address before, int port, long quotaBytes)
            throws IOException {
        ChangeRequest.Settings settings =
                new ChangeRequest.Settings(before, addressWithPort(port), quotaBytes);
        return change(ChangeRequest.Action.UPDATE, name, /* id= */ "", settings, Duration.ZERO);
    }

    /**
     * Deletes the keyspace with this name and cluster ID, whose files then stay for {@code keep}.
     */
    public Outcome delete(String name, String id, Duration keep) throws IOException {
        return change(ChangeRequest.Action.DELETE, name, id, /* settings= */ null, keep);
    }

    public Outcome undelete(String name, String id) throws IOException {
        return change(ChangeRequest.Action.UNDELETE, name, id, /* settings= */ null, Duration.ZERO);
    }

    /** Replaces this member's replica of the keyspace. */
    public Outcome repair(String name) throws IOException {
        return change(
                ChangeRequest.Action.REPAIR,
                name,
                /* id= */ "",
                /* settings= */ null,
                Duration.ZERO);
    }

    private static Address addressWithPort(int port) {
        return new Address(port, List.of(), List.of());
    }

    private Outcome change(
            ChangeRequest.Action action,
            String name,
            String id,
            ChangeRequest.@Nullable Settings settings,
            Duration keep)
            throws IOException {
        ChangeRequest change =
                new ChangeRequest(
                        action,
                        name,
                        id,
                        settings,
                        keep.toMillis(),
                        /* content= */ null,
                        /* ownServerNames= */ List.of(""),
                        /* force= */ false);
        return call(KeyspaceCalls.CHANGE, change, CHANGE_TIMEOUT, Outcome.class);
    }

    private <T> T call(
            MethodDescriptor<StringValue, StringValue> method,
            Object request,
            Duration timeout,
            Class<T> type)
            throws IOException {
        if (!member.isRunning()) {
            throw new IOException(member + " is down");
        }
        long nanos = timeout.toNanos();
        ClientSettings settings =
                new ClientSettings(
                        List.of(member.clientUrl()),
                        /* dialTimeoutNanos= */ nanos,
                        /* keepAliveTimeNanos= */ nanos,
                        /* keepAliveTimeoutNanos= */ nanos,
                        /* probesIdle= */ false,
                        /* maxRequestBytes= */ 0,
                        /* maxReceiveBytes= */ 0,
                        member.tlsFiles(),
                        /* user= */ "",
                        /* password= */ "",
                        /* token= */ "");
        try (EtcdClient client = EtcdClient.connect(settings)) {
            Deadline deadline = Deadline.after(nanos, TimeUnit.NANOSECONDS);
            return MemberRequests.callKeyspaceService(client, method, request, deadline, type);
        } catch (CallFailure e) {
            throw new IOException(member + ": " + e.text(), e);
        }
    }
}
