package dev.plinth.lab.bench;

import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.load.LoadPace;
import dev.plinth.tools.load.LoadRun;
import dev.plinth.walio.io.Clock;
import io.grpc.Deadline;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * One run of a command such as {@code bench put} against running servers. It has the flags, the
 * open connections and the report, and starts the clients that make the calls.
 */
final class BenchSession implements AutoCloseable {
    private final BenchContext context;
    private final ParsedFlags flags;
    private final ClientSettings settings;
    private final Connections connections;
    private final int clientCount;
    private final BenchReport report;

    private BenchSession(
            BenchContext context,
            ParsedFlags flags,
            ClientSettings settings,
            Connections connections,
            int clientCount) {
        this.context = context;
        this.flags = flags;
        this.settings = settings;
        this.connections = connections;
        this.clientCount = clientCount;
        this.report = new BenchReport(context, flags);
    }

    static BenchSession open(BenchContext context, ParsedFlags flags)
            throws ToolFailure, CallFailure {
        int clients = BenchFlags.intAtLeast(flags, "clients", /* minimum= */ 1);
        int connectionCount = BenchFlags.intAtLeast(flags, "conns", /* minimum= */ 1);
        int threads = BenchFlags.intAtLeast(flags, "threads", /* minimum= */ 0);
        if (flags.isOn("open-loop") && (!hasRate(flags) || flags.number("rate") == 0)) {
            throw ToolFailure.error("--open-loop needs a command with --rate above 0");
        }
        ClientSettings settings = BenchFlags.settings(flags, context.console());
        Connections connections =
                Connections.open(
                        settings,
                        connectionCount,
                        threads == 0 ? Math.max(1, context.processors() / 2) : threads);
        BenchSession session = new BenchSession(context, flags, settings, connections, clients);
        try {
            session.awaitServers(connectionCount);
            return session;
        } catch (CallFailure e) {
            session.close();
            throw e;
        }
    }

    private static boolean hasRate(ParsedFlags flags) {
        return flags.command().hasFlag("rate");
    }

    /** Opens the connections in advance, so that no measured call has to. */
    private void awaitServers(int connectionCount) throws CallFailure {
        Deadline deadline = Deadline.after(settings.dialTimeoutNanos(), TimeUnit.NANOSECONDS);
        for (int i = 0; i < connectionCount; i++) {
            connections
                    .connection(i)
                    .client()
                    .call(
                            MaintenanceGrpc.getStatusMethod(),
                            StatusRequest.getDefaultInstance(),
                            deadline);
        }
    }

    ParsedFlags flags() {
        return flags;
    }

    Clock clock() {
        return context.clock();
    }

    Connections connections() {
        return connections;
    }

    /** The client of the first connection, for calls that are not measured. */
    EtcdClient client() {
        return connections.connection(0).client();
    }

    ClientSettings settings() {
        return settings;
    }

    int clientCount() {
        return clientCount;
    }

    /** Creates the object that waits for a run and shows its progress. */
    RunProgress progress() {
        return new RunProgress(context.console());
    }

    /** The pace according to {@code --rate} and {@code --open-loop}, starting now. */
    LoadPace pace() throws ToolFailure {
        int rate = BenchFlags.intAtLeast(flags, "rate", /* minimum= */ 0);
        long now = clock().monotonicNanos();
        return flags.isOn("open-loop") ? LoadPace.steady(rate, now) : LoadPace.limited(rate, now);
    }

    /** Starts all clients, which together make {@code total} calls. It does not wait for them. */
    LoadRun start(long total, LoadPace pace, GrpcCaller.Requests requests) {
        LoadRun run = new LoadRun(clock(), pace, clientCount, total);
        SplittableRandom seeds = new SplittableRandom(1); // Each run draws the same keys.
        for (int i = 0; i < clientCount; i++) {
            new GrpcCaller(run, i, connections.connection(i), requests, seeds.split()).start();
        }
        return run;
    }

    /** Makes {@code --total} calls of one kind and prints their report. */
    void measure(String name, GrpcCaller.Requests requests)
            throws ToolFailure, InterruptedException {
        int total = BenchFlags.intAtLeast(flags, "total", /* minimum= */ 1);
        report.add(
                /* heading= */ "",
                new Section(name, start(total, pace(), requests).await(progress())));
    }

    /**
     * Like {@link #measure}, for calls that block their thread because they consist of several
     * requests.
     */
    void measureBlocking(String name, LoadRun.BlockingCall call)
            throws ToolFailure, InterruptedException {
        int total = BenchFlags.intAtLeast(flags, "total", /* minimum= */ 1);
        LoadRun run = new LoadRun(clock(), pace(), clientCount, total).startBlocking(call);
        report.add(/* heading= */ "", new Section(name, run.await(progress())));
    }

    BenchReport report() {
        return report;
    }

    @Override
    public void close() {
        connections.close();
    }
}
