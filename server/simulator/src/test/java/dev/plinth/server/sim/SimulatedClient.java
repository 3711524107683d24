package dev.plinth.server.sim;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeResponse;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.state.apply.EntryWriter;
import dev.plinth.server.state.apply.MvccRefusals;
import dev.plinth.server.state.apply.RangeBody;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A client that sends one request at a time, to a random member. If that member crashes or does not
 * answer in time, the outcome of the request stays unknown.
 */
public final class SimulatedClient {
    private static final long ON_THE_WAY_NANOS = 400_000;
    private static final int FLOOD_PUTS = 50;

    private final int number;
    private final Timeline time;
    private final SimulationOptions options;
    private final RandomGenerator random;
    private final StoreSlot[] members;
    private final Workload workload;
    private final History history;

    /** Whether this client only keeps a lease alive, at the leader, like the holder of a lock. */
    private final boolean isHolder;

    private boolean isStopped;
    private int preferred;
    private long pauseNanosMin;

    /** The current request; null between requests. */
    private @Nullable Operation pending;

    private @Nullable Operation last;
    private boolean isRetrying;

    /** Whether the next request asks another member about what the last one did. */
    private boolean isHasty;

    public SimulatedClient(
            int number,
            Timeline time,
            SimulationOptions options,
            StoreSlot[] members,
            Workload workload,
            History history,
            boolean isHolder) {
        this.isHolder = isHolder;
        this.number = number;
        this.time = time;
        this.options = options;
        this.random = SimulationOptions.generator(options.seed(), 200 + number);
        this.members = members;
        this.workload = workload;
        this.history = history;
        this.preferred = SimulatedMember.any(members, random).index();
    }

    public void start() {
        next(random.nextLong(options.pauseNanos()));
    }

    /** Sends no request after the current one. */
    public void stop() {
        isStopped = true;
    }

    /** From now on, waits at least this long between two requests. */
    void slowDown(long nanos) {
        pauseNanosMin = nanos;
    }

    /** Sends large puts to one member at a fixed rate, whether it responds or not. */
    void flood() {
        StoreSlot asked = SimulatedMember.any(members, random);
        for (int i = 0; i < FLOOD_PUTS; i++) {
            time.after(
                    i * options.pauseNanos(),
                    () -> {
                        if (!isStopped && asked.isUp()) {
                            send(workload.largePut(number, random, time.now()), asked);
                        }
                    });
        }
    }

    /** Sends a request beside the client's own sequence. The operation will show its outcome. */
    public void send(Operation operation, StoreSlot member) {
        StoreSlot asked = operation.kind == Operation.Kind.RENEW ? leaderAsSeenBy(member) : member;
        history.began(operation);
        asked.call(asked.life(), () -> execute(operation, asked));
    }

    public int number() {
        return number;
    }

    public boolean isIdle() {
        return pending == null;
    }

    private void next(long pause) {
        time.after(
                isHolder ? options.electionNanos() / 10 : Math.max(pause, pauseNanosMin),
                this::ask);
    }

    private void ask() {
        if (isStopped) {
            return;
        }
        if (!isHolder && (isHasty || random.nextInt(10) == 0)) {
            preferred = SimulatedMember.any(members, random).index();
        }
        Operation failed = isRetrying ? last : null;
        isRetrying = false;
        Operation operation;
        if (isHolder) {
            operation = workload.hold(number, last, random, time.now());
        } else if (isHasty && last != null && isAboutLease(last)) {
            operation = Workload.renewal(number, last, time.now());
        } else if (failed == null) {
            operation = workload.next(number, random, time.now());
        } else {
            operation = workload.again(failed, time.now());
        }
        isHasty = false;
        last = operation;
        StoreSlot member = members[preferred];
        if (operation.kind == Operation.Kind.RENEW) {
            member = leaderAsSeenBy(member);
        }
        if (isHolder) {
            preferred = member.index();
        }
        StoreSlot asked = member;
        pending = operation;
        history.began(operation);
        time.after(
                random.nextLong(ON_THE_WAY_NANOS),
                () -> {
                    if (!asked.isUp()) {
                        abandon(operation);
                        return;
                    }
                    asked.onEnd(() -> abandon(operation));
                    asked.call(asked.life(), () -> execute(operation, asked));
                });
        time.after(
                isHolder ? options.electionNanos() : options.giveUpNanos(),
                () -> abandon(operation));
    }

