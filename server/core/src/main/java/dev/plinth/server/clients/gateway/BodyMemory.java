package dev.plinth.server.clients.gateway;

import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.clients.json.JsonSplitter;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Charges the body of one HTTP request of the JSON gateway to the {@link MemoryBudget}. A body with
 * a single request is treated like a request over gRPC: after its first bytes, it waits for its
 * turn and then for its memory. In a stream of requests, only the document that is still arriving
 * is charged, and it never waits. Belongs to the connection's event loop.
 */
final class BodyMemory {
    /** A body is charged twice: for its text, and for the decoded request beside it. */
    private static final int COPIES = 2;

    /**
     * A body without a declared length is not charged up to this size. Beyond that, it is charged
     * like the longest allowed body, but at most an eighth of the budget.
     */
    private static final int UNDECLARED_BYTES_FREE = 16 << 10;

    /** The length with which such a body takes its turn. */
    private static final int UNDECLARED_TURN_BYTES = 256 << 10;

    private final MemoryBudget memory;
    private final Executor loop;
    private final long freeBytes;
    private final int chargeBytes;
    private final int turnBytes;
    private boolean hasBegun;
    private @Nullable ArrivingRequest request;
    private @Nullable ArrivingRequest unfinished;
    private @Nullable ArrivingRequest frame;
    private volatile long receivedBytes;
    private boolean isWaiting;
    private volatile boolean isRefused;

    /**
     * @param declaredBytes the length of the body according to its headers; -1 if they do not tell
     * @param documentBytesMax more is never kept
     */
    BodyMemory(MemoryBudget memory, Executor loop, long declaredBytes, int documentBytesMax) {
        this.memory = memory;
        this.loop = loop;
        long bytes = declaredBytes < 0 ? documentBytesMax : declaredBytes;
        // A limit that is only an assumption must not get the request refused.
        long bytesMax = declaredBytes < 0 ? memory.limitBytes() / 8 : Integer.MAX_VALUE;
        this.chargeBytes =
                (int)
                        Math.min(
                                COPIES * Math.min(bytes, documentBytesMax),
                                Math.min(bytesMax, Integer.MAX_VALUE));
        this.turnBytes =
                declaredBytes < 0 ? UNDECLARED_TURN_BYTES : (int) Math.min(bytes, documentBytesMax);
        if (bytes <= ArrivingRequest.SMALL_BYTES) {
            this.freeBytes = Long.MAX_VALUE;
        } else {
            this.freeBytes = declaredBytes < 0 ? UNDECLARED_BYTES_FREE : 0;
        }
    }

    /**
     * The callbacks of the gateway call to which the body belongs. All methods run on the event
     * loop.
     */
    interface Owner {
        /** Returns false if it has been refused or waits. {@code next} runs after a wait. */
        boolean takeEarlyTurnOrWait(int bytes, Runnable next);

        void giveUpTurn();

        /**
         * The body has its turn and its memory after a wait. This and {@link #refused} run as tasks
         * of their own, never within a method of {@code BodyMemory}.
         */
        void admitted();

        void refused(Status status);
    }

    /**
     * Counts a part of the body.
     *
     * @param connectionBytes see {@link HttpResponder#connectionBytes}
     */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one writer
    void received(int bytes, @Nullable LongSupplier connectionBytes, Owner owner) {
        receivedBytes += bytes;
        if (request != null) {
            request.received(bytes);
        } else if (!hasBegun && receivedBytes > freeBytes) {
            hasBegun = true;
            begin(Objects.requireNonNullElse(connectionBytes, () -> receivedBytes), owner);
        }
    }

    /**
     * Charges the document that has begun to arrive on a stream, in place of the last amount. A
     * short one costs nothing, so that lease renewals and usual watches are never refused.
     */
    void keepsUnfinished(int bytes, Owner owner) {
        if (unfinished != null) {
            unfinished.end();
            unfinished = null;
        }
        if (bytes > JsonSplitter.SMALL_BYTES && memory.isBounded()) {
            ArrivingRequest next = newRequest(owner);
            unfinished = next;
            next.postpone(bytes);
            next.received((long) COPIES * bytes);
        }
    }

    /** Charges the buffer of a web socket's incomplete frame, in place of the last amount. */
    void keepsFrame(int bytes, Owner owner) {
        if (frame != null) {
            frame.end();
            frame = null;
        }
        if (bytes > 0 && memory.isBounded()) {
            ArrivingRequest next = newRequest(owner);
            frame = next;
            next.postpone(bytes);
            next.received(bytes);
        }
    }

    private void begin(LongSupplier progress, Owner owner) {
        if (memory.isBounded()) {
            request = newRequest(owner);
            request.postpone(chargeBytes);
        }
        Runnable afterTurn =
                () -> {
                    if (!isRefused && takesMemory(progress, owner)) {
                        isWaiting = false;
                        owner.admitted();
                    }
                };
        isWaiting =
                !owner.takeEarlyTurnOrWait(turnBytes, afterTurn) || !takesMemory(progress, owner);
        if (request != null) {
            request.received(receivedBytes);
        }
    }

    private boolean takesMemory(LongSupplier progress, Owner owner) {
        if (request == null || request.admits(chargeBytes, progress)) {
            return true;
        }
        // Those who have the memory may need this turn.
        owner.giveUpTurn();
        return false;
    }

    private ArrivingRequest newRequest(Owner owner) {
        return new ArrivingRequest(
                memory,
                new ArrivingRequest.Owner() {
                    @Override
                    public void admitted() {
                        endWait(owner::admitted);
                    }

                    @Override
                    public void later(Runnable task) {
                        onLoop(task);
                    }

                    @Override
                    public void refuse(RefusedException reason) {
                        isRefused = true;
                        endWait(() -> owner.refused(ErrorMapping.status(reason)));
                    }
                });
    }

    private void endWait(Runnable next) {
        onLoop(() -> {
            isWaiting = false;
            next.run();
        });
    }

    private void onLoop(Runnable task) {
        try {
            loop.execute(task);
        } catch (RejectedExecutionException _) {
            // The event loop has stopped, and has closed its connections.
        }
    }

    /**
     * Whether the body waits for its turn or its memory. This stays true after a refusal, so that
     * the request cannot be carried out before its error is sent.
     */
    boolean isWaiting() {
        return isWaiting || isRefused;
    }

    /** Call this when the body is complete and does not wait. */
    void arrived() {
        if (request != null) {
            request.arrived();
        }
    }

    /** Gives the memory back, or stops waiting for it. */
    void release() {
        if (request != null) {
            request.end();
        }
    }
}
