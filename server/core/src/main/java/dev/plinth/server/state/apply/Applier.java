package dev.plinth.server.state.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmResponse;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseCheckpointRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.membershippb.ClusterMemberAttrSetRequest;
import dev.plinth.api.membershippb.ClusterVersionSetRequest;
import dev.plinth.api.membershippb.DowngradeInfoSetRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.lease.LeaseCheckpoint;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.auth.AuthApplier;
import dev.plinth.server.state.auth.AuthNames;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.auth.RequestRights;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Applies the data of committed normal entries in order, and completes the local requests that wait
 * for them.
 *
 * <p>Only the apply loop calls this, between the backend's {@code beginEntry} and {@code endEntry}.
 * Values that differ between members, such as the clock or the database size, never change the
 * replicated state. The size only decides whether this member returns "no space" after it has
 * executed the write.
 *
 * <p>The checks run in this order: corrupt alarm, space alarm, permissions, quotas of key prefixes.
 *
 * <p>The put of a {@link SimpleWrite} is not copied out of its entry. The store may keep referring
 * to its value, so an entry's array must never change.
 */
public final class Applier {
    /**
     * The replicated state, which entries change.
     *
     * @param cluster the cluster's attributes
     * @param v2 is told about entries that create keys of the V2 API, which Plinth does not serve
     * @param consistentIndex index of the last entry whose effects are in the database: the one
     *     before the current entry. It becomes part of new auth tokens
     */
    public record State(
            KeyValueStore store,
            AlarmStore alarms,
            AuthApplier auth,
            ClusterState cluster,
            V2DataGuard v2,
            LongSupplier consistentIndex) {}

    private final KeyValueStore store;
    private final Lessor lessor;
    private final AlarmStore alarms;
    private final BackendQuota quota;
    private final ClusterState cluster;
    private final V2DataGuard v2;
    private final Waiters waiters;
    private final Runnable raiseNoSpace;
    private final Clock clock;
    private final ResponseMemoryCheck responseMemory;
    private final TxnExecutor executor;
    private final AuthStore auth;
    private final AuthApplier authApplier;
    private final RequestRights rights;
    private final LongSupplier consistentIndex;
    private final ApplyRecorder recorder;
    private final EntryReader entry = new EntryReader();
    private final SimpleWrite simpleWrite = new SimpleWrite();
    private ExtensionChange extensionApplier = _ -> {};

    /**
     * Creates the applier.
     *
     * @param state what entries change
     * @param quota only affects the responses of this member
     * @param waiters this member's requests
     * @param raiseNoSpace proposes an alarm that this member is out of space, without waiting for
     *     it
     * @param clock monotonic time, for the expiry of leases on this member
     */
    public Applier(
            State state,
            BackendQuota quota,
            Waiters waiters,
            Runnable raiseNoSpace,
            Clock clock,
            ApplyRecorder recorder) {
        this.store = state.store();
        this.lessor = store.lessor();
        this.alarms = state.alarms();
        this.quota = quota;
        this.cluster = state.cluster();
        this.v2 = state.v2();
        this.waiters = waiters;
        this.raiseNoSpace = raiseNoSpace;
        this.clock = clock;
        this.responseMemory =
                new ResponseMemoryCheck(
                        bytes -> waiters.hasMemoryForResponse(entry.requestId(), bytes));
        this.executor =
                new TxnExecutor(
                        lessor,
                        new NamespaceCheck(store.quotas(), alarms.quotaSwitch()::isOff),
                        recorder.operations(),
                        responseMemory);
        this.authApplier = state.auth();
        this.auth = authApplier.store();
        this.rights = new RequestRights(auth, lessor);
        this.consistentIndex = state.consistentIndex();
        this.recorder = recorder;
    }

    /** Sets whether a read of keys without their values still returns their leases. */
    public void showLeasesIf(BooleanSupplier condition) {
        executor.showLeasesIf(condition);
    }

    /**
     * Sets the code that applies the changes of an extension's own state. Without it, such changes
     * have no effect. Call this before the first entry is applied.
     */
    public void extendWith(ExtensionChange applier) {
        extensionApplier = applier;
    }

