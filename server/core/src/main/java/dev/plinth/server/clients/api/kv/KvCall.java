package dev.plinth.server.clients.api.kv;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.activity.LazilyDecodedRequest;
import dev.plinth.server.clients.api.shared.Proposer;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.ExemptRequests;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.encoding.PlainEncoding;
import dev.plinth.server.clients.encoding.QuotaNormalizer;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.encoding.RequestItems;
import dev.plinth.server.clients.encoding.TxnSizePrecheck;
import dev.plinth.server.clients.fair.LoadShedder;
import dev.plinth.server.clients.fair.RateLimitMatcher;
import dev.plinth.server.clients.local.LocalCall;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.apply.CancellationCheck;
import dev.plinth.server.state.apply.EntryWriter;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.apply.SimpleWrite;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;
import org.jspecify.annotations.Nullable;

/**
 * A range, put, deletion or transaction on its way through {@link Admission}. A write arrives in
 * the array that becomes its log entry, and this object is also its proposal. A {@link SimpleWrite}
 * is not decoded unless a step or an observer needs that.
 *
 * <p>One thread at a time works on it.
 */
public final class KvCall extends UnaryCall
        implements Proposal, LazilyDecodedRequest, CancellationCheck {
    /** The methods that such a call can have. */
    public enum Kind {
        RANGE(/* field= */ 0, RequestDecoder.of(KVGrpc.getRangeMethod())),
        PUT(InternalRaftRequest.PUT_FIELD_NUMBER, RequestDecoder.of(KVGrpc.getPutMethod())),
        DELETE(
                InternalRaftRequest.DELETE_RANGE_FIELD_NUMBER,
                RequestDecoder.of(KVGrpc.getDeleteRangeMethod())),
        TXN(InternalRaftRequest.TXN_FIELD_NUMBER, RequestDecoder.of(KVGrpc.getTxnMethod()));

        /** The request's field number in a log entry; 0 for a range, which never enters the log. */
        private final int field;

        @SuppressWarnings("ImmutableEnumChecker") // a parser has no state
        private final RequestDecoder<? extends Message> decoder;

        Kind(int field, RequestDecoder<? extends Message> decoder) {
            this.field = field;
            this.decoder = decoder;
        }
    }

    private static final byte[] NO_REQUEST = new byte[0];

    private static final AtomicIntegerFieldUpdater<KvCall> WAITING =
            AtomicIntegerFieldUpdater.newUpdater(KvCall.class, "waiting");

    private final Admission admission;
    private final Kind kind;

    // The encoded request. run() sets these once the request has arrived.
    private byte[] array = NO_REQUEST;
    private int offset;
    private int length;

    /** Null unless the request is a simple write. */
    private @Nullable SimpleWrite simpleWrite;

    private @Nullable Message message;
    private boolean isRead;
    private long requestId;
    private int entryLength;

    /** Whether this is a transaction that is refused unless its request turns out to be exempt. */
    private boolean isShed;

    /** 1 while the {@link LoadShedder} counts this write. The call may end on another thread. */
    private volatile int waiting;

    // What admission has found out so far.
    int nextStep;
    Caller caller = Caller.NOBODY;

    /** Whether this is a transaction with more than {@link Admission#SHORT_TXN_OPERATIONS}. */
    boolean hasManyOperations;

    /** Whether this write may add a prefix quota. */
    boolean addsPrefixQuota;

    /** Whether the call has waited for its token before it was decoded. */
    boolean hasWaitedForLogin;

    /** Whether the call has moved from its event loop to the read pool. */
    boolean isOnReadPool;

    /** Whether the call has already waited once for this member to apply all committed entries. */
    boolean isCaughtUp;

    /** Whether an attempt to read has counted this range in the metrics. */
    boolean isCountedInMetrics;

    /** Whether this is a read that is scheduled on its own, and not as a short call. */
    boolean isLongRead;

    /**
     * A put with {@code ignore_value} writes the stored value again. This is how much of the
     * response's reserved memory is for such values.
     */
    long keptValueBytes;

    /**
     * The caller's flow: the unit to which the scheduler gives a fair share. Null until it is
     * needed, and if calls are not scheduled.
     */
    @Nullable Flow flow;

    private KvCall(Call call, Shared shared, Admission admission, Kind kind) {
        super(call, shared, /* executor= */ null);
        this.admission = admission;
        this.kind = kind;
    }

    /**
     * Starts a call, and returns its listener. In an overload, a put or a deletion is refused here,
     * where that costs least. A transaction may be a read or prepare a compaction, so its refusal
     * waits for its request.
     */
    public static Call.Listener start(Call call, Shared shared, Admission admission, Kind kind) {
        LoadShedder shedder = admission.shedder();
        boolean isShed =
                shedder.isArmed()
                        && kind != Kind.RANGE
                        && !shedder.admits(call.nanosLeft(), Client.of(call).waitingWrites().get());
        if (isShed && kind != Kind.TXN) {
            shedder.recordRefusal();
            call.close(EtcdError.TOO_MANY_REQUESTS.status());
            return Call.Listener.NONE;
        }
        KvCall started = new KvCall(call, shared, admission, kind);
        started.isShed = isShed;
        return started.reader();
    }

    /**
     * Allocates the array that receives the request. A write's array has room for the rest of its
     * log entry.
     */
    @Override
    public byte[] arrayFor(int bytes) {
        return kind == Kind.RANGE
                ? new byte[bytes]
                : EntryWriter.allocate(kind.field, bytes, admission.isAuthEnabled());
    }

    @Override
    public int offsetFor(int bytes) {
        return kind == Kind.RANGE ? 0 : EntryWriter.bodyOffset(kind.field, bytes);
    }

    @Override
    protected void run() throws RefusedException {
        array = reader().takeArray();
        offset = reader().offset();
        length = reader().length();
        simpleWrite = readSimpleWrite();
        if (kind == Kind.TXN && !isSimple()) {
            chargeItemsAndProceed();
        } else {
            decodeAndProceed();
        }
    }

    private @Nullable SimpleWrite readSimpleWrite() {
        // With --max-txn-ops=0, the validator refuses even a simple transaction.
        if (kind != Kind.PUT && (kind != Kind.TXN || admission.txnOperationsMax() < 1)) {
            return null;
        }
        SimpleWrite write = new SimpleWrite();
        boolean isSimple =
                kind == Kind.PUT
                        ? write.readPut(array, offset, offset + length)
                        : write.readTxn(array, offset, offset + length);
        return isSimple ? write : null;
    }

    /**
     * Limits and charges the objects of a transaction before it is decoded. With very many of them,
     * the caller must have logged in, as for a long request.
     */
    private void chargeItemsAndProceed() throws RefusedException {
        new TxnSizePrecheck(admission.txnOperationsMax()).check(array, offset, length);
        int items = RequestItems.countInTxn(array, offset, length, admission.txnItemsMax());
        if (items <= Admission.SHORT_TXN_OPERATIONS || admission.waits().passLoginOrWait(this)) {
            permit().chargeDecoded((long) RequestItems.DECODED_BYTES * items);
            decodeAndProceed();
        }
    }

    /** Goes on, on the event loop, once this member knows the token of a wide transaction. */
    void resumeAfterLogin() {
        try {
            if (permit().isClosed()) {
                fail(Status.CANCELLED);
            } else {
                chargeItemsAndProceed();
            }
        } catch (RefusedException | RuntimeException | Error fault) {
            failWith(fault);
        }
    }

    private void decodeAndProceed() throws RefusedException {
        if (!isSimple()) {
            decode();
        }
        if (isShed && !isRead && !preparesCompaction()) {
            admission.shedder().recordRefusal();
            throw RefusedException.of(EtcdError.TOO_MANY_REQUESTS);
        }
        if (isRead) {
            // A long transaction may take a turn as a write before its body has arrived. This one
            // has turned out to be a read, so give that turn back.
            permit().giveUpTurn();
        }
        // Keep the request for the log of slow calls. For a write, this object decodes it on
        // demand.
        recordRequest(isRead ? message() : this);
        admission.proceed(this);
    }

    private boolean preparesCompaction() {
        return length <= ExemptRequests.BYTES_MAX && RateLimitMatcher.isExempt(message());
    }

    @Override
    public boolean takeEarlyTurnOrWait(int bytes) {
        if (kind == Kind.RANGE || isShed || admission.waits().takeEarlyTurnOrWait(this, bytes)) {
            return true;
        }
        beginWaiting();
        return false;
    }

    @Override
    public void onWaitOver() {
        super.onWaitOver();
        if (nextStep == 0) {
            // After its early turn, the call waits for its client to send the request.
            withdraw();
        }
    }

    /** Lets the {@link LoadShedder} count this write, unless it does so already. */
    void beginWaiting() {
        if (WAITING.compareAndSet(this, 0, 1)) {
            admission.shedder().enter();
            Client.of(call()).waitingWrites().incrementAndGet();
            if (permit().isClosed()) {
                withdraw();
            }
        }
    }

    private boolean tryEndWaiting() {
        if (waiting == 0 || !WAITING.compareAndSet(this, 1, 0)) {
            return false;
        }
        Client.of(call()).waitingWrites().decrementAndGet();
        return true;
    }

    /** Stops counting this write, because what it waits for says nothing about the member. */
    void withdraw() {
        if (tryEndWaiting()) {
            admission.shedder().withdraw();
        }
    }

    private void endWaitingUnserved() {
        if (tryEndWaiting()) {
            admission.shedder().withdraw();
            admission.shedder().recordUnserved(ageNanos());
        }
    }

    @Override
    public void closed() {
        endWaitingUnserved();
        super.closed();
    }

    @Override
    public void resume() {
        admission.resume(this);
    }

    /** Reports what a read has cost to the scheduler, just before the response. */
    @Override
    protected void onWorkDone(long bytes, long readNanos) {
        if (flow != null && isLongRead) {
            flow.recordRead(bytes, readNanos);
        } else if (flow != null && isRead) {
            flow.addToBatch(Costs.ofSent(bytes));
        }
    }

    /**
     * Throws if the store stops, the deadline has passed or the client has cancelled. Long work
     * calls this from time to time. It checks only on the read pool, because only work there can be
     * long. When a store stops, it interrupts its tasks on that pool.
     */
    @Override
    public void throwIfCancelled() {
        if (!isOnReadPool) {
            return;
        }
        if (Thread.currentThread().isInterrupted()) {
            throw EtcdError.STOPPED.status().asRuntimeException();
        }
        if (nanosLeft() <= 0) {
            throw Status.DEADLINE_EXCEEDED
                    .withDescription("context deadline exceeded")
                    .asRuntimeException();
        }
        if (isCancelled()) {
            throw Status.CANCELLED.withDescription("context canceled").asRuntimeException();
        }
    }

    /**
     * Estimates a write's cost for the scheduler. The number of keys in its ranges is not known
     * yet, so ranges add a fixed amount.
     */
    long writeCost() {
        long cost = Costs.ofWrite(length);
        if (isSimple()) {
            return cost;
        }
        return cost
                + switch (message()) {
                    case DeleteRangeRequest delete when !delete.getRangeEnd().isEmpty() ->
                            Costs.UNKNOWN;
                    case TxnRequest txn when hasManyOperations || ResponseSizes.hasKeyRanges(txn) ->
                            Costs.UNKNOWN;
                    case TxnRequest txn ->
                            Costs.SHORT_CALL
                                    * Math.max(txn.getSuccessCount(), txn.getFailureCount());
                    default -> 0;
                };
    }

    /**
     * Decodes the request, and sets {@code isRead}. Encodes a write again if its bytes must not
     * enter the log as they are.
     */
    private void decode() {
        Message decoded = message();
        isRead =
                kind == Kind.RANGE
                        || (decoded instanceof TxnRequest txn && RequestValidator.isReadOnly(txn));
        if (isRead) {
            return;
        }
        // This removes the space from a prefix quota such as "64 Mi", which release 0.4.0 would
        // ignore.
        Message corrected = QuotaNormalizer.corrected(decoded);
        if (corrected != null) {
            replaceWith(corrected);
        } else if (!PlainEncoding.isPlain(decoded, length)) {
            // Other members might not decode these bytes like we do.
            replaceWith(decoded);
        }
    }

    private void replaceWith(Message request) {
        message = request;
        length = request.getSerializedSize();
        array = arrayFor(length);
        offset = offsetFor(length);
        request.toByteString().copyTo(array, offset);
    }

    /** The request. Decodes it if necessary. */
    @Override
    public Message message() {
        Message decoded = message;
        if (decoded == null) {
            decoded = kind.decoder.decode(array, offset, length);
            message = decoded;
        }
        return decoded;
    }

    @Override
    public int bytes() {
        return length;
    }

    /**
     * Opens a view for a step of this call. Only the read pool may wait for the disk. Elsewhere,
     * the view throws instead, and {@link Admission} repeats the step on that pool.
     */
    ReadView viewOf(KeyValueStore store) {
        return isOnReadPool ? store.read() : store.readCached();
    }

    boolean isRead() {
        return isRead;
    }

    boolean isSimple() {
        return simpleWrite != null;
    }

    /** Null unless the request is a simple write. */
    @Nullable SimpleWrite simpleWrite() {
        return simpleWrite;
    }

    /**
     * Whether the response may be more than a few numbers. This is false in only two cases: for a
     * put without {@code prev_kv}, and for a simple transaction without a get.
     */
    boolean returnsPairs() {
        return simpleWrite != null
                ? simpleWrite.getsKeyOtherwise()
                : !(message() instanceof PutRequest put) || put.getPrevKv();
    }

    /** Whether applying this write may copy stored key-value pairs. */
    boolean copiesPairs() {
        return returnsPairs()
                || (!isSimple() && message() instanceof PutRequest put && put.getIgnoreValue());
    }

    @Override
    public boolean hasMemoryForResponse(long bytes) {
        return admission.waits().tryResizeResponseReservation(this, bytes);
    }

    /**
     * Turns the request's array into the log entry, by appending the header with the request ID and
     * the user.
     *
     * @return the length that the entry would have in etcd, which counts against the limit
     */
    int finishEntry(long id, long appliedIndex) {
        requestId = id;
        int lengthInEtcd = EntryWriter.length(offset + length, id, caller);
        entryLength = lengthInEtcd;
        array = EntryWriter.appendHeader(array, offset + length, id, caller);
        if (admission.enforcesPrefixQuotas(this)) {
            array = EntryWriter.appendQuotasOn(array, entryLength, appliedIndex);
            entryLength += EntryWriter.quotasOnLength(appliedIndex);
        }
        // Drops the decoded request. Each young garbage collection would have to copy it while the
        // call waits for the log.
        message = null;
        return lengthInEtcd;
    }

    @Override
    public long requestId() {
        return requestId;
    }

    @Override
    public byte[] entry() {
        return array;
    }

    @Override
    public int entryLength() {
        return entryLength;
    }

    @Override
    public boolean isRepeatable() {
        return true;
    }

    @Override
    public boolean isCleanup() {
        return call() instanceof LocalCall local && local.isCleanup();
    }

    @Override
    public void applied(ApplyResult result) {
        if (tryEndWaiting()) {
            admission.shedder().leaveServed();
        } else {
            admission.shedder().recordAppliedWithoutCaller();
        }
        permit().endProposal();
        admission.proposer().release(array, /* failure= */ null);
        Proposer.respond(this, result);
        message = null;
        // Drop the array. A call that has waited long is in the heap's old generation, and a
        // reference from there would get the array promoted too.
        array = NO_REQUEST;
    }

    /**
     * Refuses the call. Unlike {@link #applied}, this keeps the request, because the queue of
     * proposals may still have this call.
     */
    @Override
    public void failed(RefusedException reason) {
        endWaitingUnserved();
        permit().endProposal();
        admission.proposer().release(array, reason);
        refuse(reason);
    }
}
