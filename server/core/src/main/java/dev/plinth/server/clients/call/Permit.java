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
import dev.plinth.server.memory.StoreQuotas.Kind;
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
 * Keeps track of what one call holds: its turn in the scheduler, the memory for its request and its
 * response, and its place among the open calls. The end of the call closes the permit, which
 * releases each of these exactly once, except as described below. What another thread acquires
 * after that is released at once.
 *
 * <p>Two things may outlive the call, because its client could otherwise fill the heap by sending
 * requests and cancelling them:
 *
 * <ul>
 *   <li>Whoever passes the call to a barrier, a pool or a timer {@linkplain #pin pins} it. The
 *       request and the open call stay charged until the last pin is gone.
 *   <li>A call whose write is in the log counts as a part of that write, until {@link
 *       #endProposal}. The proposal may also keep the turn; see {@link #beginProposal}.
 * </ul>
 *
 * <p>A method whose name ends in {@code OrWait} returns true if the call may go on now. Otherwise,
 * the call is refused or resumed later. It gives up its turn before it waits for memory or for its
 * client, since those who have the memory may need that turn.
 *
 * <p>Any thread may close, pin and unpin, but only one at a time may acquire. Closing sets a mark
 * and then reads what is held. Acquiring stores what it holds and then reads the mark. So at least
 * one of the two sees the other. Closing costs one atomic swap. A pin costs two atomic additions,
 * or nothing in a process without keyspaces. The permit is the call's job, which saves an object.
 */
public final class Permit extends Job implements ResponseCharging.Memory {
    /** The code that serves the call. */
    public interface Holder {
        /** A wait for a turn or a rate limit is over. On the call's loop, unless it has ended. */
        void resumeAfterWait();

        void refuse(RefusedException reason);

        /** Runs within {@link Permit#close}. A pin that it takes still keeps the charges. */
        default void closed() {}
    }

    /**
     * The values of {@link #onClose} when it holds no task: before and after the permit is closed.
     */
    private enum Mark implements Runnable {
        OPEN,
        CLOSED;

        @Override
        public void run() {}
    }

    /**
     * A call that waits for memory asks for a sixteenth more, since its response may grow
     * meanwhile.
     */
    private static final int GROWTH_PARTS = 16;

    /** Like the gateway, this counts a request's bytes and what they are decoded to. */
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

    /**
     * Whether the process has other stores, and a memory budget. Only then do pins count, so this
     * must not change after the first request.
     */
    private boolean sharesHeap;

    /** The pins, and one more until the permit is closed. */
    private volatile int references = 1;

    private volatile Runnable onClose = Mark.OPEN;
    private volatile @Nullable Runnable cancelTokenWait;
    private volatile boolean isSuspended;

    /** Runs when the last reference is gone. Only a thread that holds a reference sets it. */
    private @Nullable Runnable onRelease;

    /** Null until a request is large enough to be charged. Set on the call's loop. */
    private @Nullable ArrivingRequest arriving;

    /**
     * The memory for the part of the latest request that {@link #arriving} has not reserved. Null
     * if no request has had such a part.
     */
    private volatile @Nullable Reservation uncovered;

    /** The length of a request that the gateway charges, but only until the end of the call. */
    private volatile int gatewayBytes;

    /** Null as long as the response needs no memory. */
    private volatile @Nullable Reservation response;

    /** Whether the connection's {@link UnreadResponses} may know this call. */
    private volatile boolean isAmongUnread;

    /**
     * The bytes that the connection's {@link UnreadResponses} counts for the response; guarded by
     * that object's lock.
     */
    long unreadBytes;

    /** Counts the response against the rate limits. Set before another thread gets the call. */
    private @Nullable LongConsumer rateLimits;

    /**
     * The memory of a proposed call, without its log entry. It is charged only if the call ends
     * before the proposal does. The value is negative before that charge, positive after it, and 0
     * without a proposal.
     */
    private volatile long proposalBytes;

    private volatile boolean proposalHasTurn;

    Permit(Call call, MemoryBudget memory, Holder holder) {
        this.call = call;
        this.memory = memory;
        this.holder = holder;
        this.sharesHeap = memory.isBounded() && memory.quotas().of(Kind.SHARED).isShared();
    }

    /** A further permit, for a step that needs a turn of its own. The caller must close it. */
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
        Runnable task = ON_CLOSE.getAndSet(this, Mark.CLOSED);
        if (task.equals(Mark.CLOSED)) {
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
            Reservation own = response;
            if (own != null) {
                own.close();
            }
        } finally {
            if (sharesHeap) {
                unpin();
            } else {
                releasePinned();
            }
        }
    }

    /** Releases what pins keep. */
    private void releasePinned() {
        if (arriving != null) {
            arriving.end();
        }
        releaseUncovered();
        if (onRelease != null) {
            onRelease.run();
        }
    }

    public boolean isClosed() {
        return onClose.equals(Mark.CLOSED);
    }

    /** Whether the call has ended, and work for it would only prolong its charges. */
    public boolean isAbandoned() {
        return sharesHeap && isClosed();
    }

    /** Runs a short task when the permit is closed, or now if it is. At most one per call. */
    public void whenClosed(Runnable task) {
        if (!ON_CLOSE.compareAndSet(this, Mark.OPEN, task)) {
            Check.that(isClosed(), "the call has a task for its end already");
            task.run();
        }
    }

    /**
     * Sets the task that cancels the call's latest wait for a token. It runs when the permit is
     * closed, or now if it is closed already, and may run twice.
     */
    void cancelTokenWaitWith(Runnable task) {
        cancelTokenWait = task;
        if (isClosed()) {
            task.run();
        }
    }

    // Pins.

    /**
     * Keeps the call's request and its place among the open calls charged until {@link #unpin},
     * even if the call ends. Call this before a queue gets the call, unless that queue forgets a
     * call that has ended.
     */
    public void pin() {
        if (sharesHeap) {
            REFERENCES.incrementAndGet(this);
        }
    }

    /** Call this once for each {@link #pin}, after any pin for the next wait. */
    public void unpin() {
        // A pin may come between the two steps. Its own end then gets here again.
        if (sharesHeap
                && REFERENCES.decrementAndGet(this) == 0
                && REFERENCES.compareAndSet(this, 0, RELEASED)) {
            releasePinned();
        }
    }

    /** Gives a task to a pool, and pins the call until the task is done or rejected. */
    public void runOn(Executor pool, Runnable task) {
        if (!sharesHeap) {
            pool.execute(task);
            return;
        }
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

        /** An executor may run the task at once, and then throws what that throws. */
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
     * Keeps {@code outer} pinned for as long as this permit is pinned. It is for an internal call
     * that has ended, and that was made for the outer call, such as a lock's transaction.
     */
    public void passPinsTo(Permit outer) {
        if (sharesHeap && REFERENCES.incrementAndGet(this) > 0) {
            outer.pin();
            onRelease = outer::unpin;
        }
        unpin();
    }

    /** Takes over the charge for a tenant's open call. Call this before the first request. */
    void holdOpenCall(Runnable release) {
        onRelease = release;
        sharesHeap |= memory.isBounded();
    }

    boolean sharesHeap() {
        return sharesHeap;
    }

    // The turn, and rate limits.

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

    /** Ends a turn, or the wait for one, whose time says nothing about the server's speed. */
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

    public void resumeLater() {
        call.later(() -> {
            if (!isClosed()) {
                isSuspended = false;
                holder.resumeAfterWait();
            }
        });
    }

    /** Whether the call may be waiting for a turn or a rate limit. A proposed one is not. */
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
        call.later(() -> refuse(RefusedException.of(error)));
    }

    /**
     * Records that the rate limits have counted the request.
     *
     * @param limits gets the size of a unary call's response
     */
    public void passedLimits(LongConsumer limits) {
        rateLimits = limits;
    }

    public boolean hasPassedLimits() {
        return rateLimits != null;
    }

    void countAgainstLimits(int responseBytes) {
        if (rateLimits != null) {
            rateLimits.accept(responseBytes);
        }
    }

    // The request's memory, which a RequestReader acquires.

    @Nullable ArrivingRequest arriving() {
        return arriving;
    }

    void holdArriving(ArrivingRequest request) {
        arriving = request;
    }

    /**
     * Charges the part of a complete request that no reservation covers. This replaces the charge
     * for the previous request.
     */
    void chargeUncovered(long bytes) throws RefusedException {
        newUncovered().acquireArrived(bytes);
    }

    private Reservation newUncovered() {
        releaseUncovered();
        Reservation own = new Reservation(memory, Use.REQUESTS);
        uncovered = own;
        return own;
    }

    /** A stream calls this when it no longer keeps its latest request. */
    public void releaseUncovered() {
        Reservation own = uncovered;
        if (own != null) {
            own.close();
        }
    }

    void chargedByGateway(int requestBytes) {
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
        if (bytes > RequestReader.FREE_BYTES && references > 1) {
            newUncovered().takeOver((long) GATEWAY_COPIES * bytes);
        }
    }

    // The response's memory.

    /**
     * Makes sure that the call holds this much memory for its response, until that is sent. If it
     * waits, drop all that was read for it.
     *
     * @param retry runs once the call has the memory, if it must wait; must not take long
     */
    @Override
    public boolean reserveOrWait(long bytes, Runnable retry) {
        if (bytes == 0 || response().tryAcquire(bytes)) {
            return true;
        }
        giveUpTurn();
        long withGrowth = Math.min(bytes + bytes / GROWTH_PARTS, memory.largestBytes());
        response().await(Math.max(bytes, withGrowth), retry, this::refuse);
        return false;
    }

    /** See {@link Reservation#tryGrowTo}. */
    @Override
    public boolean tryReserve(long bytes) {
        return bytes <= 0 || response().tryGrowTo(bytes);
    }

    /** See {@link Reservation#tryOvercommitTo}. */
    @Override
    public boolean tryOvercommit(long bytes) {
        return bytes <= 0 || response().tryOvercommitTo(bytes);
    }

    private Reservation response() {
        Reservation own = response;
        if (own == null) {
            own = new Reservation(memory, Use.READS);
            response = own;
            if (isClosed()) {
                own.close();
            }
        }
        return own;
    }

    /** Gives back the memory that was only needed to build the response. */
    public void shrinkResponseTo(long bytes) {
        Reservation own = response;
        if (own != null) {
            own.shrinkTo(bytes);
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
    public boolean passUnreadOrWait(Runnable retry) {
        UnreadResponses unread = Client.of(call).unread();
        if (unread == null || !unread.isFull()) {
            return true;
        }
        isAmongUnread = true;
        // It may have waited for memory before. Other clients need that now.
        shrinkResponseTo(0);
        giveUpTurn();
        return unread.passOrWait(this, retry);
    }

    /**
     * Counts the memory of a response until the client has read it. A long response is counted
     * before it waits for a thread.
     */
    public void countUnread(int bytes) {
        UnreadResponses unread =
                bytes < UnreadResponses.COUNTED_BYTES_MIN ? null : Client.of(call).unread();
        if (unread != null) {
            isAmongUnread = true;
            unread.add(this, bytes);
            Reservation own = response;
            if (own != null) {
                own.dependsOn(call);
            }
        }
    }

    /**
     * Stops counting the call among its connection's unread responses. This also runs for a long
     * response that arrives after an error has ended the call.
     */
    void releaseUnread() {
        if (isAmongUnread) {
            Objects.requireNonNull(Client.of(call).unread()).remove(this);
        }
    }

    // The proposal.

    /**
     * Call this before a proposal gets the call. If the call ends first, it is charged as a part of
     * the write. A pin would keep it among the open calls until the timeout if a leader loses the
     * proposal, and so keep retries out after the election.
     *
     * @param requestBytes what the call keeps of its request outside of the entry
     * @param takesTurn whether the proposal keeps the call's turn until it is applied or has
     *     failed. Cancelling the call then frees no turn, because it saves the log no work
     */
    public void beginProposal(int requestBytes, boolean takesTurn) {
        proposalHasTurn = takesTurn;
        if (sharesHeap) {
            long callBytes = SingleRequest.CALL_BYTES + (long) call.headers().bytes();
            proposalBytes = -(callBytes + requestBytes);
            if (isClosed()) {
                chargeProposal();
            }
        }
    }

    /** Call this when the request has become a log entry, which is charged instead. */
    public void releaseRequest() {
        if (gatewayBytes > 0) {
            gatewayBytes = 0;
        }
        if (arriving != null) {
            arriving.close();
        }
        releaseUncovered();
    }

    /**
     * Charges a call that has ended while its proposal still keeps it in memory. Two threads may
     * try this, while a third one ends the proposal. One charge at most stays.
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
        long bytes = sharesHeap ? PROPOSAL_BYTES.getAndSet(this, 0) : 0;
        if (bytes > 0) {
            memory.releaseWrite(bytes);
        }
    }
}