    /**
     * Applies an entry and completes its waiter.
     *
     * @param data array with the entry's bytes: an {@code InternalRaftRequest} or a V2 request of
     *     an old member
     * @param isNew false if the database already contains the effects of this entry, because its
     *     index is not above the consistent index; then only the cluster's attributes in memory are
     *     updated
     * @throws IllegalStateException if no version could have written this entry; the member must
     *     stop
     */
    public void apply(byte[] data, int offset, int length, boolean isNew) {
        // This also loads `entry`, from which the code below reads every other kind of request.
        V2Request v2Request = V2Request.find(entry, data, offset, length);
        if (v2Request != null) {
            applyV2(v2Request, isNew);
            return;
        }
        if (entry.requestId() == 0) {
            throw new IllegalStateException("log entry without a request id");
        }
        try {
            applyRequest(isNew);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException(
                    "log entry of kind " + entry.requestField() + " cannot be decoded", e);
        }
    }

    private void applyRequest(boolean isNew) throws InvalidProtocolBufferException {
        long id = entry.requestId();
        if (tryApplyToCluster(isNew)) {
            waiters.complete(id, done(ResponseBody.EMPTY));
            return;
        }
        if (!isNew) {
            return;
        }
        if (AuthApplier.onlyReads(entry.requestField()) && !waiters.isWaiting(id)) {
            return;
        }
        // The results of puts and transactions may be held back, to be delivered together. Other
        // requests are rare, may take long, and have waiters that may look at the state. So the
        // held results are released before such a request, and its own result is never held.
        boolean mayHoldResult =
                entry.requestField() == InternalRaftRequest.PUT_FIELD_NUMBER
                        || entry.requestField() == InternalRaftRequest.TXN_FIELD_NUMBER;
        if (!mayHoldResult) {
            waiters.releaseHeldResults();
        }
        if (entry.quotasOnIndex() > 0 && alarms.quotaSwitch().isRefutedAt(entry.quotasOnIndex())) {
            writeRow(QuotaSwitch.ON);
        }
        boolean hadQuotas = !store.quotas().isEmpty();
        long startNanos = recorder.now();
        ApplyResult result;
        try {
            ApplyResult simpleResult = entry.tryReadInto(simpleWrite) ? trySimplePut() : null;
            result = simpleResult != null ? simpleResult : execute();
        } catch (RefusedException refused) {
            result = new ApplyResult.Refused(refused);
        } catch (MvccException refused) {
            result = new ApplyResult.Refused(MvccRefusals.refusal(refused));
        }
        result = refuseIfResponseDropped(refuseIfResponseDamaged(result));
        if (isRefused(result, EtcdError.NAMESPACE_QUOTA_EXCEEDED)) {
            // Count the refusal for the metrics.
            store.quotas().refused();
        }
        noteQuotas(hadQuotas);
        if (isRefused(result, EtcdError.NO_SPACE) && !alarms.isActive(AlarmType.NOSPACE)) {
            raiseNoSpace.run();
        }
        if (mayHoldResult) {
            waiters.completeSoon(id, result, startNanos);
        } else {
            waiters.complete(id, result);
        }
        recorder.recordApplied(entry, result, startNanos);
    }

    private void writeRow(ClusterRow row) {
        cluster.setRow(row);
        alarms.quotaSwitch().apply(row);
    }

    private void noteQuotas(boolean hadQuotas) {
        boolean hasQuotas = !store.quotas().isEmpty();
        if (!hasQuotas && !hadQuotas) {
            return;
        }
        // etcd would execute what a quota has refused. Plinth would refuse what was executed before
        // the first row of the QuotaSwitch.
        cluster.markDisputedEntry();
        if (alarms.quotaSwitch().noteQuotas(hasQuotas, consistentIndex.getAsLong()) || !hasQuotas) {
            // After a restart, nothing would show that the log has such entries.
            cluster.markDisputedLog();
        }
    }

    /**
     * Turns a result into an error if a damaged page kept a part of its response from being read.
     */
    private ApplyResult refuseIfResponseDamaged(ApplyResult result) {
        DatabaseException.Corrupted damage = executor.takeDamagedPage();
        return damage == null || !(result instanceof ApplyResult.Done done)
                ? result
                : new ApplyResult.Refused(
                        RefusedException.of(
                                EtcdError.DAMAGED_PAGE,
                                "the request was applied at revision "
                                        + done.revision()
                                        + ", but its response needs a damaged page: "
                                        + damage.getMessage()));
    }