    private static boolean isAboutLease(Operation operation) {
        return operation.kind == Operation.Kind.GRANT || operation.kind == Operation.Kind.REVOKE;
    }

    /** Members forward lease renewals to the leader that they know. */
    private StoreSlot leaderAsSeenBy(StoreSlot member) {
        if (member.isUp()) {
            long leader = member.member().leaderId();
            for (StoreSlot other : members) {
                if (other.isUp() && other.member().memberId() == leader) {
                    return other;
                }
            }
        }
        return member;
    }

    private void abandon(Operation operation) {
        if (pending == operation) {
            pending = null;
            if (random.nextBoolean()) {
                preferred = SimulatedMember.any(members, random).index();
            }
            next(random.nextLong(2 * options.pauseNanos()));
        }
    }

    private void execute(Operation operation, StoreSlot asked) {
        switch (operation.kind) {
            case RANGE ->
                    asked.member()
                            .readBarrier(
                                    new BarrierCallback() {
                                        @Override
                                        public void passed() {
                                            range(operation, asked);
                                        }

                                        @Override
                                        public void failed(RefusedException reason) {
                                            operation.fail(reason.error());
                                            unknown(operation);
                                        }
                                    });
            case SERIALIZABLE_RANGE -> range(operation, asked);
            case RENEW -> renew(operation, asked);
            default -> propose(operation, asked);
        }
    }

    private void renew(Operation operation, StoreSlot asked) {
        long lease = ((LeaseKeepAliveRequest) operation.request).getID();
        long ttlSeconds = options.renewsLikeEtcd() ? asked.observer().renewLikeEtcd(lease) : 0;
        operation.leaderTerm = ttlSeconds > 0 ? 0 : asked.member().raftTerm();
        CompletionStage<Long> renewal =
                ttlSeconds > 0
                        ? CompletableFuture.completedStage(ttlSeconds)
                        : asked.leases().renew(lease);
        var _ = renewal.whenComplete((ttl, failure) -> renewed(operation, ttl, failure));
    }

    private void renewed(Operation operation, Long ttl, Throwable failure) {
        if (failure == null) {
            long until = LeaseCheck.acknowledgedUntil(operation, ttl, options);
            // Not within this call, whose future would swallow the violation.
            time.after(
                    0,
                    () -> {
                        for (StoreSlot member : members) {
                            if (member.isUp()) {
                                member.observer().requireLeaseUntil(operation.lease(), until);
                            }
                        }
                    });
            answered(operation, 0, LeaseGrantResponse.newBuilder().setTTL(ttl).build());
        } else if (RefusedException.of(failure).error() == EtcdError.LEASE_NOT_FOUND) {
            refused(operation, 0, EtcdError.LEASE_NOT_FOUND);
        } else {
            operation.fail(RefusedException.of(failure).error());
            unknown(operation);
        }
    }

    private void range(Operation operation, StoreSlot asked) {
        RangeRequest request = (RangeRequest) operation.request;
        try (ReadView view = asked.store().read()) {
            RangeResult result = view.range(RangeQueries.of(request));
            answered(
                    operation,
                    result.revision(),
                    parsed(RangeBody.of(result), RangeResponse.getDefaultInstance()));
        } catch (MvccException e) {
            RefusedException reason = MvccRefusals.refusal(e);
            refused(operation, asked.store().currentRevision(), reason.error());
        } catch (DatabaseException.Corrupted e) {
            if (!asked.isDamageExpected()) {
                throw e;
            }
            unknown(operation);
        }
    }

