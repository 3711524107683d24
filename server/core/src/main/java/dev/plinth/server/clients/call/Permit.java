package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.clients.policy.ResponseCharging;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.Job;
import dev.plinth.server.fair.Resource;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Check;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;
import java.util.concurrent.atomic.AtomicLongFieldUpdater;
import java.util.concurrent.atomic.AtomicReferenceFieldUpdater;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Keeps track of what one call holds: its <i>turn</i> (the scheduler's permission to run), the
 * memory for its request and its response, and its <i>open-call charge</i>, which counts against
 * its store's limit of open calls. The end of the call closes the permit, which releases each of
 * these exactly once, except as described below. Anything that another thread acquires later is
 * released at once.
 *
 * <p>In two cases, memory stays charged after the call has ended. Otherwise a client could fill the
 * heap by sending requests and cancelling them.
 *
 * <ul>
 *   <li>Whoever passes the call to a read barrier, a thread pool or a timer {@linkplain #pin pins}
 *       it. The request's memory and the open-call charge are held until the last pin is gone.
 *   <li>A call whose write is in the log counts as a part of that write, until {@link
 *       #endProposal}. The proposal may also keep the turn; see {@link #beginProposal}.
 * </ul>
 *
 * <p>A method whose name ends in {@code OrWait} returns true if the call may go on now. Otherwise,
 * the call is refused or resumed later. It gives up its turn before it waits for memory or for its
 * client, since the calls that have the memory may need that turn to finish.
 *
 * <p>Any thread may close, pin and unpin, but only one at a time may acquire. Closing marks the
 * permit as closed, and then reads what is held. Acquiring stores what it holds, and then checks
 * whether the permit is closed. So if the two race, at least one of them releases it. Closing costs
 * one atomic swap. A pin costs two atomic additions. The permit is also the call's {@link Job} in
 * the scheduler, which saves an object.
 */
public final class Permit extends Job implements ResponseCharging.Memory {
    /** The code that serves the call. */
    public interface Holder {
        /**
         * Continues the call after a wait for a turn or a rate limit. Runs on the call's event
         * loop, and only if the permit is still open.
         */
        void resumeAfterWait();

        void refuse(RefusedException reason);

        /**
         * Runs within {@link Permit#close}. It may still call {@link Permit#pin} to keep the
         * request's memory and the open-call charge.
         */
        default void closed() {}
    }

    /**
     * The values of {@link #onClose} when it holds no task: before and after the permit is closed.
     */
    private enum Sentinel implements Runnable {
        OPEN,
        CLOSED;

        @Override
        public void run() {}
    }

    /**
     * A call that waits for memory asks for a sixteenth more, since its response may grow
     * meanwhile.
     */
    private static final int GROWTH_DIVISOR = 16;

    /**
     * A request from the JSON gateway is charged twice, as in the gateway: once for its bytes, and
     * once for what they are decoded to.
     */
    private static final int GATEWAY_COPIES = 2;

    /**
     * The value of {@link #references} after the last reference is gone. It is so low that later
     * pins cannot bring it back to 0.
     */
    private static final int RELEASED = Integer.MIN_VALUE / 2;

    private static final AtomicReferenceFieldUpdater<Permit, Runnable> ON_CLOSE =
            AtomicReferenceFieldUpdater.newUpdater(Permit.class, Runnable.class, "onClose");
    private static final AtomicIntegerFieldUpdater<Permit> REFERENCES =
            AtomicIntegerFieldUpdater.newUpdater(Permit.class, "references");
    private static final AtomicLongFieldUpdater<Permit> PROPOSAL_BYTES =
            AtomicLongFieldUpdater.newUpdater(Permit.class, "proposalBytes");

    private final Call call;
    private final MemoryBudget memory;
    private final Holder holder;

    /** The number of pins, plus one until the permit is closed. */
    private volatile int references = 1;

    private volatile Runnable onClose = Sentinel.OPEN;
    private volatile @Nullable Runnable cancelTokenWait;
    private volatile boolean isSuspended;

    /** Runs when the last reference is gone. Only a thread that holds a reference sets it. */
    private @Nullable Runnable onRelease;

    /** Null until a request is large enough to be charged. Set on the call's loop. */
    private @Nullable ArrivingRequest arrivingRequest;

    /**
     * The memory for the <i>uncovered</i> part of the latest request: the part that {@link
     * #arrivingRequest} has not reserved. Null if no request has had such a part.
     */
    private volatile @Nullable Reservation uncoveredMemory;

    /** The memory for the objects of a decoded request; null unless there are many. */
    private volatile @Nullable Reservation decodedMemory;

    /**
     * The length of a request that the JSON gateway has charged; 0 if there is none. The gateway
     * releases its charge when the call ends, even if the call is pinned.
     */
    private volatile int gatewayBytes;

    /** Null as long as the response needs no memory. */
    private volatile @Nullable Reservation responseMemory;

    /**
     * Whether the call may be waiting in the connection's {@link UnreadResponses}, or be counted
     * there.
     */
    private volatile boolean isInUnreadResponses;

    /**
     * The bytes that the connection's {@link UnreadResponses} counts for the response; guarded by
     * that object's lock.
     */
    long unreadBytes;

    /** Counts the response against the rate limits. Set before another thread gets the call. */
    private @Nullable LongConsumer chargeRateLimits;

    /**
     * The memory of a proposed call, without its log entry. It is charged only if the call ends
     * before the proposal does. The value is negative before that charge, and positive after it. It
     * is 0 if there is no proposal.
     */
    private volatile long proposalBytes;

    private volatile boolean proposalHasTurn;

    Permit(Call call, MemoryBudget memory, Holder holder) {
        this.call = call;
        this.memory = memory;
        this.holder = holder;
    }

    /**
     * Creates a second permit for the same call, for a step that needs a turn of its own. The
     * caller must close it.
     */
    public Permit forStep(Holder step) {
        return new Permit(call, memory, step);
    }

    public Call call() {
        return call;
    }

    public void refuse(RefusedException reason) {
        holder.refuse(reason);
    }

    // Closing.

    /** Releases everything that no pin or proposal keeps. Does nothing the second time. */
    public void close() {
        Runnable task = ON_CLOSE.getAndSet(this, Sentinel.CLOSED);
        if (task.equals(Sentinel.CLOSED)) {
            return;
        }
        try {
            takeOverChargeOfJsonBody();
            if (!proposalHasTurn) {
                giveUpTurn();
            }
            Runnable cancel = cancelTokenWait;
            if (cancel != null) {
                cancel.run();
            }
            task.run();
            chargeProposal();
            holder.closed();
            releaseUnread();
            Reservation reservation = responseMemory;
            if (reservation != null) {
                reservation.close();
            }
        } finally {
            unpin();
        }
    }

    /**
     * Releases the request's memory and the open-call charge, once the permit is closed and has no
     * pins.
     */
    private void releaseRequestAndOpenCall() {
        if (arrivingRequest != null) {
            arrivingRequest.releaseAll();
        }
        releaseUncovered();
        releaseDecoded();
        if (onRelease != null) {
            onRelease.run();
        }
    }

    public boolean isClosed() {
        return onClose.equals(Sentinel.CLOSED);
    }

    /**
     * Runs a short task when the permit is closed, or now if it is closed already. A call can have
     * only one such task.
     */
    public void whenClosed(Runnable task) {
        if (!ON_CLOSE.compareAndSet(this, Sentinel.OPEN, task)) {
            Check.that(isClosed(), "the call has a task for its end already");
            task.run();
        }
    }

    /**
     * A call may wait until this member has applied the log entry that created its auth token. This
     * sets the task that cancels the latest such wait. The task runs when the permit is closed, or
     * now if it is closed already, and may run twice.
     */
    void cancelTokenWaitWith(Runnable task) {
        cancelTokenWait = task;
        if (isClosed()) {
            task.run();
        }
    }

    // Pins.

    /**
     * Keeps the request's memory and the open-call charge until {@link #unpin}, even if the call
     * ends. Call this before a queue gets the call, unless that queue forgets a call that has
     * ended.
     */
    public void pin() {
        REFERENCES.incrementAndGet(this);
    }

    /**
     * Removes one {@link #pin}. If the call goes on to another wait, pin it for that wait first, so
     * that it stays charged in between.
     */
    public void unpin() {
        // Another thread may pin between the decrement and the compareAndSet. Its unpin then does
        // the release.
        if (REFERENCES.decrementAndGet(this) == 0 && REFERENCES.compareAndSet(this, 0, RELEASED)) {
            releaseRequestAndOpenCall();
        }
    }

    /** Gives a task to a pool, and pins the call until the task is done or rejected. */
    public void runOn(Executor pool, Runnable task) {
        pin();
        PinnedTask pinned = new PinnedTask(task);
        try {
            pool.execute(pinned);
        } catch (RuntimeException | Error fault) {
            if (!pinned.hasBegun) {
                unpin();
            }
            throw fault;
        }
    }

    private final class PinnedTask implements Runnable {
        private final Runnable task;

        /**
         * An executor may run the task on the calling thread, so an exception from {@code execute}
         * need not be a rejection. If the task has begun, it has unpinned the call itself.
         */
        boolean hasBegun;

        PinnedTask(Runnable task) {
            this.task = task;
        }

        @Override
        public void run() {
            hasBegun = true;
            try {
                task.run();
            } finally {
                unpin();
            }
        }
    }

    /**
     * Keeps {@code outer} pinned for as long as this permit is pinned. Call this on the permit of
     * an internal call, such as a lock's transaction, after that call has ended.
     *
     * @param outer the permit of the client's call for which the internal call was made
     */
    public void passPinsTo(Permit outer) {
        // Pin this permit while onRelease is set. The count is negative if it is released already.
        if (REFERENCES.incrementAndGet(this) > 0) {
            outer.pin();
            onRelease = outer::unpin;
        }
        unpin();
    }

    /**
     * Takes over the charge for an open call, and runs {@code release} when the permit is closed
     * and has no pins. Call this before the first request.
     */
    void holdOpenCallCharge(Runnable release) {
        onRelease = release;
    }

    // The turn, and rate limits.

    /**
     * Asks the scheduler for a turn. Returns true if the call has it now.
     *
     * @param isExempt whether the call may skip the scheduler's queue
     */
    public boolean takeTurnOrWait(Flow flow, Resource resource, long cost, boolean isExempt) {
        Outcome outcome = requestTurn(flow, resource, cost, isExempt);
        if (isClosed()) {
            giveUpTurn();
        } else if (outcome == Outcome.REFUSED) {
            refuse(RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
        } else if (outcome == Outcome.QUEUED) {
            suspend();
        }
        return outcome == Outcome.STARTED;
    }

    /**
     * Ends the call's turn, or its wait for one. The scheduler does not use the turn's duration to
     * measure the server's speed.
     */
    public void giveUpTurn() {
        endTurn(/* isMeasured= */ false);
    }

    /**
     * Marks the call as waiting for a turn or a rate limit. Call this before a wait that {@link
     * #resumeLater} ends.
     */
    public void suspend() {
        isSuspended = true;
    }

    /** Continues a suspended call on its event loop, unless the permit is closed by then. */
    public void resumeLater() {
        call.runLater(() -> {
            if (!isClosed()) {
                isSuspended = false;
                holder.resumeAfterWait();
            }
        });
    }

    /**
     * Whether the call may be waiting for a turn or a rate limit. False once the call's proposal
     * has taken over the turn.
     */
    boolean isSuspended() {
        return isSuspended && !proposalHasTurn;
    }

    @Override
    protected void started() {
        resumeLater();
    }

    @Override
    protected void dropped(boolean isTimeout) {
        EtcdError error = isTimeout ? EtcdError.TIMEOUT : EtcdError.STOPPED;
        call.runLater(() -> refuse(RefusedException.of(error)));
    }

    /**
     * Records that the rate limits have counted the request.
     *
     * @param limits gets the size of a unary call's response
     */
    public void markPassedLimits(LongConsumer limits) {
        chargeRateLimits = limits;
    }

    public boolean hasPassedLimits() {
        return chargeRateLimits != null;
    }

    void countAgainstLimits(int responseBytes) {
        if (chargeRateLimits != null) {
            chargeRateLimits.accept(responseBytes);
        }
    }

    // The request's memory, which a RequestReader acquires.

    @Nullable ArrivingRequest arrivingRequest() {
        return arrivingRequest;
    }

    void holdArriving(ArrivingRequest request) {
        arrivingRequest = request;
    }

    /**
     * Charges the part of a complete request that no reservation covers. This replaces the charge
     * for the previous request.
     */
    void chargeUncovered(long bytes) throws RefusedException {
        replaceUncoveredMemory().acquireArrived(bytes);
    }

    /**
     * Releases {@link #uncoveredMemory}, and replaces it by an empty reservation, which it returns.
     */
    private Reservation replaceUncoveredMemory() {
        releaseUncovered();
        Reservation reservation = new Reservation(memory, Use.REQUESTS);
        uncoveredMemory = reservation;
        return reservation;
    }

    /**
     * Releases the charge of {@link #chargeUncovered}. A stream calls this when it no longer keeps
     * its latest request.
     */
    public void releaseUncovered() {
        Reservation reservation = uncoveredMemory;
        if (reservation != null) {
            reservation.close();
        }
    }

    /**
     * Charges the objects that a request is about to be decoded to, for as long as the request is
     * charged. It does not wait, because the call holds memory for which others wait. Call this at
     * most once, on the call's event loop, and while the permit is open.
     */
    public void chargeDecoded(long bytes) throws RefusedException {
        if (bytes > RequestReader.UNCHARGED_BYTES_MAX) {
            Reservation reservation = new Reservation(memory, Use.REQUESTS);
            decodedMemory = reservation;
            reservation.acquireArrived(bytes);
        }
    }

    private void releaseDecoded() {
        Reservation reservation = decodedMemory;
        if (reservation != null) {
            reservation.close();
        }
    }

    /** Records the length of a request that the JSON gateway has charged. This charges nothing. */
    void recordGatewayCharge(int requestBytes) {
        if (requestBytes > gatewayBytes) {
            gatewayBytes = requestBytes;
        }
    }

    /**
     * The gateway stops charging a JSON request when its call ends. If a pin keeps the request in
     * memory beyond that, the permit charges it from then on.
     */
    private void takeOverChargeOfJsonBody() {
        int bytes = gatewayBytes;
        if (bytes > RequestReader.UNCHARGED_BYTES_MAX && references > 1) {
            replaceUncoveredMemory().adopt((long) GATEWAY_COPIES * bytes);
        }
    }

    // The response's memory.

    /**
     * Makes sure that the call holds this much memory for its response, until that is sent. If this
     * returns false, the caller must drop what it has read for the response, because nothing is
     * reserved during the wait.
     *
     * @param retry runs once the call has the memory, if it must wait; must not take long
     */
    @Override
    public boolean reserveOrWait(long bytes, Runnable retry) {
        if (bytes == 0 || responseMemory().tryAcquire(bytes)) {
            return true;
        }
        giveUpTurn();
        long withGrowth = Math.min(bytes + bytes / GROWTH_DIVISOR, memory.callBytesMax());
        responseMemory().await(Math.max(bytes, withGrowth), retry, this::refuse);
        return false;
    }

    /**
     * Tries to hold {@code bytes} in total for the response, without waiting, and ahead of waiting
     * calls.
     */
    @Override
    public boolean tryReserve(long bytes) {
        return bytes <= 0 || responseMemory().tryGrowTo(bytes);
    }

    /**
     * Works like {@link #tryReserve}, but may take a limited amount beyond the pool for responses.
     */
    @Override
    public boolean tryOvercommit(long bytes) {
        return bytes <= 0 || responseMemory().tryOvercommitTo(bytes);
    }

    /** The response's reservation, which is created on first use. */
    private Reservation responseMemory() {
        Reservation reservation = responseMemory;
        if (reservation == null) {
            reservation = new Reservation(memory, Use.READS);
            responseMemory = reservation;
            if (isClosed()) {
                reservation.close();
            }
        }
        return reservation;
    }

    /** Gives back the memory that was only needed to build the response. */
    public void shrinkResponseTo(long bytes) {
        Reservation reservation = responseMemory;
        if (reservation != null) {
            reservation.shrinkTo(bytes);
        }
    }

    /** Whether the client has so many unread responses that the server should not produce more. */
    public boolean isClientBehind() {
        UnreadResponses unread = Client.of(call).unread();
        return unread != null && unread.isFull();
    }

    /**
     * Lets the call wait while {@link #isClientBehind}. Call this before it reads anything.
     *
     * @param retry runs after a wait; must not take long
     */
    public boolean checkClientKeepsUpOrWait(Runnable retry) {
        UnreadResponses unread = Client.of(call).unread();
        if (unread == null || !unread.isFull()) {
            return true;
        }
        isInUnreadResponses = true;
        // The call may hold memory from an earlier wait. Other clients can use that during this
        // wait.
        shrinkResponseTo(0);
        giveUpTurn();
        return unread.passOrWait(this, retry);
    }

    /**
     * Counts a response among its connection's unread responses, until the call ends. Short
     * responses are not counted. For a response that is sent in pieces, the caller does this before
     * the response waits for a thread.
     */
    public void countUnread(int bytes) {
        UnreadResponses unread =
                bytes < UnreadResponses.COUNTED_BYTES_MIN ? null : Client.of(call).unread();
        if (unread != null) {
            isInUnreadResponses = true;
            unread.add(this, bytes);
            Reservation reservation = responseMemory;
            if (reservation != null) {
                reservation.holdUntilRead(call);
            }
        }
    }

    /**
     * Stops counting the call among its connection's unread responses. This also runs for a long
     * response that arrives after an error has ended the call.
     */
    void releaseUnread() {
        if (isInUnreadResponses) {
            Objects.requireNonNull(Client.of(call).unread()).remove(this);
        }
    }

    // The proposal.

    /**
     * Records that the call is about to be proposed. If the call ends before the proposal does, its
     * memory is charged as a part of the write.
     *
     * <p>A proposal does not pin the call. If a leader lost the proposal, the pin would keep the
     * call among the open calls until the timeout, and so the clients' retries after the election
     * would be refused.
     *
     * @param requestBytes what the call keeps of its request outside of the entry
     * @param keepsTurn whether the proposal keeps the call's turn until it is applied or has
     *     failed. Cancelling the call then frees no turn, because the entry must still be written
     *     and applied
     */
    public void beginProposal(int requestBytes, boolean keepsTurn) {
        proposalHasTurn = keepsTurn;
        long callBytes = SingleRequest.CALL_BYTES + (long) call.headers().estimatedBytes();
        proposalBytes = -(callBytes + requestBytes);
        if (isClosed()) {
            chargeProposal();
        }
    }

    /**
     * Releases the request's memory. Call this when the request has become a log entry, which is
     * charged instead.
     */
    public void releaseRequest() {
        if (gatewayBytes > 0) {
            gatewayBytes = 0;
        }
        if (arrivingRequest != null) {
            arrivingRequest.close();
        }
        releaseUncovered();
        releaseDecoded();
    }

    /**
     * Charges a call that has ended while its proposal still keeps it in memory. Two threads may
     * try this, while a third one ends the proposal. So each charges first, and takes its charge
     * back unless it is the one that changes the sign of {@link #proposalBytes}.
     */
    private void chargeProposal() {
        long bytes = -proposalBytes;
        if (bytes > 0) {
            memory.addToWrite(bytes);
            if (!PROPOSAL_BYTES.compareAndSet(this, -bytes, bytes)) {
                memory.releaseWrite(bytes);
            }
        }
    }

    /**
     * Releases the charge for the proposed call. Call this when the proposal is applied or has
     * failed, before the call goes on. It does not end the turn: {@link UnaryCall} does that when
     * it gets the response or the error.
     */
    public void endProposal() {
        long bytes = PROPOSAL_BYTES.getAndSet(this, 0);
        if (bytes > 0) {
            memory.releaseWrite(bytes);
        }
    }
}
