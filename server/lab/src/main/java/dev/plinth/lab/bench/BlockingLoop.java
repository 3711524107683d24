package dev.plinth.lab.bench;

import dev.plinth.tools.cli.ToolFailure;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/**
 * Runs logical clients that make several calls in a row, each client on its own virtual thread.
 * Otherwise like {@link CallLoop}.
 */
final class BlockingLoop {
    /** One unit of work of a client. */
    @FunctionalInterface
    interface Work {
        void run(EtcdClient client, int index) throws CallFailure, InterruptedException;
    }

    private final BenchSession session;
    private final long total;
    private final Pace pace;
    private final AtomicLong startedUnits = new AtomicLong();
    private final LongAdder finishedUnits = new LongAdder();

    BlockingLoop(BenchSession session, long total) throws ToolFailure {
        this.session = session;
        this.total = total;
        this.pace = session.pace();
    }

    /** Does all the work and prints the report. */
    void run(String name, Work work) throws InterruptedException {
        long start = session.clock().monotonicNanos();
        int clients = session.clients();
        CountDownLatch working = new CountDownLatch(clients);
        List<Latencies> latencies = new ArrayList<>();
        for (int i = 0; i < clients; i++) {
            int index = i;
            Latencies ownLatencies = new Latencies();
            latencies.add(ownLatencies);
            Thread.ofVirtual()
                    .start(() -> {
                        try {
                            repeat(
                                    session.connections().connection(index).client(),
                                    index,
                                    work,
                                    ownLatencies);
                        } finally {
                            working.countDown();
                        }
                    });
        }
        session.waiting().await(working, finishedUnits::sum, total);
        long elapsed = session.clock().monotonicNanos() - start;
        Latencies all = new Latencies();
        latencies.forEach(all::add);
        session.report().add("", new Section(name, all, elapsed));
    }

    private void repeat(EtcdClient client, int index, Work work, Latencies latencies) {
        while (startedUnits.getAndIncrement() < total) {
            long now = session.clock().monotonicNanos();
            long due = pace.reserve(now);
            if (due > now) {
                EtcdClient.pause(due - now);
            }
            long begin = pace.isSteady() ? due : session.clock().monotonicNanos();
            try {
                work.run(client, index);
                latencies.record(begin, session.clock().monotonicNanos());
            } catch (CallFailure e) {
                latencies.failed(e.text());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return;
            }
            finishedUnits.increment();
        }
    }
}
