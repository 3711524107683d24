package dev.plinth.proxy;

import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.proxy.memory.UnreadEvents;
import dev.plinth.proxy.memory.WatchCharge;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One client's watch stream to the gRPC proxy, with its watches, its flow control and its pending
 * progress request. Call its methods only with the lock of {@link WatchProxy}.
 */
final class ClientStream {
    /** With this many unanswered requests, the proxy stops reading further ones. */
    private static final int PENDING_CREATIONS_MAX = 256;

    /** The heap of a watch without its keys, and how often the proxy may hold those. */
    private static final int WATCH_BYTES = 1 << 10;

    private static final int KEY_COPIES = 3;

    private final MemoryBudget memory;
    private final ClientIdentity caller;
    private final ServerCallStreamObserver<WatchResponse> client;
    private final Map<Long, ClientWatch> watches = new HashMap<>();

    private final UnreadEvents unread;

    /** What continues the watches that wait until this client accepts more. */
    private final List<Runnable> readyActions = new ArrayList<>();

    /**
     * The watches that have not reported their progress since the client's progress request. The
     * response waits for them.
     */
    private final Set<ClientWatch> awaitingProgress = new HashSet<>();

    /** The header with the lowest revision that a watch has reported since the progress request. */
    private @Nullable ResponseHeader lowestProgress;

    private long nextId;

    /** Number of watches that the client has requested and the cluster has not created yet. */
    private int pendingCreations;

    /**
     * True from the time when gRPC is asked for the client's next request until that request has
     * been handled.
     */
    private boolean isReading = true;

    private boolean isEnded;

    ClientStream(
            ClientIdentity caller,
            ServerCallStreamObserver<WatchResponse> client,
            MemoryBudget memory) {
        this.memory = memory;
        this.caller = caller;
        this.client = client;
        this.unread = new UnreadEvents(memory);
    }

    ClientIdentity caller() {
        return caller;
    }

    Map<Long, ClientWatch> watches() {
        return watches;
    }

    /**
     * Returns the id for a new watch: {@code wanted}, or a free id if {@code wanted} is 0. Returns
     * -1 if {@code wanted} is in use.
     */
    long idFor(long wanted) {
        if (wanted != 0) {
            return watches.containsKey(wanted) ? -1 : wanted;
        }
        while (watches.containsKey(nextId)) {
            nextId++;
        }
        return nextId++;
    }

    // ---------------------------------------------------------------- flow

    boolean isReady() {
        return client.isReady();
    }

    void send(WatchResponse response) {
        if (!isEnded) {
            client.onNext(response);
        }
    }

    /** Charges a response with events; see {@link UnreadEvents#tryAdd}. */
    boolean tryCharge(int bytes, @Nullable WatchCharge source) {
        return unread.tryAdd(bytes, client.isReady(), source);
    }

    /** Releases the memory of the responses so far, if the client has taken them. */
    void releaseWhatIsRead() {
        if (client.isReady()) {
            unread.release();
        }
    }

    void creationRequested() {
        pendingCreations++;
    }

    void creationEnded() {
        pendingCreations--;
        readNextRequest();
    }

    /** Call this at the end of each request. */
    void requestHandled() {
        isReading = false;
        readNextRequest();
    }

    /**
     * Reads the client's next request, unless too many responses wait for the client, or too many
     * of its watches wait for their creation.
     */
    void readNextRequest() {
        if (!isReading
                && !isEnded
                && client.isReady()
                && pendingCreations < PENDING_CREATIONS_MAX) {
            isReading = true;
            client.request(1);
        }
    }

    /** Runs an action when a client that is not ready accepts more. */
    void whenReady(Runnable action) {
        readyActions.add(action);
    }

    void onReady() {
        releaseWhatIsRead();
        List<Runnable> waiting = List.copyOf(readyActions);
        readyActions.clear();
        waiting.forEach(Runnable::run);
        readNextRequest();
    }

    // ---------------------------------------------------------------- progress

    /**
     * Begins to handle a progress request, with which the client asks up to which revision it has
     * received all events.
     */
    void beginProgressRequest() {
        lowestProgress = null;
        awaitingProgress.clear();
        awaitingProgress.addAll(watches.values());
    }

    boolean awaitsProgressOf(ClientWatch watch) {
        return awaitingProgress.contains(watch);
    }

    /**
     * Notes that a watch has received all events up to the header's revision. Once that is known
     * for all watches, the client gets the lowest of these revisions.
     */
    void onWatchProgress(ClientWatch watch, ResponseHeader header) {
        if (!awaitingProgress.remove(watch)) {
            return;
        }
        if (lowestProgress == null || header.getRevision() < lowestProgress.getRevision()) {
            lowestProgress = header;
        }
        respondToProgressRequest();
    }

    private void respondToProgressRequest() {
        if (awaitingProgress.isEmpty() && lowestProgress != null) {
            // The watch id -1 means that the response is for all watches of the stream.
            send(WatchResponse.newBuilder().setHeader(lowestProgress).setWatchId(-1).build());
        }
    }

    void remove(ClientWatch watch) {
        if (watches.remove(watch.id()) != null) {
            memory.lasting().releaseWatcher(heapBytes(watch));
        }
        if (awaitingProgress.remove(watch)) {
            respondToProgressRequest();
        }
    }

    /** Adds a watch, and throws if there is no memory for it. */
    void add(ClientWatch watch) throws RefusedException {
        memory.lasting().chargeWatcher(heapBytes(watch));
        watches.put(watch.id(), watch);
    }

    private static long heapBytes(ClientWatch watch) {
        return WATCH_BYTES + (long) KEY_COPIES * watch.sharingKey().getSerializedSize();
    }

    // ---------------------------------------------------------------- end

    boolean isEnded() {
        return isEnded;
    }

    void end(Status status) {
        if (isEnded) {
            return;
        }
        isEnded = true;
        client.onError(status.asRuntimeException());
    }

    /** Call this when the call is over, and its unread responses are gone. */
    void onClosed() {
        unread.release();
    }
}