    /**
     * Turns a result into an error if there was no memory for its response. The memory budget's
     * usual refusal would allow the client to retry. This is a different error, because the write
     * has already happened.
     */
    private ApplyResult refuseIfResponseDropped(ApplyResult result) {
        boolean isResponseIncomplete = responseMemory.getAndResetExceeded();
        return !isResponseIncomplete || !(result instanceof ApplyResult.Done done)
                ? result
                : new ApplyResult.Refused(
                        RefusedException.of(
                                EtcdError.RESPONSE_DROPPED,
                                "the request was applied at revision "
                                        + done.revision()
                                        + ", but there is no memory for its response"));
    }

    private static boolean isRefused(ApplyResult result, EtcdError error) {
        return result instanceof ApplyResult.Refused(RefusedException reason)
                && reason.error() == error;
    }

    /** Applies the entry if it changes the cluster's attributes, and returns whether it does. */
    private boolean tryApplyToCluster(boolean persist) throws InvalidProtocolBufferException {
        switch (entry.requestField()) {
            case InternalRaftRequest.CLUSTER_VERSION_SET_FIELD_NUMBER ->
                    cluster.setClusterVersion(
                            entry.parse(ClusterVersionSetRequest.parser()).getVer(), persist);
            case InternalRaftRequest.CLUSTER_MEMBER_ATTR_SET_FIELD_NUMBER -> {
                var request =
                        AuthNames.parse(
                                ClusterMemberAttrSetRequest.getDefaultInstance(), entry.body());
                cluster.setMemberAttributes(
                        request.getMemberID(),
                        AuthNames.readable(request.getMemberAttributes().getName()),
                        request.getMemberAttributes().getClientUrlsList(),
                        persist);
            }
            case InternalRaftRequest.DOWNGRADE_INFO_SET_FIELD_NUMBER -> {
                var request = entry.parse(DowngradeInfoSetRequest.parser());
                cluster.setDowngrade(request.getEnabled(), request.getVer(), persist);
            }
            default -> {
                return false;
            }
        }
        return true;
    }

    private void applyV2(V2Request request, boolean isNew) {
        switch (request) {
            case V2Request.MemberAttributes(
                            long id,
                            long memberId,
                            String name,
                            List<String> urls) -> {
                cluster.setMemberAttributes(memberId, name, urls, isNew);
                waiters.complete(id, done(ResponseBody.EMPTY));
            }
            case V2Request.WithoutEffect() -> {}
            case V2Request.Creation(String path) ->
                    v2.refuseOrWarn(
                            path, "entry " + (consistentIndex.getAsLong() + 1) + " of the log");
            case V2Request.ClusterVersion(long id, String version) -> {
                cluster.setClusterVersion(version, isNew);
                waiters.complete(id, done(ResponseBody.EMPTY));
            }
        }
    }

    private ApplyResult execute() throws RefusedException, InvalidProtocolBufferException {
        return switch (entry.requestField()) {
            case InternalRaftRequest.PUT_FIELD_NUMBER -> put(entry.parse(PutRequest.parser()));
            case InternalRaftRequest.TXN_FIELD_NUMBER -> txn(entry.parse(TxnRequest.parser()));
            case InternalRaftRequest.DELETE_RANGE_FIELD_NUMBER ->
                    delete(entry.parse(DeleteRangeRequest.parser()));
            case InternalRaftRequest.COMPACTION_FIELD_NUMBER ->
                    compact(entry.parse(CompactionRequest.parser()));
            case InternalRaftRequest.LEASE_GRANT_FIELD_NUMBER ->
                    grant(entry.parse(LeaseGrantRequest.parser()));
            case InternalRaftRequest.LEASE_REVOKE_FIELD_NUMBER ->
                    revoke(entry.parse(LeaseRevokeRequest.parser()));
            case InternalRaftRequest.LEASE_CHECKPOINT_FIELD_NUMBER ->
                    checkpointLeases(entry.parse(LeaseCheckpointRequest.parser()));
            case InternalRaftRequest.ALARM_FIELD_NUMBER ->
                    alarm(entry.parse(AlarmRequest.parser()));
            // Neither changes anything. Only very old members sent ranges through the log, and no
            // one here waits for one. DOWNGRADE_VERSION_TEST exists for etcd's own tests.
            case InternalRaftRequest.RANGE_FIELD_NUMBER,
                    InternalRaftRequest.DOWNGRADE_VERSION_TEST_FIELD_NUMBER ->
                    done(ResponseBody.EMPTY);
            default -> applyAuthRequest();
        };
    }

