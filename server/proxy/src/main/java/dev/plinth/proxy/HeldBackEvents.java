package dev.plinth.proxy;

import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.server.clients.encoding.RequestItems;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The events from a stream's fragments whose revision may continue in the next fragment. A client's
 * watch only remembers the next revision that it needs, so it could not resume in the middle of
 * one. No other events come between the fragments of a response.
 */
final class HeldBackEvents {
    private List<Event> events = new ArrayList<>();
    private long watchId;
    private long heapBytes;

    /**
     * Returns a response with only whole revisions, and keeps the remaining events. Returns null if
     * no revision is complete yet.
     */
    @Nullable WatchResponse wholeRevisions(WatchResponse response) {
        if (events.isEmpty() && !response.getFragment()) {
            return response;
        }
        watchId = response.getWatchId();
        add(response.getEventsList());
        int end = events.size();
        if (response.getFragment()) {
            long lastRevision = events.getLast().getKv().getModRevision();
            if (revision() == lastRevision) {
                return null;
            }
            while (events.get(end - 1).getKv().getModRevision() == lastRevision) {
                end--;
            }
        }
        List<Event> all = events;
        clear();
        add(all.subList(end, all.size()));
        return response.toBuilder()
                .clearFragment()
                .clearEvents()
                .addAllEvents(all.subList(0, end))
                .build();
    }

    private void add(List<Event> more) {
        for (Event event : more) {
            events.add(event);
            int pairs = event.hasPrevKv() ? 2 : 1;
            heapBytes += event.getSerializedSize() + (long) pairs * RequestItems.DECODED_BYTES;
        }
    }

    /** The id of the watch whose events these are. */
    long watchId() {
        return watchId;
    }

    /** The revision of the events; 0 if there are none. */
    long revision() {
        return events.isEmpty() ? 0 : events.getFirst().getKv().getModRevision();
    }

    long heapBytes() {
        return heapBytes;
    }

    void clear() {
        // A list that is cleared would keep its long array.
        events = new ArrayList<>();
        heapBytes = 0;
    }
}
