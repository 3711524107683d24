package dev.plinth.client.engine;

import dev.plinth.api.etcdserverpb.WatchCancelRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchProgressRequest;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.error.GoStatus;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Runs many watches over one stream. If the stream breaks, the multiplexer opens a new one to any
 * available server, and every watch resumes after its last delivered change.
 *
 * <p>Watches are created one at a time, because a server that rejects a watch does not say which
 * one. The multiplexer chooses the watch ids and never reuses them, so that a late response for a
 * cancelled watch is not taken for another watch's.
 *
 * <p>The lock of this object guards all fields.
 */
public final class WatchMultiplexer {
    // The pause before a stream is reopened. It grows by a quarter with each attempt.
    private static final long PAUSE_FIRST_NANOS = 1_000_000;
    private static final long PAUSE_MAX_NANOS = 100_000_000;

    /**
     * Up to this many watches of a stream request progress notifications even if the application
     * has not asked for them. That lets a watch on a quiet key resume at a recent revision. There
     * is a limit because etcd drops notifications if a stream has more than 128 at a time, which
     * would harm the watches whose application did ask.
     */
    private static final int EXTRA_PROGRESS_WATCHES_MAX = 64;

    /** How many new tokens to try in a row before the watches fail. */
    private static final int TOKEN_RETRIES_MAX = 3;

    private final RpcClient rpc;
    private final OutgoingHeaders headers;
    private final Predicate<Status> canReopen;
    private final Executor executor;

    /** The watches on the current stream by id, including the one being created. */
    private final Map<Long, ResumableWatch> watches = new HashMap<>();

    private final Deque<ResumableWatch> watchesToCreate = new ArrayDeque<>();

    private @Nullable ResumableWatch watchBeingCreated;
    private @Nullable Stream stream;
    private boolean isOpening;
    private @Nullable Throwable closeReason;
    private long lastId;

    /** Progress requests on the current stream that have no response yet. */
    private int pendingProgressRequests;

    /** How many of these requests were sent before the watch that is being created. */
    private int olderProgressRequests;

    /** Whether progress was requested while there was no stream. */
    private boolean wantsProgress;

    /** How many tokens in a row were rejected. */
    private int tokensRefused;

    private long pauseNanos = PAUSE_FIRST_NANOS;

    /**
     * Creates a multiplexer, which opens a stream when the first watch needs it.
     *
     * @param canReopen tells from the status of a broken stream whether to open another one. The
     *     multiplexer itself decides about rejected tokens and lost leaders
     * @param executor runs short tasks
     */
    public WatchMultiplexer(
            RpcClient rpc,
            OutgoingHeaders headers,
            Predicate<Status> canReopen,
            Executor executor) {
        this.rpc = rpc;
        this.headers = headers;
        this.canReopen = canReopen;
        this.executor = executor;
    }

    /** Starts a watch without waiting for the server. The multiplexer chooses its id. */
    public ResumableWatch watch(WatchCreateRequest request, WatchListener listener) {
        ResumableWatch watch = new ResumableWatch(request, listener);
        synchronized (this) {
            watchesToCreate.add(watch);
            proceed();
        }
        return watch;
    }

    /** Ends a watch. The multiplexer does not call its listener again. */
    public synchronized void cancel(ResumableWatch watch) {
        ResumableWatch.Stage stage = watch.stage();
        watch.end();
        switch (stage) {
            case WAITING -> watchesToCreate.remove(watch);
            case ACTIVE -> cancelOnServer(watch);
            // handleCreated() cancels it as soon as the server has confirmed it.
            case CREATING -> {}
            case PARKED, ENDED -> {}
        }
        proceed();
    }

    /**
     * Resumes a watch that was parked because its listener had no room for changes, if there is
     * room now.
     */
    public void resumeIfRoom(ResumableWatch watch) {
        if (!watch.listener().hasRoom()) {
            return;
        }
        synchronized (this) {
            if (watch.stage() == ResumableWatch.Stage.PARKED) {
                watch.rewind();
                watchesToCreate.add(watch);
                proceed();
            }
        }
    }

    /** Asks the server up to which revision it has sent all changes. */
    public synchronized void requestProgress() {
        Stream open = stream;
        wantsProgress = open == null && !watchesToCreate.isEmpty();
        if (open != null) {
            pendingProgressRequests++;
            open.send(
                    WatchRequest.newBuilder()
                            .setProgressRequest(WatchProgressRequest.getDefaultInstance()));
        }
    }