    private ApplyResult applyAuthRequest() throws RefusedException, InvalidProtocolBufferException {
        int field = entry.requestField();
        if (!AuthApplier.handles(field)) {
            throw new IllegalStateException("log entry of unknown kind " + field);
        }
        MessageLite response =
                authApplier.apply(
                        field, entry.body(), caller(), consistentIndex.getAsLong(), recorder.log());
        return done(ResponseBody.of(response));
    }

    private Caller caller() {
        return auth.isEnabled()
                ? new Caller(entry.username(), entry.authRevision())
                : Caller.NOBODY;
    }

    /**
     * Whether a client of this member waits for the response. If not, the key-value pairs for the
     * response are not collected. They might not fit into the heap.
     */
    private boolean isAwaited() {
        return waiters.isWaiting(entry.requestId());
    }

    /**
     * Executes the put in {@link #simpleWrite}, with the same result as {@link #put} or {@link
     * #txn}. It changes nothing and returns null if the write needs those methods: because it is a
     * deletion, or because of prefix quotas, a missing lease or a failed compare.
     */
    private @Nullable ApplyResult trySimplePut() throws RefusedException {
        long lease = simpleWrite.lease();
        if (!simpleWrite.isPut()
                || !store.quotas().isEmpty()
                || (lease != 0 && !lessor.exists(lease))) {
            return null;
        }
        checkNotCorrupt();
        checkSpaceAlarm();
        boolean isGuarded = entry.requestField() == InternalRaftRequest.TXN_FIELD_NUMBER;
        byte[] key = simpleWrite.key(entry.array());
        rights.checkPut(key, lease, isGuarded, caller());
        boolean fitsQuota = quota.admits(simpleWrite.chargeBytes());
        try (WriteView view = store.write()) {
            if (isGuarded
                    && simpleWrite.expectedRevision()
                            != (simpleWrite.comparesMod()
                                    ? view.modRevision(key)
                                    : view.createRevision(key))) {
                return null;
            }
            long revision =
                    view.putShared(
                            key,
                            entry.array(),
                            simpleWrite.valueOffset(),
                            simpleWrite.valueLength(),
                            lease);
            recorder.operations()
                    .recordPlainPut((long) key.length + simpleWrite.valueLength(), isGuarded);
            view.end();
            ResponseBody body =
                    isGuarded && isAwaited() ? new GuardedPutBody(revision) : ResponseBody.EMPTY;
            return refuseIfOverQuota(new ApplyResult.Done(revision, body), fitsQuota);
        }
    }

    private ApplyResult put(PutRequest request) throws RefusedException {
        checkNotCorrupt();
        checkSpaceAlarm();
        rights.check(request, caller());
        boolean fitsQuota = quota.admits(BackendQuota.chargeOf(request));
        try (WriteView view = store.write()) {
            ApplyResult done = executor.put(request, view, request.getPrevKv() && isAwaited());
            view.end();
            return refuseIfOverQuota(done, fitsQuota);
        }
    }

    private ApplyResult txn(TxnRequest request) throws RefusedException {
        if (TxnRanges.hasAny(request)) {
            // A transaction with ranges may take long, and the responses to earlier entries must
            // not wait for it.
            waiters.releaseHeldResults();
        }
        checkNotCorrupt();
        long charge = BackendQuota.chargeOf(request);
        // Without puts, a transaction can only free space.
        if (charge > 0) {
            checkSpaceAlarm();
        }
        rights.check(request, caller());
        boolean fitsQuota = quota.admits(charge);
        try (WriteView view = store.write()) {
            ApplyResult done = executor.write(request, view, isAwaited());
            view.end();
            return refuseIfOverQuota(done, fitsQuota);
        }
    }

