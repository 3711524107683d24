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

    // Settings of bulkPut(). They keep its transactions within etcd's default limits.
    private static final int BULK_PUTS_MAX = 128;
    private static final int BULK_BYTES_MAX = 1 << 20;
    private static final int BULK_CLIENTS = 16;

    private final LoopThread eventLoop;
    private final List<LoadConnection> connections = new ArrayList<>();

    /**
     * The ID of the first client's lease. The other clients have the following IDs. It is random,
     * so that two instances of this class do not use the same leases.
     */
    private final long firstLease = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE / 2);

    /** How many clients have a lease. They keep it from one run to the next. */
    private int leaseCount;

    public ClosedLoop(String endpoint, int connections) {
        this(new LoopThread(), endpoint, connections);
    }

    /** Connects with TLS, unless the context is null. */
    public ClosedLoop(String endpoint, int connections, @Nullable SslContext tls) {
        this(new LoopThread(tls), endpoint, connections);
    }

    /** Runs on the given thread. Closing this object ends that thread. */
    ClosedLoop(LoopThread eventLoop, String endpoint, int connections) {
        this.eventLoop = eventLoop;
        for (int i = 0; i < connections; i++) {
            this.connections.add(eventLoop.open(endpoint));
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
     * Connects without TLS, stores every key of {@code requests} with {@link #bulkPut}, and
     * disconnects.
     */
    public static void fill(String endpoint, int connections, Workload.Requests requests)
            throws IOException, InterruptedException {
        try (ClosedLoop loop = new ClosedLoop(endpoint, connections)) {
            loop.bulkPut(requests, requests.keyCount());
        }
    }

    /**
     * Makes {@code total} calls with {@code clients} clients.
     *
     * @throws IOException with the first error if every call failed
     */
    public LoadResult run(Workload workload, Workload.Requests requests, int clients, long total)
            throws IOException, InterruptedException {
        LongFunction<MessageLite> requestByNumber = number -> workload.request(requests, number);
        return workload == Workload.LEASE_KEEP_ALIVE
                ? runLeaseRenewals(requestByNumber, clients, total)
                : run(workload.method(), requestByNumber, clients, total);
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
        return runUnaryCalls(newRun(clients, total), clients, method, requests);
    }

    /** Makes calls until the time is over; each client makes at least one. */
    public LoadResult runFor(
            MethodDescriptor<?, ?> method,
            LongFunction<MessageLite> requests,
            int clients,
            Duration time)
            throws IOException, InterruptedException {
        return runUnaryCalls(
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
    public void bulkPut(Workload.Requests requests, long count)
            throws IOException, InterruptedException {
        int valuesThatFit = BULK_BYTES_MAX / Math.max(1, requests.value().size());
        // A transaction must not put a key twice.
        int putsPerTxn = Math.clamp(valuesThatFit, 1, Math.min(BULK_PUTS_MAX, requests.keyCount()));
        long total = Math.ceilDiv(count, putsPerTxn);
        run(KVGrpc.getTxnMethod(), number -> requests.txn(number, putsPerTxn), BULK_CLIENTS, total)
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

    private LoadResult runUnaryCalls(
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
    private LoadResult runLeaseRenewals(LongFunction<MessageLite> renewals, int clients, long total)
            throws IOException, InterruptedException {
        if (leaseCount < clients) {
            long first = firstLease + leaseCount;
            int missing = clients - leaseCount;
            run(
                    LeaseGrpc.getLeaseGrantMethod(),
                    number -> grantRequest(first + number),
                    missing,
                    missing);
            leaseCount = clients;
        }
        LoadRun run = newRun(clients, total);
        return runClients(
                run,
                clients,
                client ->
                        new LeanClients.Renewer(
                                run, connectionOf(client), renewals.apply(firstLease + client)));
    }

    private static LeaseGrantRequest grantRequest(long lease) {
        return LeaseGrantRequest.newBuilder().setID(lease).setTTL(LEASE_SECONDS).build();
    }

    private LoadConnection connectionOf(int client) {
        return connections.get(client % connections.size());
    }

    private LoadResult runClients(LoadRun run, int clients, IntFunction<LoadRun.Client> newClient)
            throws IOException, InterruptedException {
        List<LoadRun.Client> all = IntStream.range(0, clients).mapToObj(newClient).toList();
        // Start all clients in one task, so that each connection sends their first requests in one
        // socket write, as it does with later requests.
        eventLoop.group().execute(() -> all.forEach(LoadRun.Client::start));
        return awaitResult(run);
    }

    /** Waits for the end of a run, and throws if none of its calls succeeded. */
    static LoadResult awaitResult(LoadRun run) throws IOException, InterruptedException {
        LoadResult result = run.await();
        if (result.latencies().count() == 0) {
            throw new IOException("every call failed: " + result.latencies().firstError());
        }
        return result;
    }

    @Override
    public void close() {
        eventLoop.close();
    }
}
