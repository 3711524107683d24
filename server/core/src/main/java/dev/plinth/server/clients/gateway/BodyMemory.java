package dev.plinth.server.clients.gateway;

import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.ErrorMapping;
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
 * turn in the scheduler and then for its memory. In a stream of requests, only the document that is
 * still arriving is charged, and it never waits. Belongs to the connection's event loop.
 */
final class BodyMemory {
    /** A body is charged twice: for its text, and for the decoded request beside it. */
    private static final int COPIES = 2;

    /**
     * A body without a declared length is not charged up to this size. Beyond that, it is charged
     * like the longest allowed body, but with at most an eighth of the budget.
     */
    private static final int UNDECLARED_BYTES_FREE = 16 << 10;

    /** The length that the scheduler assumes for a body without a declared length. */
    private static final int UNDECLARED_SCHEDULED_BYTES = 256 << 10;

    private final MemoryBudget memory;
    private final Executor loop;

    /** The body is not charged until more than this has arrived. */
    private final long unchargedBytesMax;

    /** The memory to reserve for a body with a single request. */
    private final int chargeBytes;

    /** The body's length as the scheduler is told it. */
    private final int scheduledBytes;

    /** Whether {@link #startAdmission} has run. */
    private boolean isAdmissionStarted;

    // The charges for a single request, for a stream's incomplete document, and for a web socket's
    // incomplete frame.
    private @Nullable ArrivingRequest requestCharge;
    private @Nullable ArrivingRequest documentCharge;
    private @Nullable ArrivingRequest frameCharge;

    private volatile long receivedBytes;
    private boolean isWaiting;
    private volatile boolean isRefused;

    /**
     * @param declaredBytes the length of the body according to its headers; -1 if they do not tell
     * @param documentBytesMax the size of the longest allowed JSON document; a longer body is not
     *     kept, and so not charged in full
     */
    BodyMemory(MemoryBudget memory, Executor loop, long declaredBytes, int documentBytesMax) {
        this.memory = memory;
        this.loop = loop;
        long bytes = declaredBytes < 0 ? documentBytesMax : declaredBytes;
        // Without a declared length, the charge is only a guess. Keep it well below the budget, so
        // that it cannot get the request refused.
        long bytesMax = declaredBytes < 0 ? memory.limitBytes() / 8 : Integer.MAX_VALUE;
        this.chargeBytes =
                (int)
                        Math.min(
                                COPIES * Math.min(bytes, documentBytesMax),
                                Math.min(bytesMax, Integer.MAX_VALUE));
        this.scheduledBytes =
                declaredBytes < 0
                        ? UNDECLARED_SCHEDULED_BYTES
                        : (int) Math.min(bytes, documentBytesMax);
        if (bytes <= ArrivingRequest.SMALL_BYTES) {
            this.unchargedBytesMax = Long.MAX_VALUE;
        } else {
            this.unchargedBytesMax = declaredBytes < 0 ? UNDECLARED_BYTES_FREE : 0;
        }
    }

    /**
     * The callbacks of the gateway call to which the body belongs. All methods run on the event
     * loop.
     */
    interface Owner {
        /**
         * Asks for the call's turn before its body is read. Returns false if the call has been
         * refused or waits. {@code next} runs after a wait.
         */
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
     * Counts a part of a body with a single request. Once the body is long enough to be charged,
     * this asks for its turn and its memory.
     *
     * @param connectionBytes counts the bytes of all requests on the connection; null if the
     *     connection has one request at a time
     */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one writer
    void received(int bytes, @Nullable LongSupplier connectionBytes, Owner owner) {
        receivedBytes += bytes;
        if (requestCharge != null) {
            requestCharge.received(bytes);
        } else if (!isAdmissionStarted && receivedBytes > unchargedBytesMax) {
            isAdmissionStarted = true;
            startAdmission(Objects.requireNonNullElse(connectionBytes, () -> receivedBytes), owner);
        }
    }

    /**
     * Charges the document that has begun to arrive on a stream, in place of the previous charge. 0
     * only releases that charge. A short document costs nothing, so that lease renewals and usual
     * watches are never refused.
     */
    void chargePartialDocument(int bytes, Owner owner) {
        if (documentCharge != null) {
            documentCharge.releaseAll();
            documentCharge = null;
        }
        if (bytes > JsonSplitter.SMALL_BYTES && memory.isBounded()) {
            ArrivingRequest next = newCharge(owner);
            documentCharge = next;
            // This reserves nothing: the bytes are charged as they are, or refused if there is no
            // room.
            next.postponeReservation(bytes);
            next.received((long) COPIES * bytes);
        }
    }

    /**
     * Charges the buffer of a web socket's incomplete frame, in place of the previous charge. 0
     * only releases that charge.
     */
    void chargeFrame(int bytes, Owner owner) {
        if (frameCharge != null) {
            frameCharge.releaseAll();
            frameCharge = null;
        }
        if (bytes > 0 && memory.isBounded()) {
            ArrivingRequest next = newCharge(owner);
            frameCharge = next;
            next.postponeReservation(bytes);
            next.received(bytes);
        }
    }

    /**
     * Asks for the turn and then for the memory, and sets {@link #isWaiting} if it has to wait for
     * either.
     */
    private void startAdmission(LongSupplier connectionBytes, Owner owner) {
        if (memory.isBounded()) {
            requestCharge = newCharge(owner);
            // Only record the length here. The memory is reserved once the call has its turn.
            requestCharge.postponeReservation(chargeBytes);
        }
        Runnable afterTurn =
                () -> {
                    if (!isRefused && reserveOrWait(connectionBytes, owner)) {
                        isWaiting = false;
                        owner.admitted();
                    }
                };
        isWaiting =
                !owner.takeEarlyTurnOrWait(scheduledBytes, afterTurn)
                        || !reserveOrWait(connectionBytes, owner);
        if (requestCharge != null) {
            requestCharge.received(receivedBytes);
        }
    }

    /** Reserves the body's memory. Returns false if the body has to wait for it. */
    private boolean reserveOrWait(LongSupplier connectionBytes, Owner owner) {
        if (requestCharge == null || requestCharge.reserveOrWait(chargeBytes, connectionBytes)) {
            return true;
        }
        // The calls that have the memory may need this turn to finish.
        owner.giveUpTurn();
        return false;
    }

    private ArrivingRequest newCharge(Owner owner) {
        return new ArrivingRequest(
                memory,
                new ArrivingRequest.Owner() {
                    @Override
                    public void onMemoryReserved() {
                        endWait(owner::admitted);
                    }

                    @Override
                    public void runLater(Runnable task) {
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

    /**
     * Stops the budget's checks that the client keeps sending. Call this when the body is complete
     * and does not wait.
     */
    void markComplete() {
        if (requestCharge != null) {
            requestCharge.markComplete();
        }
    }

    /** Gives back the memory of a body with a single request, or stops waiting for it. */
    void release() {
        if (requestCharge != null) {
            requestCharge.releaseAll();
        }
    }
}