    private ApplyResult delete(DeleteRangeRequest request) throws RefusedException {
        checkNotCorrupt();
        rights.check(request, caller());
        try (WriteView view = store.write()) {
            ApplyResult done = executor.delete(request, view, isAwaited());
            view.end();
            return done;
        }
    }

    private ApplyResult compact(CompactionRequest request) throws RefusedException {
        checkNotCorrupt();
        CompletionStage<Void> physical = store.compact(request.getRevision());
        return new ApplyResult.Compacted(store.currentRevision(), physical);
    }

    private ApplyResult grant(LeaseGrantRequest request) throws RefusedException {
        checkNotCorrupt();
        checkSpaceAlarm();
        boolean fitsQuota = quota.admits(BackendQuota.LEASE_CHARGE_BYTES);
        long ttlSeconds = lessor.grant(request.getID(), request.getTTL(), clock.monotonicNanos());
        recorder.recordLeaseGrant(ttlSeconds);
        LeaseGrantResponse response =
                LeaseGrantResponse.newBuilder().setID(request.getID()).setTTL(ttlSeconds).build();
        return refuseIfOverQuota(done(ResponseBody.of(response)), fitsQuota);
    }

    private ApplyResult revoke(LeaseRevokeRequest request) throws RefusedException {
        checkNotCorrupt();
        rights.checkLease(request.getID(), caller());
        lessor.revoke(
                request.getID(),
                keys -> {
                    store.deleteAll(keys);
                    recorder.operations().recordRevoke(keys.size());
                });
        recorder.recordLeaseRevocation();
        return done(ResponseBody.EMPTY);
    }

    private ApplyResult checkpointLeases(LeaseCheckpointRequest request) {
        List<LeaseCheckpoint> checkpoints =
                request.getCheckpointsList().stream()
                        .map(point -> new LeaseCheckpoint(point.getID(), point.getRemainingTTL()))
                        .toList();
        lessor.checkpoint(checkpoints, clock.monotonicNanos());
        return done(ResponseBody.EMPTY);
    }

    private ApplyResult alarm(AlarmRequest request) throws RefusedException {
        // An extension sends its change as an extra field of an entry with an alarm GET request.
        ByteString change = entry.extensionChange();
        if (change != null) {
            extensionApplier.apply(change);
        }
        ClusterRow row = entry.clusterRow();
        if (row != null) {
            writeRow(row);
        }
        int type = request.getAlarmValue();
        AlarmResponse.Builder response = AlarmResponse.newBuilder();
        switch (request.getAction()) {
            case GET -> response.addAllAlarms(alarms.active(type));
            case ACTIVATE -> {
                if (type != AlarmType.NONE_VALUE) {
                    AlarmMember raised = alarms.activate(request.getMemberID(), type);
                    recorder.recordAlarm(raised, /* isActive= */ true);
                    response.addAlarms(raised);
                }
            }
            case DEACTIVATE -> {
                AlarmMember removed = alarms.deactivate(request.getMemberID(), type);
                if (removed != null) {
                    recorder.recordAlarm(removed, /* isActive= */ false);
                    response.addAlarms(removed);
                }
            }
            case UNRECOGNIZED -> {}
        }
        return done(ResponseBody.of(response.build()));
    }

    private ApplyResult done(ResponseBody body) {
        return new ApplyResult.Done(store.currentRevision(), body);
    }

    /**
     * Returns "no space" instead of the result if this member's quota did not admit the write,
     * which has happened anyway.
     */
    private static ApplyResult refuseIfOverQuota(ApplyResult result, boolean fitsQuota) {
        return fitsQuota
                ? result
                : new ApplyResult.Refused(RefusedException.of(EtcdError.NO_SPACE));
    }

    private void checkNotCorrupt() throws RefusedException {
        if (alarms.isActive(AlarmType.CORRUPT)) {
            throw RefusedException.of(EtcdError.CORRUPT_CLUSTER);
        }
    }

    private void checkSpaceAlarm() throws RefusedException {
        if (alarms.isActive(AlarmType.NOSPACE)) {
            throw RefusedException.of(EtcdError.NO_SPACE);
        }
    }
}
