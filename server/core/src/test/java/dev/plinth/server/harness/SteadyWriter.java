package dev.plinth.server.harness;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.mvccpb.KeyValue;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * A client that keeps writing new keys while members come and go, and records which writes were
 * acknowledged. It limits its rate to leave the CPU to the members, because tests check whether
 * writes survive, not how many there are.
 */
public final class SteadyWriter implements AutoCloseable {
    private static final int READ_EVERY = 8;
    private static final long PACE_NANOS = TimeUnit.MILLISECONDS.toNanos(4);

    private final String prefix;
    private final Duration deadline;
    private final List<String> staleReads = new CopyOnWriteArrayList<>();

    private final List<ClusterNode> nodes = new CopyOnWriteArrayList<>();
    private final List<String> failures = new CopyOnWriteArrayList<>();
    private final Set<String> acknowledged = new TreeSet<>();
    private final Thread thread = new Thread(this::run, "steady-writer");
    private volatile boolean isStopping;

    public SteadyWriter(List<ClusterNode> nodes) {
        this(nodes, "steady/", Duration.ofSeconds(15));
    }

    /**
     * Starts writing.
     *
     * @param prefix prefix of the keys; ends with a slash
     * @param deadline of each call
     */
    public SteadyWriter(List<ClusterNode> nodes, String prefix, Duration deadline) {
        this.prefix = prefix;
        this.deadline = deadline;
        this.nodes.addAll(nodes);
        thread.start();
    }

    /** Uses these members from now on. */
    public void use(List<ClusterNode> present) {
        nodes.addAll(present.stream().filter(node -> !nodes.contains(node)).toList());
        nodes.retainAll(present);
    }

    private void run() {
        for (int number = 0; !isStopping; number++) {
            String key = prefix + "%08d".formatted(number);
            LockSupport.parkNanos(PACE_NANOS);
            // If a member refuses, try the next one. Writing the same key twice does no harm.
            for (int turn = number; !isStopping && !isPut(key, turn); turn++) {
                LockSupport.parkNanos(PACE_NANOS);
            }
            if (number % READ_EVERY == 0 && !isStopping) {
                readBack(key, nodes.get((number / READ_EVERY) % nodes.size()));
            }
        }
    }

    private boolean isPut(String key, int turn) {
        ClusterNode node = nodes.get(turn % nodes.size());
        try {
            ByteString bytes = ByteString.copyFromUtf8(key);
            var _ = calls(node).put(PutRequest.newBuilder().setKey(bytes).setValue(bytes).build());
            synchronized (acknowledged) {
                acknowledged.add(key);
                acknowledged.notifyAll();
            }
            return true;
        } catch (StatusRuntimeException e) {
            failures.add(node + ": " + e.getStatus());
            return false;
        }
    }

    private KVGrpc.KVBlockingStub calls(ClusterNode node) {
        return node.keys().withDeadlineAfter(deadline.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Checks that a linearizable read through any member finds an acknowledged key. */
    private void readBack(String key, ClusterNode node) {
        RangeRequest request =
                RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
        try {
            if (calls(node).range(request).getCount() == 0) {
                staleReads.add(key + " at " + node);
            }
        } catch (StatusRuntimeException e) {
            failures.add(node + ": read: " + e.getStatus());
        }
    }

    /** Acknowledged keys that a later read did not find. */
    public List<String> staleReads() {
        return List.copyOf(staleReads);
    }

    /** Waits until {@code count} more writes have been acknowledged. */
    public void awaitMore(int count, Duration limit, String during) {
        long deadlineNanos = System.nanoTime() + limit.toNanos();
        synchronized (acknowledged) {
            int wanted = acknowledged.size() + count;
            while (acknowledged.size() < wanted) {
                long left = TimeUnit.NANOSECONDS.toMillis(deadlineNanos - System.nanoTime());
                if (left <= 0) {
                    throw new AssertionError(
                            "%s: %d writes of %s are missing after %s"
                                    .formatted(
                                            during, wanted - acknowledged.size(), prefix, limit));
                }
                try {
                    acknowledged.wait(left);
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new IllegalStateException("interrupted", e);
                }
            }
        }
    }

    public int acknowledgedCount() {
        synchronized (acknowledged) {
            return acknowledged.size();
        }
    }

    /** The errors of writes that were not acknowledged. */
    public List<String> failures() {
        return List.copyOf(failures);
    }

    /** Acknowledged keys that a member lacks. */
    public Set<String> missingAt(ClusterNode node) {
        Set<String> expected;
        synchronized (acknowledged) {
            expected = new TreeSet<>(acknowledged);
        }
        RangeRequest all =
                RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(prefix))
                        .setRangeEnd(ByteString.copyFromUtf8(prefix.replace('/', '0')))
                        .setKeysOnly(true)
                        .build();
        for (KeyValue found : node.keys().range(all).getKvsList()) {
            expected.remove(found.getKey().toStringUtf8());
        }
        return expected;
    }

    @Override
    public void close() {
        stop();
    }

    /** Stops writing after the current write. */
    public void stop() {
        isStopping = true;
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted before the writer had stopped", e);
        }
    }
}