    /** Ends all watches with this reason. Watches that start later end immediately. */
    public synchronized void close(Throwable why) {
        closeReason = why;
        endAll(why);
    }

    private void cancelOnServer(ResumableWatch watch) {
        watches.remove(watch.id());
        Stream open = stream;
        if (open != null) {
            open.send(
                    WatchRequest.newBuilder()
                            .setCancelRequest(
                                    WatchCancelRequest.newBuilder().setWatchId(watch.id())));
        }
    }

    /**
     * Creates the next watch. Opens the stream if there is none, and ends it if no watch is left.
     */
    private void proceed() {
        if (closeReason != null) {
            endAll(closeReason);
            return;
        }
        if (isOpening || watchBeingCreated != null) {
            return;
        }
        Stream open = stream;
        ResumableWatch next = watchesToCreate.peek();
        if (next == null) {
            if (open != null && watches.isEmpty()) {
                dropStream(open);
            }
        } else if (open == null) {
            openStream();
        } else {
            watchesToCreate.remove();
            watchBeingCreated = next;
            olderProgressRequests = pendingProgressRequests;
            WatchRequest.Builder create =
                    WatchRequest.newBuilder()
                            .setCreateRequest(
                                    next.startCreating(
                                            ++lastId,
                                            /* requestsProgress= */ watches.size()
                                                    < EXTRA_PROGRESS_WATCHES_MAX));
            watches.put(next.id(), next);
            open.send(create);
        }
    }

    private void openStream() {
        isOpening = true;
        var _ = rpc.streamToken().whenComplete(this::openWithToken);
    }

    private synchronized void openWithToken(@Nullable String token, @Nullable Throwable failure) {
        isOpening = false;
        if (closeReason != null) {
            return;
        }
        if (token != null) {
            stream = new Stream(token);
            proceed();
            if (wantsProgress) {
                requestProgress();
            }
            return;
        }
        Throwable cause =
                failure == null
                        ? new IllegalStateException("the program supplied none")
                        : RpcClient.unwrapped(failure);
        switch (Status.fromThrowable(cause).getCode()) {
            case UNAVAILABLE, DEADLINE_EXCEEDED -> openStreamLater();
            default -> endAll(cause);
        }
    }

    private void openStreamLater() {
        isOpening = true;
        CompletableFuture.delayedExecutor(pauseNanos, TimeUnit.NANOSECONDS, executor)
                .execute(() -> {
                    synchronized (this) {
                        isOpening = false;
                        proceed();
                    }
                });
        pauseNanos = Math.min(PAUSE_MAX_NANOS, pauseNanos + pauseNanos / 4);
    }

    private void endAll(Throwable why) {
        Stream open = stream;
        if (open != null) {
            dropStream(open);
        }
        List<ResumableWatch> ended = List.copyOf(watchesToCreate);
        watchesToCreate.clear();
        for (ResumableWatch watch : ended) {
            watch.end();
            watch.listener().failed(why);
        }
    }

    /**
     * Discards the stream. Its watches wait for a new one, in the order in which they were created.
     */
    private void dropStream(Stream old) {
        stream = null;
        old.cancel();
        watchBeingCreated = null;
        pendingProgressRequests = 0;
        List<ResumableWatch> lost = new ArrayList<>(watches.values());
        watches.clear();
        lost.sort(Comparator.comparingLong(ResumableWatch::id).reversed());
        lost.forEach(this::createAgain);
    }

    private void createAgain(ResumableWatch watch) {
        if (watch.stage() != ResumableWatch.Stage.ENDED) {
            watch.rewind();
            watchesToCreate.addFirst(watch);
        }
    }

    private synchronized void handleResponse(Stream from, WatchResponse response) {
        if (from != stream) {
            return;
        }
        pauseNanos = PAUSE_FIRST_NANOS;
        if (response.getCreated()) {
            handleCreated(from, response);
        } else if (response.getCanceled()) {
            handleCancelled(from, response);
        } else if (response.getWatchId() < 0) {
            // The response to a progress request concerns all watches.
            pendingProgressRequests = Math.max(0, pendingProgressRequests - 1);
            olderProgressRequests = Math.max(0, olderProgressRequests - 1);
            for (ResumableWatch watch : watches.values()) {
                if (watch.stage() == ResumableWatch.Stage.ACTIVE) {
                    watch.handleStreamProgress(response);
                }
            }
        } else {
            handleEventsOrProgress(response);
        }
    }

