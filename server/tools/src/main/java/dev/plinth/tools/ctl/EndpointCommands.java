package dev.plinth.tools.ctl;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.HashKVRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.clients.call.Obstacle;
import dev.plinth.server.clients.call.WarmUpStatus;
import dev.plinth.server.error.EtcdError;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.diagnostics.MainStoreNote;
import dev.plinth.tools.print.EndpointHash;
import dev.plinth.tools.print.EndpointHealth;
import dev.plinth.tools.print.EndpointStatus;
import dev.plinth.tools.print.Printer;
import io.grpc.Deadline;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * The commands {@code endpoint health}, {@code status} and {@code hashkv}. They cover only the main
 * store. If the members' status shows that the cluster also has keyspaces, a {@link MainStoreNote}
 * tells the user so at the end.
 */
record EndpointCommands(CtlContext context) {
    private static final Flag WAIT_FOR_WARM_UP =
            Flag.duration(
                    "wait-for-warm-up",
                    "0s",
                    "ask again for up to this time, until each endpoint is healthy and has warmed up");

    private static final long RETRY_MILLIS = 250;

    Command command() {
        return new Command("endpoint <subcommand>", "Endpoint related commands")
                .inheritableFlags(List.of(ClusterEndpoints.CLUSTER))
                .add(
                        new Command(
                                        "hashkv",
                                        "Prints the KV history hash for each endpoint in"
                                                + " --endpoints")
                                .flags(
                                        Flag.number(
                                                "rev",
                                                0,
                                                "maximum revision to hash (default: latest"
                                                        + " revision)"))
                                .does(this::runHashKv),
                        new Command(
                                        "health",
                                        "Checks the healthiness of endpoints specified in"
                                                + " `--endpoints` flag")
                                .flags(WAIT_FOR_WARM_UP)
                                .does(this::runHealth),
                        new Command(
                                        "status",
                                        "Prints out the status of endpoints specified in"
                                                + " `--endpoints` flag")
                                .describe(
                                        """
                                        When --write-out is set to simple, this command prints out comma-separated status lists for each endpoint.
                                        The items in the lists are endpoint, ID, version, storage version, db size, in use, percentage not in use, quota, is leader, is learner, raft term, raft index, raft applied index, errors, downgrade target version, downgrade enabled.
                                        """)
                                .does(this::runStatus));
    }

    private static Deadline deadline(ParsedFlags flags) {
        return Deadline.after(flags.nanos("command-timeout"), TimeUnit.NANOSECONDS);
    }

    private static StatusResponse statusOrThrow(EtcdClient client, Deadline deadline)
            throws CallFailure {
        return client.call(
                MaintenanceGrpc.getStatusMethod(), StatusRequest.getDefaultInstance(), deadline);
    }

    // ---------------------------------------------------------------- health

