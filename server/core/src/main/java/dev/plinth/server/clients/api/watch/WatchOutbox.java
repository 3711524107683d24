package dev.plinth.server.clients.api.watch;

import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.pagestore.error.NotCachedException;
import dev.plinth.server.clients.budget.ConnectionBacklog;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.CallGuard;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.UnreadResponses;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.WatchPart;
import dev.plinth.server.clients.fair.DeliveryJob;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.clients.policy.WatchLimiter;
import dev.plinth.server.clients.policy.WatchLimiter.Grant;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.ResponseBody;
import io.grpc.Status;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Queues the unsent messages of one watch stream, and sends them as fast as its client reads. The
 * events come from the store's watch hub.
 *
 * <p>There are two kinds of messages. Responses to requests are always accepted. Events are
 * rejected once there are too many of them or they are too large, and the hub then remembers the
 * stream's position instead of its events. If too many responses are waiting, we stop reading the
 * stream's requests.
 *
 * <p>A task sends messages while the call accepts them. Only one such task runs at a time, so
 * messages are sent in order. It runs on the connection's event loop, which has to write them
 * anyway. Bulk work goes to a thread pool, the <em>delivery pool</em>, so that it does not hold up
 * the loop's other calls. There, the streams take turns. Only that pool reads previous pairs from
 * the disk.
 *
 * <p>{@link WatchSender} builds the responses with events. The store's {@link WatchLimiter} limits
 * what the client has not read.
 *
 * <p>Any thread may add messages; nothing here blocks.
 */
final class WatchOutbox {
    // How many messages with events may wait, and how many bytes they may have.
    private static final int EVENT_MESSAGES_MAX = 4096;
    private static final long EVENT_BYTES_MAX = 4L << 20;

    /** How many responses may wait before we stop reading the client's requests. */
    private static final int RESPONSES_MAX = 256;

    /** Memory that a waiting message needs in addition to its events. */
    private static final int MESSAGE_OVERHEAD_BYTES = 64;

    /**
     * How many bytes one task may send on the event loop, or in a turn on the delivery pool. Only
     * the pool takes a message that is longer.
     */
    static final int TURN_BYTES_MAX = 256 << 10;

    /** What a turn on the pool may send beyond the messages that waited when it was requested. */
    private static final int LATE_BYTES_MAX = 64 << 10;

    /**
     * How many bytes a previous pair ({@code prev_kv}) counts toward those limits. Its real size is
     * not known before it is looked up.
     */
    private static final int PREVIOUS_PAIR_BYTES = 8 << 10;

    /** Which form of events one watcher wants. */
    static final class WatcherOptions {
        final boolean wantsPrevKv;
        final boolean allowsFragments;

        /** Whether the watcher was told that it gets no more events. */
        volatile boolean hasEnded;

        WatcherOptions(boolean wantsPrevKv, boolean allowsFragments) {
            this.wantsPrevKv = wantsPrevKv;
            this.allowsFragments = allowsFragments;
        }
    }

    sealed interface Message {}

    private record Response(EncodedResponse encoded, WatchSendTimes.Kind kind) implements Message {}

    /**
     * The events for one watcher that wait in the queue.
     *
     * @param bytes what is charged for them in the queue
     * @param grant the limiter's permission to queue them. It is returned to the limiter when the
     *     events leave the queue
     */
    record Events(
            long watchId,
            WatcherOptions options,
            WatchEvents events,
            long revision,
            long bytes,
            Grant grant)
            implements Message {}

    /**
     * The unsent rest of a message whose events are too long for one response once {@code prev_kv}
     * is added. It is always first in the queue.
     *
     * @param part the part to send next
     */
    private record Rest(Events whole, WatchPart part) implements Message {}

    private final Call call;
    private final Log log;
    private final WatchLimiter limiter;
    private final WatchSender sender;
    private final Executor loop;
    private final DeliveryJob poolJob;
    private final Runnable loopTask = this::runOnLoop;
    private final Runnable poolTask = this::runOnPool;
    private final Runnable onRoom;
    private final Consumer<Status> abort;
    private final MemoryBudget memory;
    private final WatchSendTimes times;
    private final ArrayDeque<Message> messages = new ArrayDeque<>();

    /** Counts the wake-ups. It is 0 exactly while no task is sending or about to. */
    private final AtomicInteger wakeUps = new AtomicInteger();