    private void handleCreated(Stream from, WatchResponse response) {
        ResumableWatch watch = watchBeingCreated;
        watchBeingCreated = null;
        if (watch == null) {
            return;
        }
        if (!response.getCanceled() && response.getWatchId() != watch.id()) {
            // etcd's gRPC proxy ignores the requested id. It counts from 0 and we count from 1, so
            // its id cannot be one that we request later.
            watches.remove(watch.id());
            watch.renumber(response.getWatchId());
            watches.put(watch.id(), watch);
        }
        if (response.getCanceled()) {
            handleRefusal(from, watch, response);
        } else if (watch.stage() == ResumableWatch.Stage.ENDED) {
            cancelOnServer(watch);
        } else {
            tokensRefused = 0;
            watch.handleCreated(response, olderProgressRequests);
        }
        proceed();
    }

    private void handleCancelled(Stream from, WatchResponse response) {
        ResumableWatch watch = watches.get(response.getWatchId());
        if (watch == null) {
            return;
        }
        handleRefusal(from, watch, response);
        proceed();
    }

    /**
     * Ends a watch that the server refuses, unless another authentication may help. The token
     * belongs to the stream, so a new token needs a new stream, and all watches move to that one.
     * Without a token, the other watches stay, because a quiet one may be too old to resume.
     */
    private void handleRefusal(Stream from, ResumableWatch watch, WatchResponse response) {
        String reason = GoStatus.description(response.getCancelReason());
        if (rpc.mayAuthenticateAgain(reason, headers) && tokensRefused < TOKEN_RETRIES_MAX) {
            tokensRefused++;
            if (rpc.mayTryOtherToken(reason)) {
                dropStream(from);
            } else {
                watches.remove(watch.id());
                createAgain(watch);
            }
        } else {
            if (response.getCompactRevision() != 0) {
                // The server keeps a watch whose revision was compacted, and would not respond to
                // progress requests until it is cancelled.
                cancelOnServer(watch);
            }
            watches.remove(watch.id());
            if (watch.stage() != ResumableWatch.Stage.ENDED) {
                watch.end();
                watch.listener().refused(response);
            }
        }
    }

    private void handleEventsOrProgress(WatchResponse response) {
        ResumableWatch watch = watches.get(response.getWatchId());
        if (watch == null || watch.stage() != ResumableWatch.Stage.ACTIVE) {
            return;
        }
        if (response.getEventsCount() == 0) {
            watch.handleProgress(response);
        } else if (!watch.deliver(response)) {
            cancelOnServer(watch);
            watch.park();
            // The reader may have caught up just before the watch was parked, and would not
            // check again.
            executor.execute(() -> resumeIfRoom(watch));
        }
    }

    private synchronized void handleStreamEnd(Stream from, Status status) {
        if (from != stream) {
            return;
        }
        dropStream(from);
        if (mayReopen(status)) {
            if (!watchesToCreate.isEmpty()) {
                openStreamLater();
            }
        } else {
            endAll(rpc.failure(status));
        }
    }

    private boolean mayReopen(Status status) {
        if (headers.requiresLeader()
                && EtcdError.of(status.getDescription()) == EtcdError.NO_LEADER) {
            return false;
        }
        if (rpc.mayAuthenticateAgain(status.getDescription(), headers)) {
            return tokensRefused++ < TOKEN_RETRIES_MAX;
        }
        return canReopen.test(status);
    }

    /**
     * One stream to one server. gRPC delivers its messages one at a time; only the multiplexer
     * sends.
     */
    private final class Stream extends ClientCall.Listener<WatchResponse> {
        private final ClientCall<WatchRequest, WatchResponse> call;

        Stream(String token) {
            call = rpc.openStream(WatchGrpc.getWatchMethod(), headers, token, this);
            call.request(1);
        }

        void send(WatchRequest.Builder request) {
            call.sendMessage(request.build());
        }

        void cancel() {
            call.cancel("the stream is no longer needed", /* cause= */ null);
        }

        @Override
        public void onMessage(WatchResponse message) {
            handleResponse(this, message);
            call.request(1);
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            handleStreamEnd(this, RpcClient.brokenConnectionAsUnavailable(status));
        }
    }
}
