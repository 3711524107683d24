package dev.plinth.keyspaces.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.keyspaces.memory.QuotaAllocator.Reclaimable;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class QuotaAllocatorTest {
    private static final long MIB = 1 << 20;
    private static final long TOTAL = 1024 * MIB;

    private static final class Store {
        long used;
        final MemoryQuota quota = MemoryQuota.of(TOTAL).setUsageSource(() -> used);

        void use(long bytes) {
            used = bytes;
            quota.refresh();
        }

        void flood() {
            use(quota.limitBytes());
        }
    }

    private final Store main = new Store();
    private final Queue<Runnable> timer = new ArrayDeque<>();
    private final QuotaAllocator allocator = new QuotaAllocator(main.quota, TOTAL, timer::add);

    private void pass(int seconds) {
        for (int i = 0; i < seconds && !timer.isEmpty(); i++) {
            timer.remove().run();
        }
    }

    private List<Store> keyspaces(int count) {
        List<Store> stores = Stream.generate(Store::new).limit(count).toList();
        stores.forEach(store ->
                allocator.add(store.quota, new Reclaimable(() -> store.used, () -> store.use(0))));
        return stores;
    }

    @Test
    void busyKeyspaceGetsMostAndLeavesMuchForTheNext() {
        List<Store> stores = keyspaces(1000);
        stores.getFirst().flood();
        assertThat(stores.getFirst().used).isGreaterThan(TOTAL * 7 / 10);
        assertThat(stores.getLast().quota.limitBytes()).isGreaterThan(TOTAL / 12);
        assertThat(main.quota.limitBytes()).isGreaterThan(TOTAL / 7);
    }

    @Test
    void sumStaysWithinTheTotalAndEveryoneKeepsAPart() {
        List<Store> stores = new ArrayList<>(keyspaces(200));
        stores.add(main);
        SplittableRandom random = new SplittableRandom(1);
        for (int i = 0; i < 3000; i++) {
            Store store = stores.get(random.nextInt(stores.size()));
            store.use(random.nextInt(4) == 0 ? 0 : store.quota.limitBytes());
            assertThat(stores.stream().mapToLong(each -> each.used).sum())
                    .isLessThanOrEqualTo(TOTAL);
            assertThat(store.quota.limitBytes()).isGreaterThanOrEqualTo(TOTAL / 8 / 256);
            assertThat(main.quota.limitBytes()).isGreaterThanOrEqualTo(TOTAL / 16);
        }
    }

    /** Nobody gives anything back, and keyspaces come until a creation is refused. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8})
    void guaranteesFitBesideWhateverEarlierKeyspacesHold(int seed) {
        SplittableRandom random = new SplittableRandom(seed);
        int greedFrom = 1 << random.nextInt(10);
        List<Store> stores = new ArrayList<>();
        while (stores.size() < 1000 && allocator.canGuarantee(stores.size() + 1)) {
            stores.addAll(keyspaces(1));
            if (stores.size() >= greedFrom) {
                Store greedy = stores.get(random.nextInt(stores.size()));
                greedy.use(Math.max(greedy.used, greedy.quota.limitBytes()));
            }
            long stated = TOTAL / Math.max(64, 16 * stores.size());
            assertThat(stores.getLast().quota.limitBytes()).isGreaterThanOrEqualTo(stated);
        }
        assertThat(stores.size()).isGreaterThanOrEqualTo(greedFrom);
        stores.add(main);
        stores.forEach(store -> store.use(Math.max(store.used, store.quota.limitBytes())));
        assertThat(main.used).isGreaterThanOrEqualTo(TOTAL / 16);
        assertThat(stores.stream().mapToLong(each -> each.used).sum()).isLessThanOrEqualTo(TOTAL);
    }

    /** The greedy ones take again at once whatever they can. */
    @ParameterizedTest
    @ValueSource(ints = {1, 3, 40, 199})
    void storeThatFallsShortGetsAnEqualShare(int greedyCount) {
        List<Store> stores = keyspaces(200);
        List<Store> greedy = stores.subList(0, greedyCount);
        Store modest = stores.getLast();
        greedy.forEach(Store::flood);
        modest.quota.reportShortage();
        for (int second = 0; second < 6; second++) {
            greedy.forEach(each -> each.quota.reportShortage());
            pass(1);
            greedy.forEach(each -> each.use(Math.max(each.used, each.quota.limitBytes())));
        }
        assertThat(modest.quota.limitBytes()).isGreaterThan(TOTAL * 7 / 10 / (greedyCount + 1));

        stores.forEach(store -> store.use(0));
        pass(QuotaAllocator.RATIONED_SECONDS + 1);
        assertThat(timer).isEmpty();
        assertThat(modest.quota.limitBytes()).isEqualTo(modest.quota.limitBytesIfAlone());
    }

    @Test
    void nothingIsTakenFromMainOrForAStoreThatHasItsShare() {
        List<Store> stores = keyspaces(2);
        stores.getFirst().use(TOTAL / 4);
        stores.getLast().flood();
        long flooded = stores.getLast().used;
        stores.getLast().quota.reportShortage();
        pass(3);
        assertThat(stores).extracting(each -> each.used).containsExactly(TOTAL / 4, flooded);

        stores.forEach(store -> store.use(MIB));
        main.flood();
        stores.getLast().quota.reportShortage();
        pass(3);
        assertThat(main.used).isGreaterThan(TOTAL / 2);
        assertThat(stores).extracting(each -> each.used).containsOnly(MIB);
    }

    @Test
    void memoryThatTurnsOverIsNotTakenByForce() {
        List<Store> stores = keyspaces(2);
        stores.getFirst().flood();
        stores.getLast().quota.reportShortage();
        pass(1);
        stores.getFirst().flood();
        pass(3);
        assertThat(stores.getFirst().used).isGreaterThan(TOTAL / 3);
    }

    @Test
    void whatComesThroughTheLogIsBoundedToo() {
        Store store = keyspaces(1).getFirst();
        store.use(3 * TOTAL);
        pass(2);
        assertThat(store.used).isZero();
    }

    @Test
    void twoThatFloodGetEqualParts() {
        List<Store> stores = keyspaces(2);
        for (int i = 0; i < 30; i++) {
            stores.forEach(Store::flood);
        }
        assertThat(stores.getFirst().used - stores.getLast().used).isBetween(-MIB, MIB);
    }

    @Test
    void closedKeyspacesGiveEverythingBack() {
        List<Store> stores = keyspaces(2);
        stores.getFirst().flood();
        allocator.remove(stores.getFirst().quota);
        stores.getFirst().flood();
        assertThat(main.quota.limitBytes()).isEqualTo(main.quota.limitBytesIfAlone());
        allocator.remove(stores.getLast().quota);
        assertThat(main.quota.limitBytes()).isEqualTo(TOTAL);
    }

    private static List<MemoryBudget> budgets() {
        MemoryPlan plan = new MemoryPlan(TOTAL);
        List<MemoryBudget> all =
                Stream.generate(() ->
                                new MemoryBudget(
                                        plan.budgetBytes(), plan, () -> 0, new StoreQuotas()))
                        .limit(3)
                        .toList();
        for (Kind kind : Kind.values()) {
            MemoryQuota first = all.getFirst().quotas().of(kind);
            QuotaAllocator shared = new QuotaAllocator(first, first.totalBytes(), _ -> {});
            all.stream()
                    .skip(1)
                    .forEach(budget -> shared.add(budget.quotas().of(kind), Reclaimable.NONE));
        }
        return all;
    }

    @Test
    void floodOfWatchersIsRefusedOnlyForItsTenant() throws RefusedException {
        List<MemoryBudget> all = budgets();
        MemoryBudget hog = all.getLast();
        assertThatThrownBy(
                        () -> {
                            for (long bytes = 0; bytes < TOTAL; bytes += MIB) {
                                hog.lasting().chargeWatcher(MIB);
                            }
                        })
                .hasMessageContaining("watchers and leases take");
        for (MemoryBudget other : all.subList(0, 2)) {
            other.lasting().chargeWatcher(MIB);
            other.chargeWrite(MIB);
            assertThat(new Reservation(other, Use.READS).tryAcquire(8 * MIB)).isTrue();
        }
        assertThatThrownBy(() -> hog.lasting().chargeWatcher(MIB))
                .isInstanceOf(RefusedException.class);
    }

    @Test
    void unreadBacklogIsTakenBackForAStoreThatFallsShort() {
        MemoryBudget stalled = new MemoryBudget(TOTAL);
        stalled.backlog().countWhole();
        MemoryQuota requests = stalled.quotas().of(Kind.REQUESTS);
        long bytes = TOTAL * 7 / 10;
        allocator.add(
                requests,
                new Reclaimable(
                        requests::usedBytes, () -> stalled.backlog().release(Use.WATCHES, bytes)));
        Store modest = keyspaces(1).getFirst();
        stalled.backlog().charge(Use.WATCHES, bytes);

        modest.quota.reportShortage();
        pass(2);

        assertThat(stalled.chargedBytes(Use.WATCHES)).isZero();
    }

    @Test
    void fanOutOfTheMainStoreLeavesRoomForKeyspaces() {
        List<MemoryBudget> all = budgets();
        all.getFirst().backlog().charge(Use.WATCHES, 10 * TOTAL);
        assertThat(all.getLast().callBytesMax()).isGreaterThan(all.getLast().limitBytes() / 2);
    }

    @Test
    void largeResponseWaitsForTheMemoryOfAnotherTenant() {
        List<MemoryBudget> all = budgets();
        Reservation unread = new Reservation(all.getLast(), Use.READS);
        assertThat(unread.tryAcquire(300 * MIB)).isTrue();
        MemoryBudget other = all.get(1);
        Reservation large = new Reservation(other, Use.READS);
        assertThat(large.tryAcquire(300 * MIB)).isFalse();
        List<String> told = new ArrayList<>();
        large.await(300 * MIB, () -> told.add("granted"), _ -> told.add("refused"));
        assertThat(told).isEmpty();
        unread.close();
        other.secondPassed();
        assertThat(told).containsExactly("granted");
    }
}