    // The fields from eventBytes to closeStatus are guarded by synchronized (messages).
    private long eventBytes;
    private int eventMessageCount;
    private int responseCount;

    /** Whether to read the client's next request once enough responses are sent. */
    private boolean wantsNextRequest;

    /** Whether events were rejected, so that the hub must be told when there is room again. */
    private boolean hasRejectedEvents;

    /** Whether the stream is ending, so that further messages are dropped. */
    private boolean isDiscarded;

    /** The status with which the sending task must close the call; null until then. */
    private @Nullable Status closeStatus;

    /** Whether the call was closed with {@link #closeStatus}. Only for the task that sends. */
    private boolean isClosed;

    /** How many more bytes the sending task may send before it needs a new turn on the pool. */
    private long allowedBytes;

    /**
     * @param flow the scheduler's flow that is charged for the work on the pool; null if calls are
     *     not scheduled
     * @param onRoom called when events are accepted again after a rejection
     * @param abort called after an unexpected error; must call {@link #end} with this status
     */
    WatchOutbox(
            Call call,
            ServiceContext context,
            @Nullable Flow flow,
            WatchSendTimes times,
            Runnable onRoom,
            Consumer<Status> abort) {
        this(
                call,
                context.state().member(),
                context.state().store(),
                context.limits().messageBytesMax(),
                call::runLater,
                new DeliveryJob(context.threads().deliveries(), flow),
                context.memory(),
                context.state().policy(),
                context.measurements().log(),
                times,
                onRoom,
                abort);
    }

    WatchOutbox(
            Call call,
            LocalMember member,
            KeyValueStore store,
            int messageBytesMax,
            Executor loop,
            DeliveryJob poolJob,
            MemoryBudget memory,
            ClientPolicy policy,
            Log log,
            WatchSendTimes times,
            Runnable onRoom,
            Consumer<Status> abort) {
        this.call = call;
        this.log = log;
        Runnable wake = this::wake;
        UnreadResponses unread = Client.of(call).unread();
        this.limiter =
                policy.newWatchLimiter(
                        call,
                        unread == null ? new ConnectionBacklog() : unread.watchBacklog(),
                        wake);
        this.sender =
                new WatchSender(
                        call, member, store, messageBytesMax, memory, limiter, log, times, wake);
        this.loop = loop;
        this.poolJob = poolJob;
        this.memory = memory;
        this.times = times;
        this.onRoom = onRoom;
        this.abort = abort;
    }

    /** Adds a response. The next {@link #wake} sends it. */
    void offerResponse(long revision, WatchResponse body) {
        add(WatchSendTimes.Kind.CONTROL, revision, body);
    }

    /** Adds a progress notification. The next {@link #wake} sends it. */
    void offerProgress(long revision, WatchResponse body) {
        add(WatchSendTimes.Kind.PROGRESS, revision, body);
    }

    private void add(WatchSendTimes.Kind kind, long revision, WatchResponse body) {
        EncodedResponse encoded = sender.encode(revision, ResponseBody.of(body));
        synchronized (messages) {
            if (isDiscarded) {
                return;
            }
            limiter.responseQueued(encoded.size());
            messages.add(new Response(encoded, kind));
            responseCount++;
        }
    }

    /** Reads the client's next request, now or when the client has received enough responses. */
    void readNextRequest() {
        synchronized (messages) {
            if (!hasRoomForResponse()) {
                wantsNextRequest = true;
                return;
            }
        }
        call.request(1);
    }

    private boolean hasRoomForResponse() {
        return responseCount < RESPONSES_MAX && limiter.mayQueueResponse(responseCount);
    }

    private void responseSent() {
        synchronized (messages) {
            responseCount--;
            if (!wantsNextRequest || responseCount > RESPONSES_MAX / 2) {
                return;
            }
            wantsNextRequest = false;
        }
        call.request(1);
    }

