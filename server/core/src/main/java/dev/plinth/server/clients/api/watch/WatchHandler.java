package dev.plinth.server.clients.api.watch;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest.FilterType;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.mvcc.watch.WatchHub;
import dev.plinth.mvcc.watch.WatchSink;
import dev.plinth.mvcc.watch.WatchStream;
import dev.plinth.server.clients.activity.ActiveWatcher;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.api.shared.LeaderMonitor;
import dev.plinth.server.clients.call.CallGuard;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.RequestReader;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Serves the gRPC call {@code Watch}. It is a stream in both directions: the client creates and
 * cancels watchers on it, and gets the events of all of them.
 *
 * <p>The stream handles one request at a time. The store's <em>watch hub</em> matches changes with
 * watchers. On its own threads, it passes their events to the stream's {@link WatchOutbox}, which
 * queues and sends them. A client that half-closes the call sends no more requests, but still gets
 * events.
 */
public final class WatchHandler implements Call.Handler {
    private static final RequestDecoder<WatchRequest> REQUEST_DECODER =
            RequestDecoder.of(WatchGrpc.getWatchMethod());

    /** The watch id in the response to a failed create request. */
    private static final long NO_WATCHER = -1;

    /** Memory that a watcher needs here and in the hub, without its keys and its user. */
    private static final int WATCHER_BYTES = 512;

    /** The scheduler's cost of creating a watcher that begins in the past. */
    private static final long HISTORY_COST = 8 * Costs.CALL;

    private final Gauge streams;
    private final Counter eventsSent;
    private final WatchSendTimes sendTimes;
    private final ServiceContext context;

    private final LeaderMonitor leaderMonitor;
    private final Callers callers;
    private final CallObservers observers;
    private final Set<Stream> openStreams = ConcurrentHashMap.newKeySet();

    public WatchHandler(ServiceContext context, LeaderMonitor leaderMonitor, Callers callers) {
        this.streams =
                context.measurements()
                        .metrics()
                        .gauge(
                                "etcd_debugging_mvcc_watch_stream_total",
                                "Total number of watch streams.");
        this.eventsSent =
                context.measurements()
                        .metrics()
                        .counter(
                                "etcd_debugging_mvcc_events_total",
                                "Total number of events sent by this member.");
        this.sendTimes =
                new WatchSendTimes(
                        context.measurements().metrics(), context.measurements().clock());
        this.callers = callers;
        this.observers = context.measurements().observers();
        this.context = context;

        this.leaderMonitor = leaderMonitor;
        context.state().member().whileStuck(this::sendStreamsAway);
    }

    /**
     * Ends all streams, because this member gets no more events. After this error, clients resume
     * their watches at another endpoint. After "no leader", an API server would list again.
     */
    private void sendStreamsAway() {
        if (openStreams.isEmpty()) {
            return;
        }
        Status status = EtcdError.SENT_AWAY.status();
        try {
            context.threads().timer().execute(() -> openStreams.forEach(each -> each.fail(status)));
        } catch (RejectedExecutionException _) {
            // The member stops, which ends the streams too.
        }
    }

    /**
     * etcd's Go client logs in before it opens a stream, and uses its endpoints in turn. With two
     * endpoints, each login ends at the healthy member, so after an error the next stream would
     * come here again. gRPC itself repeats a stream that is refused as unprocessed, with no login
     * in between. Clients without a token get the error with its text.
     */
    private static void sendNewStreamAway(Call call) {
        if (Callers.token(call.headers()) == null) {
            call.close(EtcdError.SENT_AWAY.status());
        } else {
            call.refuseUnprocessed(EtcdError.SENT_AWAY.status());
        }
    }

    @Override
    public Call.Listener start(Call call) {
        if (context.state().member().disk().isStuck()) {
            sendNewStreamAway(call);
            return Call.Listener.NONE;
        }
        Stream receiver = new Stream(call);
        receiver.start(CallGuard.requiresLeader(call.headers()));
        call.sendHeaders();
        call.request(1);
        return receiver;
    }

    /** What this class knows about a watcher. The hub knows its key and position. */
    private static final class Watcher {
        final WatchOutbox.WatcherOptions delivery;
        final boolean wantsProgress;
        final ActiveWatcher description;
        final long chargedBytes;

        /**
         * Whether no event was sent since the progress timer last fired. Only then is a progress
         * notification useful.
         */
        volatile boolean isQuiet = true;

        /** The revision at which the client would resume the watch, or an earlier one. */
        volatile long resumeRevision;

