package dev.plinth.lab.bench;

import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ToolFailure;
import dev.plinth.lab.load.SkippedResponses;
import dev.plinth.tools.client.CallFailure;
import io.grpc.MethodDescriptor;
import java.util.ArrayList;
import java.util.List;

/**
 * {@code bench lease-keepalive}: renews leases. Each renewal opens a new stream, as clients do to
 * renew a lease once.
 */
record LeaseCommand(BenchContext context) {
    private static final long TTL_SECONDS = 100;
    private static final MethodDescriptor<LeaseKeepAliveRequest, Boolean> KEEP_ALIVE =
            SkippedResponses.of(LeaseGrpc.getLeaseKeepAliveMethod());

    Command command() {
        return new Command("lease-keepalive", "Benchmark lease keepalive")
                .flags(
                        Flag.number("total", 10_000, "Total number of lease keepalive requests"),
                        Flag.unsigned("rate", 0, "Maximum renewals per second (0 is no limit)"))
                .does(flags -> context.measure(flags, LeaseCommand::run));
    }

    private static void run(BenchSession session)
            throws ToolFailure, CallFailure, InterruptedException {
        LeaseGrantRequest grant = LeaseGrantRequest.newBuilder().setTTL(TTL_SECONDS).build();
        List<BenchCall<LeaseKeepAliveRequest>> renewals = new ArrayList<>();
        for (int i = 0; i < session.clientCount(); i++) {
            long lease =
                    session.client()
                            .call(LeaseGrpc.getLeaseGrantMethod(), grant, /* deadline= */ null)
                            .getID();
            renewals.add(
                    new BenchCall<>(
                            KEEP_ALIVE,
                            LeaseKeepAliveRequest.newBuilder().setID(lease).build(),
                            /* kind= */ 0));
        }
        session.measure("lease-keepalive", (client, _, _) -> renewals.get(client));
    }
}
