package dev.plinth.client.recipes;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyValue;
import dev.plinth.client.ListCursor;
import dev.plinth.client.ListSignal;
import dev.plinth.client.WatchItem;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Delivers the current leader of an election, then every new leader or new value of the same
 * leader. {@link #next} blocks until there is one. One thread at a time may read; any thread may
 * call {@link #close}.
 */
public final class LeaderCursor implements AutoCloseable {
    private final ListCursor contenderCursor;

    /** The keys of all contenders. The oldest one belongs to the leader. */
    private final Map<Bytes, KeyValue> contenderKeys = new HashMap<>();

    /** The leader that was delivered last. */
    private @Nullable KeyValue lastDelivered;

    /** Whether all pages of the list of contenders have arrived. */
    private boolean isComplete;

    LeaderCursor(ListCursor contenderCursor) {
        this.contenderCursor = contenderCursor;
    }

    /**
     * Waits for a leader whose key and value were not delivered yet. The first call returns the
     * current leader, if there is one. If several changes arrive together, only the last one is
     * delivered.
     *
     * @throws EtcdException.Cancelled if the cursor or the client was closed, or the thread was
     *     interrupted
     * @throws EtcdException if the election cannot be read
     */
    public KeyValue next() {
        while (true) {
            apply(contenderCursor.next());
            Optional<KeyValue> leader = isComplete ? leader() : Optional.empty();
            if (leader.isPresent() && !leader.get().equals(lastDelivered)) {
                lastDelivered = leader.get();
                return lastDelivered;
            }
        }
    }

    private void apply(ListSignal signal) {
        switch (signal) {
            case ListSignal.Items list -> {
                if (list.isFirst()) {
                    contenderKeys.clear();
                }
                list.items().forEach(item -> contenderKeys.put(item.key(), item));
                isComplete = list.isLast();
            }
            case ListSignal.Changes(var _, var changes) -> changes.forEach(this::apply);
            case ListSignal.Progress _ -> {}
        }
    }

    private void apply(WatchItem change) {
        switch (change) {
            case WatchItem.Put put -> contenderKeys.put(put.key(), put.now());
            case WatchItem.Delete delete -> contenderKeys.remove(delete.key());
        }
    }

    private Optional<KeyValue> leader() {
        return contenderKeys.values().stream()
                .min(Comparator.comparingLong(KeyValue::createRevision));
    }

    /** Ends the cursor and wakes a waiting reader. */
    @Override
    public void close() {
        contenderCursor.close();
    }
}
