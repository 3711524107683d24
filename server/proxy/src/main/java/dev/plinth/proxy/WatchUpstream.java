package dev.plinth.proxy;

import dev.plinth.api.etcdserverpb.WatchCancelRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchProgressRequest;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A stream of watches from the proxy to the cluster. An ordinary stream carries all watches of one
 * {@link ClientIdentity}. A <em>paced</em> stream carries a single watch of a slow client, and is
 * only read as fast as that client accepts events.
 *
 * <p>Call its methods only with the lock of {@link WatchProxy}. The callbacks of {@link Owner} come
 * without it.
 */
final class WatchUpstream {
    /** Receives the cluster's responses, on a thread of the connection. */
    interface Owner {
        void onResponse(WatchUpstream upstream, WatchResponse response);

        void onClose(WatchUpstream upstream, Status status);
    }

    private final ClientIdentity caller;
    private final boolean isPaced;
    private final KeyNamespace namespace;
    private final ClientCall<WatchRequest, WatchResponse> call;
    private final Map<Long, SharedWatch> watches = new HashMap<>();

    /** The watches that the cluster has not created yet, in the order of the requests. */
    private final Deque<SharedWatch> pending = new ArrayDeque<>();

    /**
     * Events from fragments whose revision may continue in the next fragment. Only the call's
     * listener uses this list.
     */
    private final List<Event> heldBackEvents = new ArrayList<>();

    private long lastId;

    /**
     * The number of progress requests without a response so far. The member never responds to some
     * of them.
     */
    private int openProgressRequests;

    private boolean isEnded;

    /**
     * Opens the stream.
     *
     * @param caller determines the permissions
     * @param isPaced whether to read each message only after {@link #readNext}
     */
    WatchUpstream(
            Channel cluster,
            ClientIdentity caller,
            boolean isPaced,
            KeyNamespace namespace,
            Owner owner) {
        this.caller = caller;
        this.isPaced = isPaced;
        this.namespace = namespace;
        this.call =
                caller.newCall(
                        cluster,
                        WatchGrpc.getWatchMethod(),
                        CallOptions.DEFAULT.withWaitForReady());
        call.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onMessage(WatchResponse response) {
                        WatchResponse whole = wholeRevisions(response);
                        if (whole != null) {
                            owner.onResponse(WatchUpstream.this, namespace.withoutPrefix(whole));
                        }
                        if (!isPaced || whole == null) {
                            call.request(1);
                        }
                    }

                    @Override
                    public void onClose(Status status, Metadata trailers) {
                        owner.onClose(WatchUpstream.this, status);
                    }
                },
                new Metadata());
        call.request(1);
    }

    /**
     * Returns a response with only whole revisions, and keeps the remaining events in {@link
     * #heldBackEvents}. A client's watch only remembers the next revision that it needs, so it
     * could not resume in the middle of one. No other events come between the fragments of a
     * response. Returns null if no revision is complete yet.
     */
    private @Nullable WatchResponse wholeRevisions(WatchResponse response) {
        if (response.getEventsCount() == 0) {
            // A member that gives up in the middle of a revision cancels the watch.
            heldBackEvents.clear();
            return response;
        }
        if (heldBackEvents.isEmpty() && !response.getFragment()) {
            return response;
        }
        heldBackEvents.addAll(response.getEventsList());
        int end = heldBackEvents.size();
        if (response.getFragment()) {
            long lastRevision = heldBackEvents.getLast().getKv().getModRevision();
            if (heldBackEvents.getFirst().getKv().getModRevision() == lastRevision) {
                return null;
            }
            while (heldBackEvents.get(end - 1).getKv().getModRevision() == lastRevision) {
                end--;
            }
        }
        List<Event> complete = heldBackEvents.subList(0, end);
        WatchResponse whole =
                response.toBuilder().clearFragment().clearEvents().addAllEvents(complete).build();
        complete.clear();
        return whole;
    }

    ClientIdentity caller() {
        return caller;
    }

    boolean isPaced() {
        return isPaced;
    }

    /** Requests the next message if the stream is paced. */
    void readNext() {
        if (isPaced && !isEnded) {
            call.request(1);
        }
    }

    /** Creates a watch that starts at a revision; 0 for new events only. */
    void createWatch(SharedWatch watch, long revision) {
        long id = ++lastId;
        watch.assignTo(this, id, openProgressRequests);
        watches.put(id, watch);
        pending.add(watch);
        WatchCreateRequest request =
                watch.sharingKey().toBuilder().setStartRevision(revision).setWatchId(id).build();
        call.sendMessage(
                namespace.withPrefix(WatchRequest.newBuilder().setCreateRequest(request).build()));
    }

    /**
     * Returns the watch whose creation the cluster has just confirmed, and removes it from the
     * pending ones. The cluster responds in the order of the requests.
     */
    @Nullable SharedWatch pollPendingWatch() {
        return pending.poll();
    }

    @Nullable SharedWatch watch(long id) {
        return watches.get(id);
    }

    Collection<SharedWatch> watches() {
        return List.copyOf(watches.values());
    }

    /** Removes a watch that the cluster has ended. */
    void forget(SharedWatch watch) {
        watches.remove(watch.id());
    }

    void cancelWatch(SharedWatch watch) {
        if (watches.remove(watch.id()) != null && !isEnded) {
            call.sendMessage(
                    WatchRequest.newBuilder()
                            .setCancelRequest(
                                    WatchCancelRequest.newBuilder().setWatchId(watch.id()))
                            .build());
        }
    }

    /**
     * Asks the member to confirm that all watches have received all events. The response has the
     * watch id -1. While a watch is behind, the member ignores the request.
     */
    void requestProgress() {
        if (!isEnded) {
            openProgressRequests++;
            call.sendMessage(
                    WatchRequest.newBuilder()
                            .setProgressRequest(WatchProgressRequest.getDefaultInstance())
                            .build());
        }
    }

    /** Call this for each response to {@link #requestProgress}. */
    void progressReceived() {
        openProgressRequests = Math.max(0, openProgressRequests - 1);
    }

    /** Ends the stream. Returns the watches that were still on it. */
    List<SharedWatch> end() {
        if (!isEnded) {
            isEnded = true;
            call.cancel("no watch is left", null);
        }
        List<SharedWatch> remaining = new ArrayList<>(watches.values());
        watches.clear();
        return remaining;
    }

    boolean isEmpty() {
        return watches.isEmpty();
    }
}
