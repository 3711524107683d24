package dev.plinth.tools.ctl;

import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.LeaseLeasesRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.KeepAliveResponses;

/**
 * The commands {@code lease grant}, {@code revoke}, {@code timetolive}, {@code list} and {@code
 * keep-alive}.
 */
record LeaseCommands(CtlContext context) {
    private static final String BAD_ID = "bad lease ID arg (%s), expecting ID in Hex";

    Command command() {
        return new Command("lease <subcommand>", "Lease related commands")
                .add(
                        new Command("grant <ttl>", "Creates leases").does(this::grant),
                        new Command("keep-alive [options] <leaseID>", "Keeps leases alive (renew)")
                                .flags(Flag.bool("once", "Resets the time to live once, and ends"))
                                .does(this::keepAlive),
                        new Command("list", "List all active leases").does(this::list),
                        new Command("revoke <leaseID>", "Revokes leases").does(this::revoke),
                        new Command("timetolive <leaseID> [options]", "Get lease information")
                                .flags(Flag.bool("keys", "Get keys attached to this lease"))
                                .does(this::timeToLive));
    }

    private void grant(ParsedFlags flags) throws ToolFailure {
        long ttl;
        try {
            ttl =
                    Numbers.parseDecimal(
                            flags.onlyArgument("lease grant command needs TTL argument"));
        } catch (CommandFailure e) {
            throw ToolFailure.badArguments("bad TTL (" + e.getMessage() + ")");
        }
        LeaseGrantRequest request = LeaseGrantRequest.newBuilder().setTTL(ttl).build();
        context.runUnary(
                flags,
                session -> {
                    try {
                        session.printer()
                                .leaseGrant(session.call(LeaseGrpc.getLeaseGrantMethod(), request));
                    } catch (CallFailure e) {
                        throw ToolFailure.error("failed to grant lease (" + e.text() + ")");
                    }
                });
    }

    private static long leaseArgument(ParsedFlags flags, String usageError) throws ToolFailure {
        return Numbers.parseLeaseId(flags.onlyArgument(usageError), BAD_ID);
    }

    private void revoke(ParsedFlags flags) throws ToolFailure {
        long lease = leaseArgument(flags, "lease revoke command needs 1 argument");
        LeaseRevokeRequest request = LeaseRevokeRequest.newBuilder().setID(lease).build();
        context.runUnary(
                flags,
                session -> {
                    try {
                        session.printer()
                                .leaseRevoke(
                                        lease,
                                        session.call(LeaseGrpc.getLeaseRevokeMethod(), request));
                    } catch (CallFailure e) {
                        throw ToolFailure.error("failed to revoke lease (" + e.text() + ")");
                    }
                });
    }

    private void timeToLive(ParsedFlags flags) throws ToolFailure {
        long lease = leaseArgument(flags, "lease timetolive command needs lease ID as argument");
        boolean withKeys = flags.isOn("keys");
        LeaseTimeToLiveRequest request =
                LeaseTimeToLiveRequest.newBuilder().setID(lease).setKeys(withKeys).build();
        context.runUnary(
                flags,
                session ->
                        runOrFailAsBadConnection(() ->
                                session.printer()
                                        .leaseTimeToLive(
                                                session.callWithoutDeadline(
                                                        LeaseGrpc.getLeaseTimeToLiveMethod(),
                                                        request),
                                                withKeys)));
    }

    private void list(ParsedFlags flags) throws ToolFailure {
        context.runUnary(
                flags,
                session ->
                        runOrFailAsBadConnection(() ->
                                session.printer()
                                        .leaseList(
                                                session.callWithoutDeadline(
                                                        LeaseGrpc.getLeaseLeasesMethod(),
                                                        LeaseLeasesRequest.getDefaultInstance()))));
    }

    @FunctionalInterface
    private interface Calls {
        void run() throws CallFailure, ToolFailure;
    }

    /** Makes calls. If one fails, the command ends with exit code 2, as in etcdctl. */
    private static void runOrFailAsBadConnection(Calls calls) throws ToolFailure {
        try {
            calls.run();
        } catch (CallFailure e) {
            throw new ToolFailure(ToolFailure.BAD_CONNECTION, e.text());
        }
    }

    private void keepAlive(ParsedFlags flags) throws ToolFailure {
        long lease = leaseArgument(flags, "lease keep-alive command needs lease ID as argument");
        context.runStreaming(
                flags,
                session -> {
                    if (flags.isOn("once")) {
                        runOrFailAsBadConnection(() -> renewOnce(session, lease));
                    } else {
                        context.signals().exitImmediatelyOnSignal();
                        renewUntilLost(session, lease);
                        session.printer().leaseEnded(lease);
                    }
                });
    }

    private static void renewOnce(CtlSession session, long lease) throws CallFailure, ToolFailure {
        try {
            session.printer().leaseKeepAlive(KeepAliveResponses.renewOnce(session.client(), lease));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static void renewUntilLost(CtlSession session, long lease) throws ToolFailure {
        try (KeepAliveResponses renewal = KeepAliveResponses.start(session.client(), lease)) {
            for (LeaseKeepAliveResponse response = renewal.next();
                    response != null;
                    response = renewal.next()) {
                session.printer().leaseKeepAlive(response);
                session.console().flush();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
