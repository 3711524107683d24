package dev.plinth.server.memory;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.memory.StoreQuotas.Kind;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Adds up the maxima of all pools, without the plan's own arithmetic. */
final class MemoryPlanTest {
    private static final long MIB = 1 << 20;

    /** These methods of the plan are no pools of their own. */
    private static final Set<String> WITHIN_OTHER_POOLS =
            Set.of(
                    "heapBytes",
                    "bufferBytes",
                    "txnItemsMax",
                    "unstoredBytes",
                    // Parts of the shared memory, which MemoryBudget adds up.
                    "leaseBytes",
                    "settingBytes",
                    "tokenBytes",
                    "connectionBytes",
                    "unreadBytesPerConnection",
                    // Only the proxy has these.
                    "proxyWindowsBytes",
                    "proxyStreamWindowBytes",
                    // These are not charged: a limit for one connection, and memory for a start.
                    "streamsMax",
                    "replayBytes",
                    "indexRebuildBytes");

    /** The plan for the launcher's heap, without the survivor space that is always empty. */
    private static MemoryPlan planFor(long containerMiB) {
        long heapMiB =
                containerMiB < 512
                        ? Math.min(containerMiB * 3 / 8, 128)
                        : Math.min(containerMiB / 4, 30 << 10);
        long youngMiB = heapMiB < 128 ? heapMiB / 4 : 36;
        return new MemoryPlan(heapMiB * MIB - youngMiB * MIB / 3);
    }

    /** Each MiB up to 8 GiB, and then each GiB. */
    private static long[] containersFrom(long firstMiB) {
        return LongStream.concat(
                        LongStream.range(firstMiB, 8 << 10),
                        LongStream.rangeClosed(8, 512).map(gib -> gib << 10))
                .toArray();
    }

    /** The limit that a member's budget really hands out. */
    private static long limit(MemoryPlan plan, Kind kind) {
        MemoryPlan alone = new MemoryPlan(plan.heapBytes());
        StoreQuotas quotas = new StoreQuotas();
        var _ = new MemoryBudget(alone.budgetBytes(), alone, () -> 0, quotas);
        MemoryQuota quota = quotas.of(kind);
        return plan.hasKeyspaces() ? quota.sharedTotalBytes() : quota.totalBytes();
    }

    /** The pools on the heap, by the plan's method that limits each. */
    private static Map<String, Long> heapPools(MemoryPlan plan) {
        Map<String, Long> pools = new LinkedHashMap<>();
        pools.put("own", MemoryPlan.OWN_BYTES);
        pools.put("writeBufferBytes", 32 * plan.bufferBytes(BackendOptions.DEFAULT.flushBytes()));
        pools.put("txnBytes", 1024L * plan.txnItemsMax());
        pools.put("listingBytes", plan.listingBytes());
        pools.put("logBytes", plan.logBytes());
        pools.put("proposalBytes", plan.proposalBytes());
        pools.put("sharedBytes", limit(plan, Kind.SHARED));
        pools.put("unreservedBytes", limit(plan, Kind.UNRESERVED) / MemoryPlan.OVERCOMMIT_WEIGHT);
        if (plan.hasKeyspaces()) {
            pools.put("tenantCallBytes", plan.tenantCallBytes());
            pools.put("tenantSettingBytes", plan.tenantSettingBytes());
            pools.put("tenantTokenBytes", plan.tenantTokenBytes());
            pools.put("tenantConnectionBytes", plan.tenantConnectionBytes());
            pools.put(
                    "tenantConnectionsMax",
                    plan.tenantConnectionsMax() * MemoryPlan.BYTES_PER_CONNECTION);
            pools.put(
                    "tenantOvercommitBytes",
                    MemoryPlan.tenantOvercommitBytes(limit(plan, Kind.REQUESTS)));
            pools.put("linkBytes", plan.linkBytes());
            pools.put(
                    "historyReadsMax", plan.historyReadsMax() * MemoryPlan.BYTES_PER_HISTORY_READ);
        }
        return pools;
    }

    /** The same outside the heap, for a member that has a backup with the default buffer. */
    private static Map<String, Long> nativePools(MemoryPlan plan, long containerMiB) {
        long backupBytes = Math.min(32 * MIB, plan.backupBufferBytesMax());
        Map<String, Long> pools = new LinkedHashMap<>();
        pools.put("processBytes", MemoryPlan.processBytes(containerMiB * MIB));
        pools.put("fileBufferBytes", plan.fileBufferBytes());
        pools.put("budgetBytes", limit(plan, Kind.REQUESTS));
        pools.put("unreservedBytes", limit(plan, Kind.UNRESERVED));
        // Each further connection takes more from the budget than it needs outside the heap.
        long besideBudget = limit(plan, Kind.SHARED) - limit(plan, Kind.REQUESTS);
        pools.put(
                "connectionBytes",
                besideBudget
                        / MemoryPlan.connectionBytes(/* hasTls= */ true)
                        * MemoryPlan.NATIVE_BYTES_PER_CONNECTION);
        pools.put("backupBufferBytesMax", (plan.hasKeyspaces() ? 2 : 1) * backupBytes);
        pools.put("indexBytes", 2 * plan.indexBytes(containerMiB * MIB, backupBytes));
        if (plan.hasKeyspaces()) {
            pools.put("tenantConnectionBytes", plan.tenantConnectionBytes());
            pools.put(
                    "tenantConnectionsMax",
                    plan.tenantConnectionsMax() * MemoryPlan.NATIVE_BYTES_PER_CONNECTION);
            pools.put("linkBytes", plan.linkBytes());
        }
        return pools;
    }

