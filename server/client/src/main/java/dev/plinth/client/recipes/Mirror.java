package dev.plinth.client.recipes;

import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyRange;
import dev.plinth.client.KeyValue;
import dev.plinth.client.ListCursor;
import dev.plinth.client.ListSignal;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.WatchItem;

/**
 * Copies keys to a {@link Sink} that the caller implements: first all items at one revision, page
 * by page, then every later change, exactly once and in order. If history is compacted before it
 * was read, the copy starts again from the beginning.
 */
public final class Mirror {
    /** The target of the copy. The thread that runs {@link Mirror#follow} calls it. */
    public interface Sink {
        /**
         * Starts a new copy: discard everything copied before. All items at this revision follow.
         */
        void begin(long revision);

        /** Adds an item of the initial copy. */
        void item(KeyValue item);

        /** Ends the initial copy. Changes follow. */
        void complete(long revision);

        /** Applies a change. */
        void change(WatchItem change);
    }

    private Mirror() {}

    /**
     * Copies until the thread is interrupted or the client is closed.
     *
     * @throws EtcdException always: {@link EtcdException.Cancelled} after an interrupt or a close,
     *     and another subclass if the keys cannot be read
     */
    public static void follow(PlinthClient source, KeyRange keys, Sink sink) {
        try (ListCursor cursor = source.watches().listAndWatch(keys)) {
            while (true) {
                switch (cursor.next()) {
                    case ListSignal.Items list -> {
                        if (list.isFirst()) {
                            sink.begin(list.revision());
                        }
                        list.items().forEach(sink::item);
                        if (list.isLast()) {
                            sink.complete(list.revision());
                        }
                    }
                    case ListSignal.Changes(var _, var changes) -> changes.forEach(sink::change);
                    case ListSignal.Progress _ -> {}
                }
            }
        }
    }
}
