package dev.plinth.proxy;

import dev.plinth.api.etcdserverpb.WatchCancelRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchProgressRequest;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.proxy.memory.ArrivalMeter;
import dev.plinth.proxy.memory.WatchCharge;
import dev.plinth.server.clients.encoding.RequestItems;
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

    private final HeldBackEvents heldBack = new HeldBackEvents();
    private final WatchCharge charge;
    private final ArrivalMeter meter;

    /** Whether to read on until a revision is complete, even if the client is not ready. */
    private boolean awaitsRevision;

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
     * @param charge is closed with the stream
     */
    WatchUpstream(
            Channel cluster,
            ClientIdentity caller,
            boolean isPaced,
            KeyNamespace namespace,
            WatchCharge charge,
            Owner owner) {
        this.caller = caller;
        this.isPaced = isPaced;
        this.namespace = namespace;
        this.charge = charge;
        this.meter = new ArrivalMeter(caller.newContext(), RequestItems.DECODED_BYTES, charge);
        this.call =
                meter.newCall(
                        cluster,
                        WatchGrpc.getWatchMethod(),
                        CallOptions.DEFAULT.withWaitForReady());
        call.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onMessage(WatchResponse response) {
                        owner.onResponse(WatchUpstream.this, namespace.withoutPrefix(response));
                        if (!isPaced) {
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

    /** See {@link HeldBackEvents#wholeRevisions}. */
    @Nullable WatchResponse wholeRevisions(WatchResponse response) {
        WatchResponse whole = heldBack.wholeRevisions(response);
        awaitsRevision = whole == null;
        return whole;
    }

    HeldBackEvents heldBack() {
        return heldBack;
    }

    WatchCharge charge() {
        return charge;
    }

    /**
     * If the stream has ended because a message got no memory, what that message and the events
     * that are held back had taken by then. Otherwise 0.
     */
    long refusedBytes() {
        return meter.refusedBytes() == 0 ? 0 : meter.refusedBytes() + heldBack.heapBytes();
    }

    /** Makes sure that a watch which has waited gets a revision before it waits again. */
    void awaitRevision() {
        awaitsRevision = true;
    }

    boolean awaitsRevision() {
        return awaitsRevision;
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
            charge.endPause();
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

    /** Removes a watch without telling the cluster. Returns whether it was on this stream. */
    boolean forget(SharedWatch watch) {
        if (heldBack.watchId() == watch.id()) {
            heldBack.clear();
        }
        return watches.remove(watch.id()) != null;
    }

    void cancelWatch(SharedWatch watch) {
        if (forget(watch) && !isEnded) {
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
            heldBack.clear();
            charge.close();
        }
        List<SharedWatch> remaining = new ArrayList<>(watches.values());
        watches.clear();
        return remaining;
    }

    boolean isEmpty() {
        return watches.isEmpty();
    }
}
