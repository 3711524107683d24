package dev.plinth.proxy;

import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One watch of a client of the gRPC proxy. It gets its events from a {@link SharedWatch}, which the
 * proxy has opened at the cluster. It keeps track of the next revision that it needs, so it can
 * move from one shared watch to another. Call its methods only with the lock of {@link WatchProxy}.
 */
final class ClientWatch {
    private final ClientStream stream;
    private final long id;
    private final WatchCreateRequest sharingKey;
    private final boolean wantsProgress;
    private long nextRevision;
    private boolean isAnnounced;
    private boolean isAbandoned;
    private @Nullable SharedWatch source;

    ClientWatch(ClientStream stream, long id, WatchCreateRequest request) {
        this.stream = stream;
        this.id = id;
        this.sharingKey = SharedWatch.sharingKeyOf(request);
        this.wantsProgress = request.getProgressNotify();
        this.nextRevision = request.getStartRevision();
    }

    ClientStream stream() {
        return stream;
    }

    long id() {
        return id;
    }

    /**
     * Returns the part of the request that must be equal for two client watches to use the same
     * {@link SharedWatch}.
     */
    WatchCreateRequest sharingKey() {
        return sharingKey;
    }

    /** The next revision to deliver; 0 until the cluster has determined it. */
    long nextRevision() {
        return nextRevision;
    }

    /** The shared watch that provides the events; null while a new one is being created. */
    @Nullable SharedWatch source() {
        return source;
    }

    void setSource(@Nullable SharedWatch newSource) {
        source = newSource;
    }

    /** Whether the client has been told that its watch is created. */
    boolean isAnnounced() {
        return isAnnounced;
    }

    /** Whether the client cancelled the watch before it was created. */
    boolean isAbandoned() {
        return isAbandoned;
    }

    void abandon() {
        isAbandoned = true;
    }

    /** Tells the client that its watch is created. */
    void announce(WatchResponse response) {
        isAnnounced = true;
        if (nextRevision == 0) {
            nextRevision = response.getHeader().getRevision() + 1;
        }
        stream.send(response.toBuilder().setWatchId(id).build());
    }

    /**
     * Sends the events that the client has not received yet.
     *
     * @param newNextRevision the revision after that of the last event
     */
    void deliver(WatchResponse response, long newNextRevision) {
        if (newNextRevision <= nextRevision) {
            return;
        }
        WatchResponse.Builder forClient = response.toBuilder().setWatchId(id);
        if (response.getEvents(0).getKv().getModRevision() < nextRevision) {
            List<Event> unseen =
                    response.getEventsList().stream()
                            .filter(event -> event.getKv().getModRevision() >= nextRevision)
                            .toList();
            forClient.clearEvents().addAllEvents(unseen);
        }
        nextRevision = newNextRevision;
        stream.send(forClient.build());
    }

    /** Notes that no more events will come before this revision. */
    void advanceTo(long revision) {
        nextRevision = Math.max(nextRevision, revision);
    }

    /**
     * Notes that there were no events up to the header's revision, and tells the client if it has
     * asked for progress notifications.
     */
    void deliverProgress(WatchResponse response) {
        if (response.getHeader().getRevision() + 1 < nextRevision) {
            return;
        }
        advanceTo(response.getHeader().getRevision() + 1);
        if (wantsProgress) {
            stream.send(response.toBuilder().setWatchId(id).build());
        }
    }
}