    private void runHealth(ParsedFlags flags) throws ToolFailure {
        ClientSettings settings = context.settings(flags);
        Printer printer = context.output(flags).printer();
        List<String> endpoints = ClusterEndpoints.of(flags, settings);
        MainStoreNote keyspacesNote = new MainStoreNote();
        BlockingQueue<EndpointHealth> responses = new LinkedBlockingQueue<>();
        for (String endpoint : endpoints) {
            ClientSettings endpointSettings = settings.withEndpoints(List.of(endpoint));
            // A virtual thread that reads a socket starts the JDK's poller, which never leaves its
            // system call. The JVM would wait 300 ms for that thread at the end of the command.
            Thread.ofPlatform()
                    .daemon()
                    .start(() ->
                            responses.add(
                                    awaitHealthy(
                                            flags, endpointSettings, endpoint, keyspacesNote)));
        }
        List<EndpointHealth> inOrderOfCompletion = new ArrayList<>();
        try {
            while (inOrderOfCompletion.size() < endpoints.size()) {
                inOrderOfCompletion.add(responses.take());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ToolFailure.error("interrupted");
        }
        printer.endpointHealth(inOrderOfCompletion);
        keyspacesNote.printIfNeeded(context.console(), MainStoreNote.ADVICE_KEYSPACE_STATUS);
        if (!inOrderOfCompletion.stream().allMatch(EndpointHealth::isHealthy)) {
            throw ToolFailure.error("unhealthy cluster");
        }
    }

    /**
     * Checks an endpoint until it is healthy, or the time of {@link #WAIT_FOR_WARM_UP} is over.
     * Returns the last result.
     */
    private static EndpointHealth awaitHealthy(
            ParsedFlags flags,
            ClientSettings settings,
            String endpoint,
            MainStoreNote keyspacesNote) {
        long start = System.nanoTime();
        EndpointHealth health = checkHealth(flags, settings, endpoint, keyspacesNote);
        try {
            while (!health.isHealthy()
                    && System.nanoTime() - start < flags.nanos(WAIT_FOR_WARM_UP.name())) {
                Thread.sleep(RETRY_MILLIS);
                health = checkHealth(flags, settings, endpoint, keyspacesNote);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        return health;
    }

    private static EndpointHealth checkHealth(
            ParsedFlags flags,
            ClientSettings settings,
            String endpoint,
            MainStoreNote keyspacesNote) {
        long start = System.nanoTime();
        try (EtcdClient client = EtcdClient.connectForFewCalls(settings)) {
            start = System.nanoTime(); // the login does not count
            Deadline deadline = deadline(flags);
            requireQuorum(client, deadline);
            long tookNanos = System.nanoTime() - start;
            String alarms = describeAlarms(client, deadline);
            boolean requiresWarmUp = flags.nanos(WAIT_FOR_WARM_UP.name()) > 0;
            // fetchStatus() returns an empty status if the call fails, and the member would then
            // seem to have warmed up. So if the warm-up matters, use statusOrThrow().
            StatusResponse status =
                    requiresWarmUp
                            ? keyspacesNote.recordKeyspaceCount(statusOrThrow(client, deadline))
                            : keyspacesNote.fetchStatus(client, deadline);
            String errors = alarms.isEmpty() ? shortageErrors(status) : alarms;
            if (errors.isEmpty() && requiresWarmUp && WarmUpStatus.isWarmingUp(status)) {
                errors = "the member is still warming up";
            }
            return new EndpointHealth(endpoint, errors.isEmpty(), tookNanos, errors);
        } catch (CallFailure e) {
            return new EndpointHealth(
                    endpoint, /* isHealthy= */ false, System.nanoTime() - start, e.text());
        } catch (RuntimeException e) {
            // Without a response, the command would wait for this endpoint for ever.
            return new EndpointHealth(
                    endpoint, /* isHealthy= */ false, System.nanoTime() - start, String.valueOf(e));
        }
    }

    /**
     * Makes a linearizable read, which only succeeds if a quorum responds. "Permission denied" also
     * counts as success.
     */
    private static void requireQuorum(EtcdClient client, Deadline deadline) throws CallFailure {
        RangeRequest request = RangeRequest.newBuilder().setKey(KeyFlags.bytes("health")).build();
        try {
            client.call(KVGrpc.getRangeMethod(), request, deadline);
        } catch (CallFailure e) {
            if (!e.is(EtcdError.PERMISSION_DENIED)) {
                throw e;
            }
        }
    }

    /**
     * Returns the errors in a status which say that the store refuses calls for lack of space or
     * memory. These raise no alarm. The text is empty if there are none.
     */
    private static String shortageErrors(StatusResponse status) {
        List<String> found = new ArrayList<>();
        for (String error : status.getErrorsList()) {
            if (error.startsWith(Obstacle.ERROR_PREFIX)) {
                found.add(error);
            }
        }
        return String.join("; ", found);
    }

    /**
     * Returns the active alarms, or why they cannot be read. The text is empty if there are none.
     */
    private static String describeAlarms(EtcdClient client, Deadline deadline) {
        try {
            StringBuilder text = new StringBuilder();
            for (AlarmMember alarm :
                    client.call(
                                    MaintenanceGrpc.getAlarmMethod(),
                                    AlarmRequest.getDefaultInstance(),
                                    deadline)
                            .getAlarmsList()) {
                text.append(text.isEmpty() ? "Active Alarm(s): " : "")
                        .append(alarm.getAlarm())
                        .append(' ');
            }
            return text.toString();
        } catch (CallFailure _) {
            return "Unable to fetch the alarm list";
        }
    }

    // ---------------------------------------------------------------- status and hash

    @FunctionalInterface
    private interface EndpointCall<A> {
        A call(EtcdClient client, String endpoint) throws CallFailure;
    }

    private void runStatus(ParsedFlags flags) throws ToolFailure {
        ClientSettings settings = context.settings(flags);
        Printer printer = context.output(flags).printer();
        List<String> failures = new ArrayList<>();
        MainStoreNote keyspacesNote = new MainStoreNote();
        List<EndpointStatus> responses =
                callEachEndpoint(
                        flags,
                        settings,
                        "status",
                        failures,
                        (client, endpoint) ->
                                new EndpointStatus(
                                        endpoint,
                                        keyspacesNote.recordKeyspaceCount(
                                                statusOrThrow(client, deadline(flags)))));
        // If every server failed, people do not need an empty table, but programs expect a list.
        if (!responses.isEmpty() || failures.isEmpty() || !printer.isForPeople()) {
            printer.endpointStatus(responses);
        }
        keyspacesNote.printIfNeeded(context.console(), MainStoreNote.ADVICE_KEYSPACE_STATUS);
        if (!failures.isEmpty()) {
            throw ToolFailure.silent(ToolFailure.ERROR);
        }
    }

    private void runHashKv(ParsedFlags flags) throws ToolFailure {
        ClientSettings settings = context.settings(flags);
        Printer printer = context.output(flags).printer();
        HashKVRequest request = HashKVRequest.newBuilder().setRevision(flags.number("rev")).build();
        List<String> failures = new ArrayList<>();
        MainStoreNote keyspacesNote = new MainStoreNote();
        List<EndpointHash> responses =
                callEachEndpoint(
                        flags,
                        settings,
                        "hash",
                        failures,
                        (client, endpoint) -> {
                            EndpointHash hash =
                                    EndpointHash.of(
                                            endpoint,
                                            client.call(
                                                    MaintenanceGrpc.getHashKVMethod(),
                                                    request,
                                                    deadline(flags)),
                                            request.getRevision());
                            // The note needs the status to learn whether the cluster has keyspaces.
                            var _ = keyspacesNote.fetchStatus(client);
                            return hash;
                        });
        printer.endpointHash(responses);
        keyspacesNote.printIfNeeded(context.console(), MainStoreNote.ADVICE_ENDPOINTS);
        if (!failures.isEmpty()) {
            throw ToolFailure.error(failures.getLast());
        }
    }

    /**
     * Asks one server after the other.
     *
     * @param resultName what error messages call the result, such as "status"
     * @param failures receives the error of each server that did not respond
     * @return the responses of the others
     */
    private <A> List<A> callEachEndpoint(
            ParsedFlags flags,
            ClientSettings settings,
            String resultName,
            List<String> failures,
            EndpointCall<A> endpointCall)
            throws ToolFailure {
        List<A> responses = new ArrayList<>();
        for (String endpoint : ClusterEndpoints.of(flags, settings)) {
            try (EtcdClient client =
                    EtcdClient.connectForFewCalls(settings.withEndpoints(List.of(endpoint)))) {
                responses.add(endpointCall.call(client, endpoint));
            } catch (CallFailure e) {
                context.console()
                        .error(
                                "Failed to get the %s of endpoint %s (%s)"
                                        .formatted(resultName, endpoint, e.text()));
                failures.add(e.text());
            }
        }
        return responses;
    }
}
