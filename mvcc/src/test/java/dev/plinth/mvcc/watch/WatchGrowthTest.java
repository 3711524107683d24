package dev.plinth.mvcc.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Growth;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests the hub with many watchers. */
class WatchGrowthTest {
    private static final byte[] KEY = {'k'};
    private static final History ONE_EVENT =
            (_, _, _, _, _) -> new History.Slice(List.of(WatchEvent.delete(KEY, 2)), 2, 0);

    private final WatchHub hub = new WatchHub(ONE_EVENT, 2);

    private static WatchRequest from(long revision) {
        return new WatchRequest(0, KEY, null, revision, false, false);
    }

    @Test
    void searchesPassAWatcherWithAFullStreamOnlyOnce() throws Exception {
        Growth.assertLinear(
                200,
                size -> {
                    UnsyncedWatchers behind = new UnsyncedWatchers();
                    WatchStream full = hub.open(new RecordingSink(0));
                    for (int i = 0; i < size; i++) {
                        Watcher watcher = new Watcher(full, i, from(2));
                        watcher.waitsForRoom = !full.deliverCompacted(watcher, 1);
                        behind.add(watcher);
                        assertThat(
                                        i % 2 == 0
                                                ? behind.readyWatchers(8)
                                                : behind.readyWatchersOfNextConnection(8))
                                .isEmpty();
                    }
                    assertThat(behind.size()).isEqualTo(size);
                    // The stream now takes one round at a time.
                    while (behind.size() > 0) {
                        full.resume();
                        behind.resumed(full);
                        List<Watcher> round = behind.readyWatchers(8);
                        assertThat(full.deliverCompacted(round.getFirst(), 1)).isFalse();
                        round.forEach(behind::remove);
                        assertThat(behind.readyWatchers(8)).isEmpty();
                    }
                    return behind.examinedWatchers;
                });
    }

    @Test
    void oneResumeServesMoreWatchersThanARoundHas() {
        RecordingSink sink = new RecordingSink(0);
        WatchStream stream = hub.open(sink);
        for (int i = 0; i < 2000; i++) {
            var _ = stream.watch(from(2));
        }
        catchUp();
        assertThat(stream.cancel(7)).isTrue();
        assertThat(hub.slowWatcherCount()).isEqualTo(1999);
        sink.makeRoom(3000);
        stream.resume();
        assertThat(stream.requestProgressAll()).isFalse();
        catchUp();
        assertThat(hub.slowWatcherCount()).isZero();
        assertThat(stream.requestProgressAll()).isTrue();
    }

    private void catchUp() {
        int served;
        do {
            served = hub.doWork(0);
        } while (served > 0);
    }

    @Test
    void theIntervalTreeStaysLowAndComplete() {
        IntervalTree tree = new IntervalTree();
        List<Integer> numbers = new ArrayList<>();
        for (int i = 0; i < 4000; i++) {
            tree.add(new WatcherGroup(key(i)), key(i + 1));
            numbers.add(i);
        }
        assertThat(tree.height()).isLessThanOrEqualTo(13);
        Collections.shuffle(numbers, new Random(1));
        numbers.subList(0, 3900).forEach(i -> tree.remove(key(i), key(i + 1)));
        assertThat(tree.height()).isLessThanOrEqualTo(9);
        assertThat(numbers.stream().filter(i -> tree.contains(key(i))))
                .containsExactlyElementsOf(numbers.subList(3900, 4000));
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(4).putInt(number).array();
    }
}
