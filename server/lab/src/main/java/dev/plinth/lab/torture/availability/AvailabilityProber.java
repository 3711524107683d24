package dev.plinth.lab.torture.availability;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Range;
import dev.plinth.client.RetryPolicy;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchSignal;
import dev.plinth.client.WatchSpec;
import dev.plinth.lab.torture.cluster.Eventually;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.lab.torture.history.NumberedValues;
import dev.plinth.lab.torture.history.StoreCheck;
import io.grpc.Status;
import java.io.IOException;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Measures availability during a torture round. It sends each kind of {@link Probe} to each member
 * once a second. No call waits for an earlier one, so a cluster that hangs gets as many calls as
 * one that responds. A call waits for its connection, but is not repeated.
 */
public final class AvailabilityProber implements AutoCloseable {
    private static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long RECONNECT_MILLIS = 250;
    private static final Bytes VALUE = NumberedValues.of(1);

    /**
     * The time to live of the probes' lease. It is longer than any round, so that no outage ends
     * the lease.
     */
    private static final Duration TTL = Duration.ofDays(365);

    private record Target(TortureMember member, PlinthClient client, Bytes key) {}

    private final List<Target> targets = new ArrayList<>();
    private final Queue<Probe> probes = new ConcurrentLinkedQueue<>();
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final AtomicLong lease = new AtomicLong();
    private final LongSupplier clock;
    private final Consumer<RuntimeException> onBug;

    /**
     * Grants the lease that the probes renew.
     *
     * @param clock nanoseconds since the start of the round
     * @param onBug gets an exception that shows a bug in this tool, not in a member
     * @throws IOException if the cluster grants no lease
     */
    public AvailabilityProber(
            List<TortureMember> members, LongSupplier clock, Consumer<RuntimeException> onBug)
            throws IOException, InterruptedException {
        this.clock = clock;
        this.onBug = onBug;
        // Retry until the grant succeeds. The result is the last error, or null for success.
        String problem =
                Eventually.awaitNoProblem(() -> {
                    lease.set(members.getFirst().client().leases().grant(TTL).id());
                    return null;
                });
        if (problem != null) {
            throw new IOException("the new cluster grants no lease: " + problem);
        }
        for (TortureMember member : members) {
            PlinthClient client =
                    member.mainStore()
                            .clientBuilder()
                            .retry(RetryPolicy.NONE)
                            .defaultDeadline(Probe.DEADLINE)
                            .build();
            Bytes key = Bytes.of(StoreCheck.UNRECORDED_PREFIX + "probe/" + member.name());
            targets.add(new Target(member, client, key));
        }
    }

    /** Starts to send the calls that are due between these times, evenly spaced. */
    public void start(long beginNanos, long endNanos) {
        List<Probe.Kind> kinds = List.of(Probe.Kind.values());
        int perPeriod = kinds.size() * targets.size();
        for (int i = 0; i < perPeriod; i++) {
            Target target = targets.get(i % targets.size());
            Probe.Kind kind = kinds.get(i / targets.size());
            long first = beginNanos + i * PERIOD_NANOS / perPeriod;
            threads.execute(() -> probePeriodically(kind, target, first, endNanos));
        }
    }

    private void probePeriodically(Probe.Kind kind, Target target, long first, long end) {
        try (ExecutorService calls = Executors.newVirtualThreadPerTaskExecutor()) {
            for (long at = first; at < end; at += PERIOD_NANOS) {
                TimeUnit.NANOSECONDS.sleep(at - clock.getAsLong());
                long due = at;
                calls.execute(() -> probe(kind, target, due));
            }
        } catch (InterruptedException _) {
            // The prober was closed early, because the round has failed.
        }
    }

    private void probe(Probe.Kind kind, Target target, long due) {
        long begin = clock.getAsLong();
        long deadline = begin + Probe.DEADLINE.toNanos();
        String error;
        try {
            call(kind, target, deadline);
            error = clock.getAsLong() > deadline ? "the response came too late" : null;
        } catch (EtcdException e) {
            // Give all timeouts the same text, because their messages contain figures that differ
            // each time.
            error =
                    e.code() == Status.Code.DEADLINE_EXCEEDED
                            ? "no response"
                            : String.valueOf(e.getMessage());
        } catch (IOException e) {
            error = String.valueOf(e.getMessage());
        } catch (InterruptedException _) {
            return;
        } catch (RuntimeException e) {
            onBug.accept(e);
            return;
        }
        probes.add(new Probe(kind, target.member.name(), due, clock.getAsLong() - begin, error));
    }

    private void call(Probe.Kind kind, Target target, long deadline)
            throws IOException, InterruptedException {
        PlinthClient client = target.client;
        switch (kind) {
            case READ -> {
                var _ = client.kv().range(Range.key(target.key));
            }
            case WRITE -> {
                var _ = client.kv().put(target.key, VALUE);
            }
            case WATCH -> watch(target, deadline);
            case RENEWAL -> {
                var _ = client.leases().renewOnce(lease.get());
            }
            case MEMBER_LIST -> {
                var _ = client.cluster().members();
            }
            case HEALTH -> checkHealth(target.member, deadline);
        }
    }

    private void watch(Target target, long deadline) throws IOException {
        long revision = target.client.kv().put(target.key, VALUE).header().revision();
        try (WatchCursor cursor =
                target.client.watches().open(WatchSpec.key(target.key).from(revision))) {
            WatchSignal signal;
            do {
                signal =
                        cursor.next(timeLeft(deadline))
                                .orElseThrow(() -> new IOException("the event did not come"));
            } while (!(signal instanceof WatchSignal.Batch));
        } catch (EtcdException.Compacted _) {
            // Another client has compacted the put's revision meanwhile, so this is the right
            // response.
        }
    }

    private void checkHealth(TortureMember member, long deadline)
            throws IOException, InterruptedException {
        while (true) {
            var connection =
                    (HttpURLConnection) member.healthUrl().toURL().openConnection(Proxy.NO_PROXY);
            // Add 1 because a timeout of 0 would mean no limit.
            int millis = (int) timeLeft(deadline).toMillis() + 1;
            connection.setConnectTimeout(millis);
            connection.setReadTimeout(millis);
            try {
                int status = connection.getResponseCode();
                if (status != HttpURLConnection.HTTP_OK) {
                    throw new IOException("HTTP status " + status);
                }
                return;
            } catch (ConnectException e) {
                // Like the other calls, this one waits for a member that is starting.
                if (timeLeft(deadline).toMillis() < RECONNECT_MILLIS) {
                    throw e;
                }
                Thread.sleep(RECONNECT_MILLIS);
            } finally {
                connection.disconnect();
            }
        }
    }

    private Duration timeLeft(long deadline) {
        return Duration.ofNanos(Math.max(0, deadline - clock.getAsLong()));
    }

    /** Waits until the last call has ended, and returns all probes in the order of their times. */
    public List<Probe> finish() {
        threads.close();
        return probes.stream().sorted(Comparator.comparingLong(Probe::dueNanos)).toList();
    }

    @Override
    public void close() {
        threads.shutdownNow();
        threads.close();
        targets.forEach(target -> target.client.close());
    }
}
