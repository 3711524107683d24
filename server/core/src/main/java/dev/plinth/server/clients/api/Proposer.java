package dev.plinth.server.clients.api;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.EntryProposal;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.EntryWriter;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import java.util.function.Consumer;

/** Proposes requests and returns their results to the callers. */
final class Proposer {
    /** Receives a result. */
    interface Outcome {
        void applied(ApplyResult result);

        void failed(RefusedException reason);

        /** Whether the caller is still waiting. */
        default boolean isAwaited() {
            return true;
        }
    }

    /** Memory that a proposal needs in addition to its entry. */
    private static final int PROPOSAL_BYTES = 512;

    private final LocalMember member;
    private final int requestBytesMax;
    private final MemoryBudget memory;
    private final Consumer<RefusedException> failures;

    Proposer(LocalMember member, int requestBytesMax, MemoryBudget memory) {
        this(member, requestBytesMax, memory, _ -> {});
    }

    /**
     * @param failures called for every request that got no result from the log
     */
    Proposer(
            LocalMember member,
            int requestBytesMax,
            MemoryBudget memory,
            Consumer<RefusedException> failures) {
        this.member = member;
        this.requestBytesMax = requestBytesMax;
        this.memory = memory;
        this.failures = failures;
    }

    /**
     * Proposes a request whose bytes are already in the entry, and responds to the call with the
     * result.
     */
    void write(EntryWriter entry, Caller caller, UnaryCall call) throws RefusedException {
        long id = member.nextRequestId();
        entry.finish(id, caller.user(), caller.authRevision());
        propose(id, entry.array(), entry.length(), new Response(call));
        call.proposed();
    }

    /**
     * Proposes a request and responds to the call with the result.
     *
     * @param field the request's field number in {@code InternalRaftRequest}, the message that a
     *     log entry contains
     */
    void write(int field, MessageLite request, Caller caller, UnaryCall call)
            throws RefusedException {
        write(field, request, caller, new Response(call));
    }

    /** Like the method above, but passes the result to {@code outcome}. */
    void write(int field, MessageLite request, Caller caller, Outcome outcome)
            throws RefusedException {
        long id = member.nextRequestId();
        RequestHeader header =
                RequestHeader.newBuilder()
                        .setID(id)
                        .setUsername(caller.user())
                        .setAuthRevision(caller.authRevision())
                        .build();
        byte[] entry = EntryWriter.encode(field, request, header);
        propose(id, entry, entry.length, outcome);
    }

    private void propose(long id, byte[] entry, int length, Outcome outcome)
            throws RefusedException {
        if (length > requestBytesMax) {
            throw RefusedException.of(EtcdError.REQUEST_TOO_LARGE);
        }
        memory.chargeWrite(entry.length + PROPOSAL_BYTES);
        member.propose(new Pending(id, entry, length, outcome, memory, failures));
    }

    /** Responds to a call with the result of its request. */
    record Response(UnaryCall call) implements Outcome {
        @Override
        public void applied(ApplyResult result) {
            switch (result) {
                case ApplyResult.Done(var revision, var body) -> call.respond(revision, body);
                case ApplyResult.Compacted(var revision, _) ->
                        call.respond(revision, ResponseBody.EMPTY);
                case ApplyResult.Refused(var reason) -> call.refuse(reason);
            }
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

    private static final class Pending extends EntryProposal {
        private final Outcome outcome;
        private final MemoryBudget memory;
        private final Consumer<RefusedException> failures;

        Pending(
                long requestId,
                byte[] entry,
                int entryLength,
                Outcome outcome,
                MemoryBudget memory,
                Consumer<RefusedException> failures) {
            super(requestId, entry, entryLength);
            this.outcome = outcome;
            this.memory = memory;
            this.failures = failures;
        }

        @Override
        public boolean isAwaited() {
            return outcome.isAwaited();
        }

        private void release() {
            memory.releaseWrite(entry().length + PROPOSAL_BYTES);
        }

        @Override
        public void applied(ApplyResult result) {
            release();
            outcome.applied(result);
        }

        @Override
        public void failed(RefusedException reason) {
            release();
            failures.accept(reason);
            outcome.failed(reason);
        }
    }
}
