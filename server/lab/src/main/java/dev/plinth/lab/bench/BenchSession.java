package dev.plinth.lab.bench;

import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.tools.cli.ParsedFlags;
import dev.plinth.tools.cli.ToolFailure;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.walio.io.Clock;
import io.grpc.Deadline;
import java.util.concurrent.TimeUnit;

/** A running benchmark: its flags, connections and results. */
final class BenchSession implements AutoCloseable {
    private final BenchContext context;
    private final ParsedFlags flags;
    private final ClientSettings settings;
    private final Connections connections;
    private final int clients;
    private final BenchReport report;

    private BenchSession(
            BenchContext context,
            ParsedFlags flags,
            ClientSettings settings,
            Connections connections,
            int clients) {
        this.context = context;
        this.flags = flags;
        this.settings = settings;
        this.connections = connections;
        this.clients = clients;
        this.report = new BenchReport(context, flags);
    }

    static BenchSession open(BenchContext context, ParsedFlags flags)
            throws ToolFailure, CallFailure {
        int clients = BenchFlags.count(flags, "clients", 1);
        int connectionCount = BenchFlags.count(flags, "conns", 1);
        int threads = BenchFlags.count(flags, "threads", 0);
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
        return flags.command().takes("rate");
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

    /** Number of logical clients. */
    int clients() {
        return clients;
    }

    Waiting waiting() {
        return new Waiting(context.console());
    }

    /** The pace according to {@code --rate} and {@code --open-loop}, starting now. */
    Pace pace() throws ToolFailure {
        int rate = BenchFlags.count(flags, "rate", 0);
        long now = clock().monotonicNanos();
        return flags.isOn("open-loop") ? Pace.steady(rate, now) : Pace.limited(rate, now);
    }

    /** Makes calls of one kind and prints their report. */
    void measure(String name, long total, Pace pace, CallLoop.Requests requests)
            throws InterruptedException {
        long start = clock().monotonicNanos();
        Latencies[] latencies =
                new CallLoop(connections, clock(), pace, requests, total, 1)
                        .run(clients, waiting());
        report.add("", new Section(name, latencies[0], clock().monotonicNanos() - start));
    }

    BenchReport report() {
        return report;
    }

    @Override
    public void close() {
        connections.close();
    }
}
