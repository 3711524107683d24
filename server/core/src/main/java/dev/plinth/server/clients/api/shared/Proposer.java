package dev.plinth.server.clients.api.shared;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.EntryProposal;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.EntryWriter;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Proposes the requests of clients to the raft log, and passes each result to its caller. It also
 * checks the size of each entry, and charges the entry to the memory budget until it is applied.
 */
public final class Proposer {
    /**
     * Receives the result of a proposal: either it was applied, or it has failed without a result
     * from the log.
     */
    public interface Outcome {
        void applied(ApplyResult result);

        void failed(RefusedException reason);

        /** Whether the caller is still waiting. */
        default boolean isAwaited() {
            return true;
        }

        /**
         * The client's call that this outcome refers to; null if there is none. The proposal keeps
         * the call in memory even after a cancellation, so the call stays charged to the memory
         * budget.
         */
        default @Nullable UnaryCall call() {
            return null;
        }
    }

    /** Memory that a proposal needs in addition to its entry. */
    private static final int PROPOSAL_OVERHEAD_BYTES = 512;

    /**
     * Entries up to this size are accepted even if the disk is nearly full. That is enough for the
     * deletions and compactions that make room.
     */
    private static final int SMALL_ENTRY_BYTES = 64 << 10;

    private final LocalMember member;
    private final int requestBytesMax;
    private final MemoryBudget memory;
    private final Consumer<RefusedException> onFailure;

    public Proposer(LocalMember member, int requestBytesMax, MemoryBudget memory) {
        this(member, requestBytesMax, memory, /* onFailure= */ _ -> {});
    }

    /**
     * @param onFailure called for every request that got no result from the log
     */
    public Proposer(
            LocalMember member,
            int requestBytesMax,
            MemoryBudget memory,
            Consumer<RefusedException> onFailure) {
        this.member = member;
        this.requestBytesMax = requestBytesMax;
        this.memory = memory;
        this.onFailure = onFailure;
    }

    /**
     * Proposes a request and responds to the call with the result.
     *
     * @param field the request's field number in {@code InternalRaftRequest}, the message that a
     *     log entry contains
     */
    public void propose(int field, MessageLite request, Caller caller, UnaryCall call)
            throws RefusedException {
        propose(field, request, caller, new Responder(call));
    }

    /** Proposes a request like the method above, but passes the result to {@code outcome}. */
    public void propose(int field, MessageLite request, Caller caller, Outcome outcome)
            throws RefusedException {
        long id = member.nextRequestId();
        RequestHeader header =
                RequestHeader.newBuilder()
                        .setID(id)
                        .setUsername(caller.user())
                        .setAuthRevision(caller.authRevision())
                        .build();
        byte[] entry = EntryWriter.encode(field, request, header);
        charge(entry, entry.length);
        UnaryCall call = outcome.call();
        if (call != null) {
            call.permit().beginProposal(call.reader().length(), /* keepsTurn= */ false);
        }
        member.propose(new ChargedProposal(id, entry, outcome));
    }

    /**
     * Proposes a change of users, roles or alarms, and responds to the call with the result.
     *
     * @param policy reserves the memory that the change adds, and refuses the change if that memory
     *     is not available
     */
    public void proposeSetting(
            int field, MessageLite request, Caller caller, UnaryCall call, ClientPolicy policy)
            throws RefusedException {
        Runnable releaseReservation = policy.reserveSetting(request);
        try {
            propose(
                    field,
                    request,
                    caller,
                    new ReleasingOutcome(new Responder(call), releaseReservation));
        } catch (RefusedException refused) {
            releaseReservation.run();
            throw refused;
        }
    }

    /**
     * Charges an entry to the memory budget. Call {@link #release} when its proposal is applied or
     * has failed.
     *
     * @param length the entry's size. Its array may be longer, and the whole array is charged
     * @throws RefusedException if the entry is too large, or the disk or the budget has no room for
     *     it
     */
    public void charge(byte[] entry, int length) throws RefusedException {
        if (length > requestBytesMax) {
            throw RefusedException.of(EtcdError.REQUEST_TOO_LARGE);
        }
        // Every entry takes room in the log, also one that puts nothing.
        if (length > SMALL_ENTRY_BYTES && !memory.quotas().disk().mayGrow()) {
            throw RefusedException.of(EtcdError.NO_SPACE);
        }
        memory.chargeWrite(entry.length + PROPOSAL_OVERHEAD_BYTES);
    }

    /**
     * Gives back what {@link #charge} has charged for an entry.
     *
     * @param failure why there is no result from the log; null if there is one
     */
    public void release(byte[] entry, @Nullable RefusedException failure) {
        memory.releaseWrite(entry.length + PROPOSAL_OVERHEAD_BYTES);
        if (failure != null) {
            onFailure.accept(failure);
        }
    }

    public static void respond(UnaryCall call, ApplyResult result) {
        switch (result) {
            case ApplyResult.Done(var revision, var body) -> call.respond(revision, body);
            case ApplyResult.Compacted(var revision, _) ->
                    call.respond(revision, ResponseBody.EMPTY);
            case ApplyResult.Refused(var reason) -> call.refuse(reason);
        }
    }

    /** Responds to a call with the result of its request. */
    public record Responder(UnaryCall call) implements Outcome {
        @Override
        public void applied(ApplyResult result) {
            respond(call, result);
        }

        @Override
        public void failed(RefusedException reason) {
            call.refuse(reason);
        }

        @Override
        public boolean isAwaited() {
            return call.isAwaited();
        }
    }

    /**
     * Releases the policy's reservation when the proposal ends, and then passes the result on. The
     * call's end cannot do that, because the proposal may outlast a cancelled call.
     */
    private record ReleasingOutcome(Outcome outcome, Runnable releaseReservation)
            implements Outcome {
        @Override
        public @Nullable UnaryCall call() {
            return outcome.call();
        }

        @Override
        public void applied(ApplyResult result) {
            releaseReservation.run();
            outcome.applied(result);
        }

        @Override
        public void failed(RefusedException reason) {
            releaseReservation.run();
            outcome.failed(reason);
        }

        @Override
        public boolean isAwaited() {
            return outcome.isAwaited();
        }
    }

    /** A proposal that releases its charges when it ends, and then passes the result on. */
    private final class ChargedProposal extends EntryProposal {
        private final Outcome outcome;

        ChargedProposal(long requestId, byte[] entry, Outcome outcome) {
            super(requestId, entry);
            this.outcome = outcome;
        }

        @Override
        public boolean isRepeatable() {
            return true;
        }

        @Override
        public boolean isAwaited() {
            return outcome.isAwaited();
        }

        @Override
        public void applied(ApplyResult result) {
            end(/* failure= */ null);
            outcome.applied(result);
        }

        @Override
        public void failed(RefusedException reason) {
            end(reason);
            outcome.failed(reason);
        }

        private void end(@Nullable RefusedException failure) {
            UnaryCall call = outcome.call();
            if (call != null) {
                call.permit().endProposal();
            }
            release(entry(), failure);
        }
    }
}