        Watcher(WatchCreateRequest request, ActiveWatcher description, long chargedBytes) {
            this.resumeRevision = request.getStartRevision();
            this.chargedBytes = chargedBytes;
            this.description = description;
            this.delivery =
                    new WatchOutbox.WatcherOptions(request.getPrevKv(), request.getFragment());
            this.wantsProgress = request.getProgressNotify();
        }
    }

    /**
     * One watch stream. It receives the client's requests and the hub's events. The methods that
     * the hub calls return whether the outbox has accepted the message. If not, the hub offers
     * events again later. The superclass provides {@code call}, and the {@code permit} that tracks
     * the call's turn and memory.
     */
    private final class Stream extends RequestReader
            implements WatchSink, CallObservers.WatcherSource {

        private final Origin origin;

        private final WatchStream hubStream;
        private final WatchOutbox outbox;
        private final Map<Long, Watcher> watchers = new ConcurrentHashMap<>();
        private Runnable leaveLeaderMonitor = () -> {};
        private @Nullable Future<?> progressTimer;
        private boolean hasEnded;

        /**
         * Whether bulk events came since the last flush: events from the history, or from a commit
         * for many watchers. Guarded by the hub's lock.
         */
        private boolean hasBulk;

        /**
         * The watcher that {@link #add} passes to the hub. The hub calls {@link #created} before
         * {@code add} returns, and that method needs it.
         */
        private @Nullable Watcher newWatcher;

        /** The request that is being handled. */
        private WatchRequest request = WatchRequest.getDefaultInstance();

        /**
         * Whether {@link #request} is done with the rate limits: they have counted it, or do not
         * apply. They apply only to requests that create a watcher.
         */
        private boolean isCountedByRateLimits;

        Stream(Call call) {
            super(call, context.memory());
            this.origin = Client.of(call).origin();
            // The scheduler's share for this connection and user; null if calls are not scheduled.
            Flow flow = context.scheduler().flowOf(call);
            WatchHub hub = context.state().store().watchHub();
            this.hubStream = flow == null ? hub.open(this) : hub.open(this, flow.user(), flow);
            this.outbox =
                    new WatchOutbox(call, context, flow, sendTimes, hubStream::resume, this::fail);
            streams.add(1);
        }

        /**
         * @param wantsLeader whether the stream ends when this member loses its leader
         */
        void start(boolean wantsLeader) {
            observers.addWatchStream(this);
            openStreams.add(this);
            if (wantsLeader) {
                leaveLeaderMonitor =
                        leaderMonitor.register(() -> fail(EtcdError.NO_LEADER.status()));
            }
        }

        @Override
        public void fail(Status status) {
            // End the outbox before waiting for the hub, so that nothing follows a message that was
            // lost.
            outbox.end(status);
            runHubStep(this::unregister);
        }

        private void abortNow(Status status) {
            unregister();
            outbox.end(status);
        }

        /** Removes the stream's watchers and stops its timer. */
        private synchronized void unregister() {
            hubStream.close();
            watchers.keySet().forEach(this::forget);
            if (!hasEnded) {
                hasEnded = true;
                streams.add(-1);
                observers.removeWatchStream(this);
                openStreams.remove(this);
            }
            leaveLeaderMonitor.run();
            stopTimer();
        }

        @Override
        protected void received(byte[] array, int offset, int length) {
            try {
                request = REQUEST_DECODER.decode(array, offset, length);
            } catch (StatusRuntimeException malformed) {
                runHubStep(() -> abortNow(malformed.getStatus()));
                return;
            }
            isCountedByRateLimits = !request.hasCreateRequest() || !context.scheduler().hasLimits();
            // A watcher that begins in the past has history to read.
            boolean isBehind = request.getCreateRequest().getStartRevision() > 0;
            long cost = length + (isBehind ? HISTORY_COST : Costs.CALL);
            if (context.scheduler().admitShortOrWait(permit, cost, /* isExempt= */ false)) {
                resume();
            }
        }

        /**
         * Refuses the current request. Only its watcher fails; the stream and its other watchers go
         * on.
         */
        @Override
        public void refuse(RefusedException reason) {
            queueCreateFailure(ErrorMapping.goClientText(reason));
            report(request.getCreateRequest(), /* user= */ null, ErrorMapping.status(reason));
            request = WatchRequest.getDefaultInstance();
            finishRequest();
        }

        /**
         * Handles the current request once the scheduler lets it run. Runs again after a wait for a
         * rate limit.
         */
        @Override
        protected void resume() {
            WatchRequest next = request;
            if (!isCountedByRateLimits) {
                isCountedByRateLimits = true;
                int bytes = next.getSerializedSize();
                if (!context.scheduler()
                        .passLimitsOrWait(permit, next::getCreateRequest, bytes, Long.MAX_VALUE)) {
                    return;
                }
            }
            request = WatchRequest.getDefaultInstance();
            runHubStep(() -> handle(next));
        }

        /**
         * Runs a step that takes the watch hub's lock. While there are keyspaces, the step runs on
         * the delivery pool: a commit for many watchers holds that lock for long, and an event loop
         * that serves other stores too must not wait for it.
         */
        private void runHubStep(Runnable step) {
            // A quota is shared only while there are keyspaces.
            if (!context.memory().quotas().of(Kind.SHARED).isShared()) {
                step.run();
                return;
            }
            try {
                permit.runOn(context.threads().deliveries(), () -> runOrAbort(step));
            } catch (RejectedExecutionException _) {
                runOrAbort(step); // The store has stopped, and commits no more.
            }
        }

        private void runOrAbort(Runnable step) {
            try {
                step.run();
            } catch (RuntimeException | Error fault) {
                abortNow(CallGuard.statusOfFailure(call, fault, context.measurements().log()));
            }
        }

        private void handle(WatchRequest next) {
            switch (next.getRequestUnionCase()) {
                case CREATE_REQUEST -> {
                    // This finishes the request itself, possibly later.
                    create(next.getCreateRequest());
                    return;
                }
                case CANCEL_REQUEST -> cancel(next.getCancelRequest().getWatchId());
                case PROGRESS_REQUEST -> hubStream.requestProgressAll();
                case REQUESTUNION_NOT_SET -> {}
            }
            finishRequest();
        }

        /**
         * Finishes a request: releases its memory, sends the queued responses, and asks for the
         * next request.
         */
        private void finishRequest() {
            permit.releaseUncovered();
            outbox.wake();
            outbox.readNextRequest();
        }

        /**
         * Creates a watcher, responds, and then reads the next request. This may happen on another
         * thread, if this member does not know the caller's token yet. Requests are answered in
         * their order.
         */
        private void create(WatchCreateRequest request) {
            if (request.getStartRevision() < 0) {
                // etcd gives the same response.
                queueCreateFailure(EtcdError.COMPACTED.text());
                report(request, /* user= */ null, EtcdError.COMPACTED.status());
                finishRequest();
                return;
            }
            ByteString key = request.getKey().isEmpty() ? KeyBytes.ZERO : request.getKey();
            callers.identify(
                    permit,
                    caller -> {
                        context.state().auth().checkRead(caller, key, request.getRangeEnd());
                        add(request, key, caller.user());
                        finishRequest();
                    },
                    reason -> {
                        if (reason.error() == EtcdError.SENT_AWAY) {
                            // Clients repeat no watch that is rejected, but resume a stream that
                            // has ended.
                            fail(EtcdError.SENT_AWAY.status());
                        } else {
                            queueCreateFailure(ErrorMapping.goClientText(reason));
                        }
                        report(request, /* user= */ null, ErrorMapping.status(reason));
                        finishRequest();
                    });
        }

        /** Tells the observers, such as the audit log, about a request to create a watcher. */
        private void report(WatchCreateRequest request, @Nullable String user, Status status) {
            if (observers.isActive()) {
                long now = context.measurements().clock().monotonicNanos();
                observers.reportCall(
                        new EndedCall(
                                call, origin, user, request, now, EndedCall.Result.of(status)));
            }
        }

        @Override
        public void forEachWatcher(Consumer<ActiveWatcher> visitor) {
            watchers.values().forEach(watcher -> visitor.accept(watcher.description));
        }

        private synchronized void add(WatchCreateRequest request, ByteString key, String user)
                throws RefusedException {
            if (hasEnded) {
                // The stream ended while this request waited for its user.
                return;
            }
            long bytes =
                    (long) WATCHER_BYTES
                            + key.size()
                            + request.getRangeEnd().size()
                            + user.length();
            context.memory().lasting().chargeWatcher(bytes);
            boolean isAdded = false;
            byte[] start = key.toByteArray();
            newWatcher = new Watcher(request, new ActiveWatcher(origin, user, start), bytes);
            try {
                hubStream.watch(
                        new dev.plinth.mvcc.watch.WatchRequest(
                                request.getWatchId(),
                                start,
                                RangeQueries.end(request.getRangeEnd()),
                                request.getStartRevision(),
                                request.getFiltersList().contains(FilterType.NOPUT),
                                request.getFiltersList().contains(FilterType.NODELETE)));
                isAdded = true;
            } catch (MvccException refused) {
                queueCreateFailure(String.valueOf(refused.getMessage()));
            } finally {
                newWatcher = null;
                if (!isAdded) {
                    context.memory().lasting().releaseWatcher(bytes);
                }
            }
            report(request, user, isAdded ? Status.OK : Status.INVALID_ARGUMENT);
            if (request.getProgressNotify()) {
                startProgressTimer();
            }
        }

        /** Queues the response that says that a watcher was not created. */
        private void queueCreateFailure(String reason) {
            outbox.offerResponse(
                    context.state().store().currentRevision(),
                    WatchResponse.newBuilder()
                            .setWatchId(NO_WATCHER)
                            .setCreated(true)
                            .setCanceled(true)
                            .setCancelReason(reason)
                            .build());
        }

        private void cancel(long watchId) {
            if (hubStream.cancel(watchId)) {
                forget(watchId);
                outbox.offerResponse(
                        context.state().store().currentRevision(),
                        WatchResponse.newBuilder().setWatchId(watchId).setCanceled(true).build());
            }
        }

        private void forget(long watchId) {
            Watcher watcher = watchers.remove(watchId);
            if (watcher != null) {
                context.memory().lasting().releaseWatcher(watcher.chargedBytes);
            }
        }

        @Override
        public void created(long watchId, long currentRevision) {
            Watcher watcher = Objects.requireNonNull(newWatcher);
            if (watcher.resumeRevision <= 0) {
                watcher.resumeRevision = currentRevision;
            }
            watchers.put(watchId, watcher);
            outbox.offerResponse(
                    currentRevision,
                    WatchResponse.newBuilder().setWatchId(watchId).setCreated(true).build());
        }

        @Override
        public boolean events(long watchId, WatchEvents events, long revision) {
            Watcher watcher = watchers.get(watchId);
            if (watcher == null || watcher.delivery.hasEnded) {
                return true;
            }
            boolean taken = outbox.offerEvents(watchId, watcher.delivery, events, revision);
            if (taken) {
                eventsSent.add(events.size());
                observers.reportEvents(watcher.description, events.encodedBytes());
                watcher.isQuiet = false;
                watcher.resumeRevision = revision;
                hasBulk |= events.isBulk();
            }
            return taken;
        }

        @Override
        public boolean progress(long watchId, long revision) {
            boolean isRequestedByClient = watchId == WatchStream.ALL_WATCHERS;
            if (!(isRequestedByClient ? outbox.hasRoom() : outbox.hasRoomForPeriodicProgress())) {
                return false;
            }
            outbox.offerProgress(revision, WatchResponse.newBuilder().setWatchId(watchId).build());
            return true;
        }

        @Override
        public boolean compacted(long watchId, long compactRevision) {
            // As in etcd, the header of this response contains no revision.
            outbox.offerResponse(
                    /* revision= */ 0, WatchSender.compactedResponse(watchId, compactRevision));
            return true;
        }

        @Override
        public void flush() {
            if (hasBulk) {
                hasBulk = false;
                outbox.wakeForBulk();
            } else {
                outbox.wake();
            }
        }

        private void startProgressTimer() {
            if (progressTimer != null) {
                return;
            }
            long interval = context.limits().watchProgressIntervalNanos();
            // Streams that started together should not all send at the same moment.
            long period = interval + context.random().nextLong(interval / 10 + 1);
            progressTimer =
                    context.threads()
                            .timer()
                            .scheduleAtFixedRate(
                                    this::requestPeriodicProgress,
                                    period,
                                    period,
                                    TimeUnit.NANOSECONDS);
        }

        /**
         * Asks for a progress notification for each watcher that wants them and had no event since
         * the progress timer last fired.
         */
        private void requestPeriodicProgress() {
            watchers.forEach((watchId, watcher) -> {
                if (watcher.wantsProgress && watcher.isQuiet && !watcher.delivery.hasEnded) {
                    hubStream.requestProgress(watchId);
                }
                watcher.isQuiet = true;
            });
            outbox.wake();
        }

        /**
         * Sends progress notifications before the connection ends. A client resumes a watch after
         * the last revision that it has heard of. If the watched keys rarely change, that revision
         * is old and may have been compacted, which would force the client to list the keys again.
         * A watcher that has not asked for notifications gets one only if it could not resume
         * without.
         */
        @Override
        public void onDraining() {
            long compacted = context.state().store().compactRevision();
            watchers.forEach((watchId, watcher) -> {
                boolean needsProgress =
                        watcher.wantsProgress || watcher.resumeRevision <= compacted;
                if (needsProgress && !watcher.delivery.hasEnded) {
                    hubStream.requestProgress(watchId);
                }
            });
        }

        private void stopTimer() {
            Future<?> timer = progressTimer;
            if (timer != null) {
                timer.cancel(false);
            }
        }

        @Override
        public void onReady() {
            outbox.onCallReady();
        }

        @Override
        public void closed() {
            runHubStep(this::unregister);
            outbox.onCallClosed();
        }
    }
}
