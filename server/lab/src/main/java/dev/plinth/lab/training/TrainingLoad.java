package dev.plinth.lab.training;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.client.TlsConfig;
import dev.plinth.lab.compare.FirstRequests;
import dev.plinth.lab.keyspaces.TrainingKeyspaces;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.JsonLoop;
import dev.plinth.lab.load.WatchFanOut;
import dev.plinth.lab.load.Workload;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/**
 * The client process of {@code plinth train}. It sends every usual kind of call to the members, so
 * that their JVM records the classes and the profiles that later starts use.
 */
final class TrainingLoad {
    private static final int KEYS = 10_000;
    private static final int PUTS = 15_000;
    private static final int READS = 6_000;
    private static final int JSON_CALLS = 3_000;
    private static final int JSON_CLIENTS = 128;
    private static final int JSON_LARGE_BYTES = 20_000;

    /** How often the rarer calls are made: a lease, a watch, a request in JSON and logins. */
    private static final int RARE_CALL_ROUNDS = 2;

    private static final int START_TIMEOUT_SECONDS = 60;

    private TrainingLoad() {}

    /**
     * Runs every kind of load against each member, and ends the process.
     *
     * @param arguments the file of a certificate and the file of its key. Two arguments follow for
     *     each cluster: one endpoint without TLS, and all endpoints with TLS, separated by commas
     */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        Path certificate = Path.of(arguments[0]);
        TlsConfig tls =
                TlsConfig.trusting(certificate).identifiedBy(certificate, Path.of(arguments[1]));
        for (int i = 2; i < arguments.length; i += 2) {
            runWorkloads(arguments[i]);
            ApiServerCalls.run(arguments[i + 1].split(",", -1), tls);
        }
        // Keyspaces are trained last and briefly, so that the profiles remain those of a cluster
        // without keyspaces.
        int lastClusterArgument = arguments.length - 2;
        TrainingKeyspaces.run(
                arguments[lastClusterArgument],
                arguments[lastClusterArgument + 1].split(",", -1),
                tls);
        System.exit(0);
    }

    private static void runWorkloads(String endpoint) throws IOException, InterruptedException {
        Workload.Requests requests = Workload.Requests.of(KEYS, /* valueBytes= */ 256);
        ManagedChannel channel = NettyChannelBuilder.forTarget(endpoint).usePlaintext().build();
        // Make some puts with a deadline, because most clients set one and ClosedLoop does not.
        for (int i = 0; i < PUTS / 40; i++) {
            var _ =
                    KVGrpc.newBlockingStub(channel)
                            .withWaitForReady()
                            .withDeadlineAfter(START_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                            .put(requests.put(i));
        }
        channel.shutdownNow();
        try (ClosedLoop loop = new ClosedLoop(endpoint, /* connections= */ 8)) {
            loop.run(Workload.PUT, requests, /* clients= */ 64, PUTS);
            loop.run(Workload.GET, requests, /* clients= */ 16, READS);
            loop.run(Workload.GET_SERIALIZABLE, requests, /* clients= */ 16, READS);
            loop.run(Workload.RANGE_100, requests, /* clients= */ 8, READS / 20);
            loop.run(Workload.TXN, requests, /* clients= */ 32, READS);
            loop.run(Workload.TXN_10, requests, /* clients= */ 4, READS / 20);
        }
        runGatewayWorkload(endpoint, requests);
        try (WatchFanOut watchers =
                new WatchFanOut(
                        endpoint,
                        requests.key(0),
                        /* watchers= */ 100,
                        /* streams= */ 10,
                        /* connections= */ 2)) {
            watchers.putAndAwaitEvents(/* count= */ 100, requests.value(), /* watchers= */ 100);
        }
        for (int i = 0; i < RARE_CALL_ROUNDS; i++) {
            var _ = FirstRequests.measure(endpoint, /* startMillis= */ 0);
        }
    }

    /**
     * Trains the JSON gateway. Otherwise, a flood of JSON requests would begin in the interpreter,
     * and hold up all other calls.
     */
    private static void runGatewayWorkload(String endpoint, Workload.Requests requests)
            throws IOException, InterruptedException {
        Workload.Requests large = Workload.Requests.of(/* keyCount= */ 1, JSON_LARGE_BYTES);
        new JsonLoop(endpoint, "/v3/kv/put", large::put).run(/* clients= */ 1, JSON_CALLS / 30);
        new JsonLoop(endpoint, "/v3/kv/put", requests::put).run(JSON_CLIENTS, JSON_CALLS);
        new JsonLoop(
                        endpoint,
                        "/v3/kv/range",
                        number -> requests.get(number, /* serializable= */ false))
                .run(JSON_CLIENTS, JSON_CALLS);
    }
}
