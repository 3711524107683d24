package dev.plinth.mvcc.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.ARRAY;

import org.junit.jupiter.api.Test;

class WatcherGroupTest {
    private static final byte[] KEY = {1};

    private final WatcherGroup group = new WatcherGroup(KEY);

    @SuppressWarnings("NullAway") // a group never uses a watcher's stream
    private Watcher add(long id) {
        Watcher watcher = new Watcher(null, id, new WatchRequest(id, KEY, null, 0, false, false));
        group.add(watcher);
        return watcher;
    }

    @Test
    void removedWatchersAreNoLongerReferenced() {
        Watcher first = add(1);
        Watcher staying = add(2);
        Watcher last = add(3);

        group.remove(first);
        group.remove(last);

        assertThat(group.count()).isOne();
        assertThat(group.get(0)).isSameAs(staying);
        assertThat(group).extracting("watchers", ARRAY).containsOnlyOnce(staying);
        assertThat(group).extracting("watchers", ARRAY).doesNotContain(first, last);
    }
}
