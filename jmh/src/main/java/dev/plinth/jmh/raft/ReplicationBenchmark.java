package dev.plinth.jmh.raft;

import dev.plinth.raft.Entry;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Measures raft entries of 256 bytes from the proposal until all members have applied them, with a
 * leader and two followers on one core. The time is the total of all three, including the
 * compaction of their logs.
 *
 * <p>{@code -prof gc} shows the allocations. {@link #entriesAlone} only creates the entries, so
 * whatever {@link #replicate} allocates beyond that is the cost of consensus. For each entry, that
 * is one object of 56 bytes (the proposal with its term and index) and its slots in seven arrays of
 * references. Each batch adds about 4 KiB of messages and lists.
 */
@State(Scope.Thread)
@BenchmarkMode(Mode.Throughput)
@OutputTimeUnit(TimeUnit.SECONDS)
@Warmup(iterations = 5, time = 2)
@Measurement(iterations = 5, time = 2)
@Fork(1)
public class ReplicationBenchmark {
    private static final int BATCH = 64;
    private static final int LARGE_BATCH = 256;
    private static final int ENTRY_SIZE = 256;

    @Param({"3"})
    int members;

    private MemoryCluster cluster;

    @Setup
    public void start() {
        cluster = new MemoryCluster(members);
    }

    /** Only creates the entries, as a baseline for the allocation. */
    @Benchmark
    @OperationsPerInvocation(BATCH)
    public List<Entry> entriesAlone() {
        return batch(BATCH);
    }

    /** Replicates batches of the size that a busy server proposes. */
    @Benchmark
    @OperationsPerInvocation(BATCH)
    public long replicate() {
        cluster.replicate(batch(BATCH));
        return cluster.appliedEntries();
    }

    /** Replicates larger batches, to show the cost per batch. */
    @Benchmark
    @OperationsPerInvocation(LARGE_BATCH)
    public long replicateLargeBatches() {
        cluster.replicate(batch(LARGE_BATCH));
        return cluster.appliedEntries();
    }

    /** Replicates one proposal at a time, to show the cost without batching. */
    @Benchmark
    public long replicateOneByOne() {
        cluster.replicate(List.of(Entry.proposal(new byte[ENTRY_SIZE])));
        return cluster.appliedEntries();
    }

    private static List<Entry> batch(int size) {
        List<Entry> entries = new ArrayList<>(size);
        for (int i = 0; i < size; i++) {
            entries.add(Entry.proposal(new byte[ENTRY_SIZE]));
        }
        return entries;
    }
}