    private static long sum(Map<String, Long> pools) {
        return pools.values().stream().mapToLong(bytes -> bytes).sum();
    }

    @ParameterizedTest
    @CsvSource({"false, 256", "true, 1024"})
    void allPoolsFitAtOnce(boolean hasKeyspaces, long smallestMiB) {
        for (long containerMiB : containersFrom(smallestMiB)) {
            MemoryPlan plan = new MemoryPlan(planFor(containerMiB).heapBytes(), hasKeyspaces);
            Map<String, Long> heap = heapPools(plan);
            Map<String, Long> outside = nativePools(plan, containerMiB);
            assertThat(sum(heap))
                    .as(() -> containerMiB + " MiB: " + heap)
                    .isLessThanOrEqualTo(plan.heapBytes());
            assertThat(plan.heapBytes() + sum(outside))
                    .as(() -> containerMiB + " MiB: " + outside)
                    .isLessThanOrEqualTo(containerMiB * MIB);
            assertThat(plan.leaseBytes() + MemoryPlan.REQUEST_BYTES_MIN)
                    .isLessThanOrEqualTo(plan.sharedBytes());
        }
    }

    @Test
    void proxyHasRoomForItsWindowsInsteadOfAnIndexAndABackup() {
        for (long containerMiB : containersFrom(256)) {
            MemoryPlan plan = planFor(containerMiB);
            Map<String, Long> outside = nativePools(plan, containerMiB);
            outside.keySet()
                    .removeAll(Set.of("indexBytes", "fileBufferBytes", "backupBufferBytesMax"));
            outside.put("proxyWindowsBytes", plan.proxyWindowsBytes());

            assertThat(plan.heapBytes() + sum(outside))
                    .as(() -> containerMiB + " MiB: " + outside)
                    .isLessThanOrEqualTo(containerMiB * MIB);
        }
    }

    @Test
    void eachLimitOfThePlanIsInASum() {
        MemoryPlan plan = planFor(4096).withKeyspaces();
        Set<String> known = new TreeSet<>(WITHIN_OTHER_POOLS);
        known.addAll(heapPools(plan).keySet());
        known.addAll(nativePools(plan, 4096).keySet());

        assertThat(known)
                .containsAll(
                        Stream.of(MemoryPlan.class.getDeclaredMethods())
                                .filter(method -> !Modifier.isPrivate(method.getModifiers()))
                                .map(Method::getName)
                                .filter(name -> name.matches(".*(Bytes|Max).*"))
                                .toList());
    }

    @ParameterizedTest
    @CsvSource({"256, 88, 34, 12, 9011", "512, 116, 47, 90, 11878", "4096, 1012, 506, 1020, 32384"})
    void sizesAreThoseOfTheManual(
            long containerMiB, long heapMiB, long budgetMiB, long indexMiB, int txnItems) {
        MemoryPlan plan = planFor(containerMiB);
        assertThat(plan.heapBytes() / MIB).isEqualTo(heapMiB);
        assertThat(plan.budgetBytes() / MIB).isEqualTo(budgetMiB);
        assertThat(plan.indexBytes(containerMiB * MIB, 0) / MIB).isEqualTo(indexMiB);
        assertThat(plan.txnItemsMax()).isEqualTo(txnItems);
    }

    /** An API server has about 100 connections, and a watch on each. */
    @ParameterizedTest
    @CsvSource({"1024, 25", "2048, 50", "4096, 100", "10240, 250", "20480, 500"})
    void thereIsRoomForTheApiServersOfTheManual(long containerMiB, long servers) {
        MemoryPlan plan = planFor(containerMiB).withKeyspaces();
        assertThat(plan.tenantConnectionsMax()).isGreaterThan(Math.toIntExact(servers * 100));
        assertThat(plan.tenantCallBytes()).isGreaterThan(servers * 100 * (8L << 10));
        assertThat(plan.budgetBytes()).isGreaterThan(servers * 3 * MIB / 2);
        assertThat(plan.leaseBytes()).isGreaterThan(servers * MIB);
        assertThat(plan.indexBytes(containerMiB * MIB, 32 * MIB)).isGreaterThan(servers * 9 * MIB);
    }

    @Test
    void heapThatCannotFillLeavesRoomForTheIndex() {
        assertThat(new MemoryPlan(8L << 30).indexBytes(4L << 30, 0) / MIB).isEqualTo(423);
    }

    @Test
    void tinyHeapHasABudget() {
        MemoryPlan plan = new MemoryPlan(24 * MIB);
        assertThat(plan.budgetBytes()).isEqualTo(16 * MIB);
        assertThat(plan.withKeyspaces().budgetBytes()).isGreaterThan(10 * MIB);
    }

    /** A container of 512 MiB has this heap. The last tenth of the bound is a reserve. */
    @Test
    void memberCanRunAheadOfItsDiskForTenSecondsOfABusyControlPlane() {
        long entryBytes = (4 << 10) + 400;
        assertThat(new MemoryPlan(116L << 20).unstoredBytes() * 9 / 10)
                .isGreaterThan(10 * 150 * entryBytes);
    }
}