    /**
     * Adds events, unless there are too many already.
     *
     * @return false if the hub must offer them again later; true also after the end of the stream,
     *     when no one needs them
     */
    boolean offerEvents(long watchId, WatcherOptions options, WatchEvents events, long revision) {
        long bytes = limiter.chargeOf(events, options.wantsPrevKv);
        synchronized (messages) {
            if (isDiscarded) {
                return true;
            }
            // The queued events of all streams share a quarter of the memory budget. A stream that
            // can send may exceed that, so that it makes progress. A stalled stream must not:
            // events from history are copied, so every stalled stream would hold its own copy.
            boolean canSend = eventMessageCount == 0 && call.isReady();
            Grant grant = canSend ? limiter.tryReserve(bytes, options.wantsPrevKv) : null;
            if (grant != null) {
                memory.backlog().charge(Use.WATCHES, bytes + MESSAGE_OVERHEAD_BYTES);
            } else if (eventMessageCount >= EVENT_MESSAGES_MAX
                    || (eventMessageCount > 0 && eventBytes + bytes > EVENT_BYTES_MAX)
                    || !memory.backlog().tryCharge(Use.WATCHES, bytes + MESSAGE_OVERHEAD_BYTES)) {
                hasRejectedEvents = true;
                return false;
            } else {
                grant = Grant.FREE;
            }
            eventMessageCount++;
            eventBytes += bytes;
            limiter.queued(bytes);
            messages.add(new Events(watchId, options, events, revision, bytes, grant));
            return true;
        }
    }

    boolean hasRoom() {
        synchronized (messages) {
            return eventMessageCount < EVENT_MESSAGES_MAX
                    && eventBytes < EVENT_BYTES_MAX
                    && responseCount < RESPONSES_MAX;
        }
    }

    /**
     * Whether there is room for a periodic progress notification, which no request has asked for.
     * It needs room among the responses too.
     */
    boolean hasRoomForPeriodicProgress() {
        synchronized (messages) {
            return hasRoom() && hasRoomForResponse();
        }
    }

    /** Ends the call without sending the waiting messages. */
    void end(Status status) {
        discard();
        synchronized (messages) {
            closeStatus = status;
        }
        wake();
    }

    /** Call this when the call is over. */
    void onCallClosed() {
        discard();
        limiter.close();
        sender.close();
        poolJob.endTurn(/* isMeasured= */ false);
    }

    private void discard() {
        List<Message> dropped;
        synchronized (messages) {
            isDiscarded = true;
            dropped = List.copyOf(messages);
            messages.clear();
        }
        int events = 0;
        long bytes = 0;
        for (Message message : dropped) {
            if ((message instanceof Rest rest ? rest.whole() : message) instanceof Events queued) {
                events++;
                bytes += queued.bytes();
                limiter.dequeued(queued.bytes(), queued.grant());
            } else if (message instanceof Response response) {
                limiter.responseDequeued(response.encoded().size());
            }
        }
        releaseEvents(events, bytes);
    }

    /** Starts sending, unless a task is already doing it. */
    void wake() {
        if (wakeUps.getAndIncrement() == 0) {
            loop.execute(loopTask);
        }
    }

    /**
     * Like {@link #wake}, but sends on the delivery pool. Use it if there is probably much to send
     * on this stream or on many others.
     */
    void wakeForBulk() {
        if (wakeUps.getAndIncrement() == 0) {
            moveToPool();
        }
    }

    /** Goes on after the client has read, on the thread that suits the next message. */
    void onCallReady() {
        boolean isBulk;
        synchronized (messages) {
            isBulk = messages.peek() instanceof Events next && next.events().isBulk();
        }
        if (isBulk) {
            wakeForBulk();
        } else {
            wake();
        }
    }

    private void moveToPool() {
        long bytes;
        synchronized (messages) {
            long waiting =
                    Math.min(
                            eventBytes + (long) eventMessageCount * MESSAGE_OVERHEAD_BYTES,
                            TURN_BYTES_MAX);
            boolean sendsEvents = eventMessageCount > 0 && sender.hasRoom() && !sender.isWaiting();
            bytes = sendsEvents ? Math.max(waiting, cost(messages.peek())) : 0;
        }
        allowedBytes = bytes + LATE_BYTES_MAX;
        poolJob.execute(poolTask, bytes);
    }

    private void runOnLoop() {
        allowedBytes = TURN_BYTES_MAX;
        run(/* isOnPool= */ false);
    }

    private void runOnPool() {
        run(/* isOnPool= */ true);
    }

    /** Sends until a whole pass is over without another {@link #wake}. */
    private void run(boolean isOnPool) {
        int seen;
        do {
            seen = wakeUps.get();
            try {
                sendWhileReady(isOnPool);
                poolJob.endTurn(/* isMeasured= */ true);
                if (allowedBytes < 0) {
                    // The allowed bytes are used up, so continue in a new turn on the pool. The
                    // wake-ups stay counted, so no other task starts in between.
                    moveToPool();
                    return;
                }
            } catch (RuntimeException | Error fault) {
                poolJob.endTurn(/* isMeasured= */ false);
                abortAfterFault(fault);
            }
        } while (!wakeUps.compareAndSet(seen, 0));
    }

