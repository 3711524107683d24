package dev.plinth.lab.load;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.tools.load.LoadPace;
import dev.plinth.tools.load.LoadResult;
import dev.plinth.tools.load.LoadRun;
import dev.plinth.walio.io.SystemClock;
import io.grpc.MethodDescriptor;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.function.LongFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Generates as much gRPC load as a server takes. Logical clients share some connections, and each
 * client sends its next request when the previous one has been answered.
 *
 * <p>All clients and connections run on a single event-loop thread, which also updates the
 * histogram, so there are no locks and no hand-offs.
 */
public final class ClosedLoop implements AutoCloseable {
    /** The TTL of the leases. It is so long that none expires during a later measurement. */
    private static final long LEASE_SECONDS = TimeUnit.DAYS.toSeconds(1);

    // These are for load(), whose transactions stay within etcd's default limits.
    private static final int LOAD_PUTS = 128;
    private static final int LOAD_BYTES = 1 << 20;
    private static final int LOAD_CLIENTS = 16;

    private final LoopThread loop;
    private final List<LoadConnection> connections = new ArrayList<>();

    /**
     * The ID of the first client's lease. The other clients have the following IDs. It is random,
     * so that two loops do not use the same leases.
     */
    private final long firstLease = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE / 2);

    /** How many clients have a lease. They keep it from one run to the next. */
    private int leases;

    public ClosedLoop(String endpoint, int connections) {
        this(new LoopThread(), endpoint, connections);
    }

    /** Connects with TLS, unless the context is null. */
    public ClosedLoop(String endpoint, int connections, @Nullable SslContext tls) {
        this(new LoopThread(tls), endpoint, connections);
    }

    /** Runs on the given thread. Closing this object ends that thread. */
    ClosedLoop(LoopThread loop, String endpoint, int connections) {
        this.loop = loop;
        for (int i = 0; i < connections; i++) {
            this.connections.add(loop.open(endpoint));
        }
    }

    /**
     * Connects without TLS, makes {@code total} single puts with {@code clients} clients, and
     * disconnects.
     */
    public static LoadResult put(
            String endpoint, int connections, Workload.Requests requests, int clients, long total)
            throws IOException, InterruptedException {
        try (ClosedLoop loop = new ClosedLoop(endpoint, connections)) {
            return loop.run(Workload.PUT, requests, clients, total);
        }
    }

    /**
     * Connects without TLS, stores every key of the key space with {@link #load}, and disconnects.
     */
    public static void fill(String endpoint, int connections, Workload.Requests requests)
            throws IOException, InterruptedException {
        try (ClosedLoop loop = new ClosedLoop(endpoint, connections)) {
            loop.load(requests, requests.keySpace());
        }
    }

    /**
     * Makes {@code total} calls with {@code clients} clients.
     *
     * @throws IOException with the first error if every call failed
     */
    public LoadResult run(Workload workload, Workload.Requests requests, int clients, long total)
            throws IOException, InterruptedException {
        LongFunction<MessageLite> numbered = number -> workload.request(requests, number);
        return workload == Workload.LEASE_KEEP_ALIVE
                ? renew(numbered, clients, total)
                : run(workload.method(), numbered, clients, total);
    }

    /**
     * Makes {@code total} calls of any method that takes a single request. Requests are numbered
     * from 0.
     */
    public LoadResult run(
            MethodDescriptor<?, ?> method,
            LongFunction<MessageLite> requests,
            int clients,
            long total)
            throws IOException, InterruptedException {
        return runCallers(newRun(clients, total), clients, method, requests);
    }

    /** Makes calls until the time is over; each client makes at least one. */
    public LoadResult runFor(
            MethodDescriptor<?, ?> method,
            LongFunction<MessageLite> requests,
            int clients,
            Duration time)
            throws IOException, InterruptedException {
        return runCallers(
                newRun(clients, LoadRun.ENDLESS).endAfter(time.toNanos()),
                clients,
                method,
                requests);
    }

    /**
     * Fills the store: makes at least {@code count} puts in large transactions, which is several
     * times faster than one by one.
     *
     * @throws IOException if one fails
     */
    public void load(Workload.Requests requests, long count)
            throws IOException, InterruptedException {
        int fitting = LOAD_BYTES / Math.max(1, requests.value().size());
        // A transaction must not put a key twice.
        int puts = Math.clamp(fitting, 1, Math.min(LOAD_PUTS, requests.keySpace()));
        long total = Math.ceilDiv(count, puts);
        run(KVGrpc.getTxnMethod(), number -> requests.txn(number, puts), LOAD_CLIENTS, total)
                .requireNoFailure();
    }

    /** Compacts the history, and waits until it is deleted. */
    public void compact(long revision) throws IOException, InterruptedException {
        MessageLite request =
                CompactionRequest.newBuilder().setRevision(revision).setPhysical(true).build();
        run(KVGrpc.getCompactMethod(), _ -> request, /* clients= */ 1, /* total= */ 1);
    }

    private static LoadRun newRun(int clients, long total) {
        return new LoadRun(new SystemClock(), LoadPace.UNLIMITED, clients, total);
    }

    private LoadResult runCallers(
            LoadRun run,
            int clients,
            MethodDescriptor<?, ?> method,
            LongFunction<MessageLite> requests)
            throws IOException, InterruptedException {
        return runClients(
                run,
                clients,
                client -> new LeanClients.Caller(run, connectionOf(client), method, requests));
    }

    /** Grants a lease to each client that has none yet, and then measures the renewals. */
    private LoadResult renew(LongFunction<MessageLite> renewals, int clients, long total)
            throws IOException, InterruptedException {
        if (leases < clients) {
            long first = firstLease + leases;
            int missing = clients - leases;
            run(LeaseGrpc.getLeaseGrantMethod(), number -> grant(first + number), missing, missing);
            leases = clients;
        }
        LoadRun run = newRun(clients, total);
        return runClients(
                run,
                clients,
                client ->
                        new LeanClients.Renewer(
                                run, connectionOf(client), renewals.apply(firstLease + client)));
    }

    private static LeaseGrantRequest grant(long lease) {
        return LeaseGrantRequest.newBuilder().setID(lease).setTTL(LEASE_SECONDS).build();
    }

    private LoadConnection connectionOf(int client) {
        return connections.get(client % connections.size());
    }

    private LoadResult runClients(LoadRun run, int clients, IntFunction<LoadRun.Client> newClient)
            throws IOException, InterruptedException {
        List<LoadRun.Client> all = IntStream.range(0, clients).mapToObj(newClient).toList();
        // Start all clients in one task, so that the first requests of a connection share a write
        // like the later ones.
        loop.group().execute(() -> all.forEach(LoadRun.Client::start));
        return resultOf(run);
    }

    /** Waits for the end of a run, and throws if none of its calls succeeded. */
    static LoadResult resultOf(LoadRun run) throws IOException, InterruptedException {
        LoadResult result = run.await();
        if (result.latencies().count() == 0) {
            throw new IOException("every call failed: " + result.latencies().firstError());
        }
        return result;
    }

    @Override
    public void close() {
        loop.close();
    }
}