    private void propose(Operation operation, StoreSlot asked) {
        var member = asked.member();
        long id = member.nextRequestId();
        operation.requestId = id;
        byte[] entry =
                EntryWriter.encode(
                        field(operation.kind),
                        operation.request,
                        RequestHeader.newBuilder().setID(id).build());
        member.propose(
                new Proposal() {
                    @Override
                    public long requestId() {
                        return id;
                    }

                    // Called when the proposal is passed to raft.
                    @Override
                    public byte[] entry() {
                        operation.proposed = time.now();
                        return entry;
                    }

                    @Override
                    public int entryLength() {
                        return entry.length;
                    }

                    @Override
                    public boolean isRepeatable() {
                        return true;
                    }

                    @Override
                    public void applied(ApplyResult result) {
                        asked.afterTurn(() -> history.acknowledged(operation));
                        switch (result) {
                            case ApplyResult.Done(long revision, ResponseBody body) ->
                                    answered(
                                            operation,
                                            revision,
                                            parsed(body, responseOf(operation)));
                            case ApplyResult.Compacted(long revision, var _) ->
                                    answered(operation, revision, responseOf(operation));
                            case ApplyResult.Refused(RefusedException reason)
                                    when asked.isDamageExpected()
                                            && reason.error().name().startsWith("DAMAGED") ->
                                    unknown(operation);
                            // The member whose quota is reached has applied the write all the same.
                            case ApplyResult.Refused(RefusedException reason)
                                    when reason.error() == EtcdError.NO_SPACE ->
                                    unknown(operation);
                            case ApplyResult.Refused(RefusedException reason) ->
                                    refused(operation, 0, reason.error());
                        }
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        operation.failed = time.now();
                        operation.fail(reason.error());
                        isRetrying = random.nextBoolean();
                        unknown(operation);
                    }
                });
    }

    private static int field(Operation.Kind kind) {
        return switch (kind) {
            case PUT -> InternalRaftRequest.PUT_FIELD_NUMBER;
            case DELETE -> InternalRaftRequest.DELETE_RANGE_FIELD_NUMBER;
            case TXN -> InternalRaftRequest.TXN_FIELD_NUMBER;
            case COMPACT -> InternalRaftRequest.COMPACTION_FIELD_NUMBER;
            case GRANT -> InternalRaftRequest.LEASE_GRANT_FIELD_NUMBER;
            case REVOKE -> InternalRaftRequest.LEASE_REVOKE_FIELD_NUMBER;
            case RANGE, SERIALIZABLE_RANGE, RENEW ->
                    throw new IllegalArgumentException("no write: " + kind);
        };
    }

    private static Message responseOf(Operation operation) {
        return switch (operation.kind) {
            case PUT -> PutResponse.getDefaultInstance();
            case DELETE -> DeleteRangeResponse.getDefaultInstance();
            case TXN -> TxnResponse.getDefaultInstance();
            case GRANT -> LeaseGrantResponse.getDefaultInstance();
            default -> LeaseRevokeResponse.getDefaultInstance();
        };
    }

    static Message parsed(ResponseBody body, Message kind) {
        byte[] bytes = new byte[body.size()];
        CodedOutputStream out = CodedOutputStream.newInstance(bytes);
        try {
            body.writeTo(out);
            out.checkNoSpaceLeft();
            return kind.getParserForType().parseFrom(ByteString.copyFrom(bytes));
        } catch (IOException e) {
            throw new Violation("wire form", e);
        }
    }

    private void answered(Operation operation, long revision, Message response) {
        deliver(
                operation,
                () -> {
                    operation.response = response;
                    operation.revision = revision;
                });
    }

    private void refused(Operation operation, long revision, EtcdError error) {
        deliver(
                operation,
                () -> {
                    operation.refusal = error;
                    operation.revision = revision;
                });
    }

    private void unknown(Operation operation) {
        time.after(random.nextLong(ON_THE_WAY_NANOS), () -> abandon(operation));
    }

    /** A response must be correct even if the client has given up waiting for it. */
    private void deliver(Operation operation, Runnable fill) {
        time.after(
                random.nextLong(ON_THE_WAY_NANOS),
                () -> {
                    fill.run();
                    operation.end = time.now();
                    history.ended(operation);
                    time.fact(5000 + number, operation.revision, operation.kind.name().hashCode());
                    if (pending == operation) {
                        pending = null;
                        isHasty = random.nextDouble() < options.hasty();
                        next(isHasty ? 0 : random.nextLong(2 * options.pauseNanos()));
                    }
                });
    }
}