    /**
     * Ends the stream. Its client would otherwise wait for events that never come, because the
     * message is lost.
     */
    private void abortAfterFault(Throwable fault) {
        Status status = CallGuard.statusOfFailure(call, fault, log);

        if (!isClosed) {
            abort.accept(status);
        }
    }

    private void sendWhileReady(boolean isOnPool) {
        while (!isClosed && !call.isCancelled()) {
            sender.releaseWhatIsRead();
            Message next;
            synchronized (messages) {
                if (closeStatus != null) {
                    isClosed = true;
                    call.close(closeStatus);
                    return;
                }
                if (!sender.canSend() || (messages.isEmpty() && !hasRejectedEvents)) {
                    return;
                }
                allowedBytes -= cost(messages.peek());
                if (!isOnPool && messages.peek() instanceof Rest) {
                    // A part cannot be taken back once its pairs turn out to be on the disk.
                    allowedBytes = -1;
                }
                if (allowedBytes < 0) {
                    return;
                }
                next = messages.poll();
            }
            if (next == null) {
                // The stream rejected events while it was stalled, and has none to send. Tell the
                // hub that there is room again.
                releaseEvents(/* events= */ 0, /* bytes= */ 0);
                return;
            }
            long begunNanos = times.now();
            switch (next) {
                case Response(EncodedResponse encoded, WatchSendTimes.Kind kind) -> {
                    int size = encoded.size();
                    limiter.responseDequeued(size);
                    call.sendMessage(encoded);
                    limiter.sent(call, size);
                    times.recordSend(kind, /* events= */ 0, begunNanos);
                    responseSent();
                }
                case Events events -> send(events, /* part= */ null, isOnPool, begunNanos);
                case Rest(Events events, WatchPart part) ->
                        send(events, part, isOnPool, begunNanos);
            }
        }
    }

    /** Estimates how many bytes a message takes of {@code allowedBytes}. */
    private static long cost(@Nullable Message message) {
        if (message instanceof Rest(Events _, WatchPart part)) {
            return part.bytes() + (long) (part.to() - part.from()) * PREVIOUS_PAIR_BYTES;
        }
        if (!(message instanceof Events queued)) {
            return MESSAGE_OVERHEAD_BYTES;
        }
        long perEvent = queued.options().wantsPrevKv ? PREVIOUS_PAIR_BYTES : MESSAGE_OVERHEAD_BYTES;
        return queued.events().encodedBytes() + queued.events().size() * perEvent;
    }

    /** Stops counting events that were sent or discarded, and reports when there is room again. */
    private void releaseEvents(int events, long bytes) {
        boolean resume;
        memory.backlog().release(Use.WATCHES, bytes + (long) events * MESSAGE_OVERHEAD_BYTES);
        synchronized (messages) {
            eventMessageCount -= events;
            eventBytes -= bytes;
            resume =
                    hasRejectedEvents
                            && eventMessageCount <= EVENT_MESSAGES_MAX / 2
                            && eventBytes <= EVENT_BYTES_MAX / 2;
            if (resume) {
                hasRejectedEvents = false;
            }
        }
        if (resume) {
            onRoom.run();
        }
    }

    /** Sends a message or a part of it, and puts back what is left. */
    private void send(Events message, @Nullable WatchPart part, boolean isOnPool, long begunNanos) {
        boolean isPutBack = false;
        try {
            if (!message.options().hasEnded) {
                WatchPart next =
                        part == null
                                ? sender.sendIfShort(message, /* mayWait= */ isOnPool, begunNanos)
                                : sender.sendPart(message, part, begunNanos);
                isPutBack = next != null && putBack(new Rest(message, next));
            }
        } catch (NotCachedException _) {
            isPutBack = putBack(message);
            allowedBytes = -1; // which moves this task to the pool
        } finally {
            if (!isPutBack) {
                limiter.dequeued(message.bytes(), message.grant());
                releaseEvents(/* events= */ 1, message.bytes());
            }
        }
    }

    private boolean putBack(Message message) {
        synchronized (messages) {
            return !isDiscarded && messages.offerFirst(message);
        }
    }
}
