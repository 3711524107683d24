package dev.plinth.client;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.DefragmentRequest;
import dev.plinth.api.etcdserverpb.DowngradeRequest;
import dev.plinth.api.etcdserverpb.DowngradeResponse;
import dev.plinth.api.etcdserverpb.HashKVRequest;
import dev.plinth.api.etcdserverpb.HashKVResponse;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.MoveLeaderRequest;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.SnapshotResponse;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.client.engine.RpcClient;
import io.grpc.Context;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Iterator;
import java.util.List;

/**
 * Maintains individual members. Methods block until the response arrives. If a request fails, they
 * throw an {@link EtcdException}. Each call goes to any one member; to reach a specific member,
 * build a client with only its endpoint.
 */
public final class Maintenance {
    private final Calls calls;
    private final CallOptions options;

    Maintenance(Calls calls, CallOptions options) {
        this.calls = calls;
        this.options = options;
    }

    /** Returns the status of the member. */
    public MemberStatus status() {
        return Await.result(
                calls.call(
                        MaintenanceGrpc.getStatusMethod(),
                        StatusRequest.getDefaultInstance(),
                        options,
                        MemberStatus::of));
    }

    /**
     * Returns a hash of the member's keys and history. Members with the same data return the same
     * hash.
     *
     * @param revision include history up to this revision; 0 for all
     */
    public int hash(long revision) {
        return Await.result(
                calls.call(
                        MaintenanceGrpc.getHashKVMethod(),
                        HashKVRequest.newBuilder().setRevision(revision).build(),
                        options,
                        HashKVResponse::getHash));
    }

    /**
     * A hash of a member's keys and history. Two hashes can only be compared if they agree in
     * {@code revision} and in {@code compactRevision}.
     *
     * @param revision the last revision that it includes
     * @param compactRevision the revision of the last compaction; -1 if there was none
     */
    public record StoreHash(int hash, long revision, long compactRevision) {}

    /**
     * Returns a hash of the member's keys and whole history, with the revisions that the hash
     * covers.
     */
    public StoreHash currentHash() {
        return Await.result(
                calls.call(
                        MaintenanceGrpc.getHashKVMethod(),
                        HashKVRequest.getDefaultInstance(),
                        options,
                        response ->
                                new StoreHash(
                                        response.getHash(),
                                        response.getHeader().getRevision(),
                                        response.getCompactRevision())));
    }

    /**
     * Defragments the member's database, which returns free space to the file system. An etcd
     * member does not respond to other requests meanwhile.
     */
    public void defragment() {
        var _ =
                Await.result(
                        calls.call(
                                MaintenanceGrpc.getDefragmentMethod(),
                                DefragmentRequest.getDefaultInstance(),
                                options,
                                response -> Header.of(response.getHeader())));
    }

    /**
     * Transfers leadership to the member with the id {@code to}. Only the leader accepts this call.
     */
    public void moveLeader(long to) {
        var _ =
                Await.result(
                        calls.call(
                                MaintenanceGrpc.getMoveLeaderMethod(),
                                MoveLeaderRequest.newBuilder().setTargetID(to).build(),
                                options,
                                response -> Header.of(response.getHeader())));
    }

    /** Returns the active alarms of all members. */
    public List<Alarm> alarms() {
        return sendAlarmRequest(AlarmRequest.newBuilder().setAction(AlarmRequest.AlarmAction.GET));
    }

    /**
     * Disarms an alarm. Disarming an alarm that is not active is not an error.
     *
     * @return the alarms that were disarmed
     * @throws IllegalArgumentException for {@link Alarm.Kind#OTHER}
     */
    public List<Alarm> disarm(Alarm alarm) {
        return sendAlarmRequest(
                AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                        .setMemberID(alarm.member())
                        .setAlarm(
                                switch (alarm.kind()) {
                                    case NO_SPACE -> AlarmType.NOSPACE;
                                    case CORRUPT -> AlarmType.CORRUPT;
                                    case OTHER -> throw new IllegalArgumentException("" + alarm);
                                }));
    }

    private List<Alarm> sendAlarmRequest(AlarmRequest.Builder request) {
        return Await.result(
                calls.call(
                        MaintenanceGrpc.getAlarmMethod(),
                        request.build(),
                        options,
                        response -> response.getAlarmsList().stream().map(Alarm::of).toList()));
    }

    /**
     * Checks whether the cluster can be downgraded to an older version.
     *
     * @param target for example {@code 3.6}
     * @return the current cluster version
     * @throws EtcdException with {@link Reason#INVALID_DOWNGRADE_VERSION} if it cannot
     */
    public String validateDowngrade(String target) {
        return downgrade(DowngradeRequest.DowngradeAction.VALIDATE, target);
    }

    /**
     * Starts a downgrade. It completes once all members run the older version.
     *
     * @param target for example {@code 3.6}
     * @return the current cluster version
     * @throws EtcdException with {@link Reason#INVALID_DOWNGRADE_VERSION} or {@link
     *     Reason#DOWNGRADE_IN_PROGRESS}
     */
    public String beginDowngrade(String target) {
        return downgrade(DowngradeRequest.DowngradeAction.ENABLE, target);
    }

    /**
     * Cancels a downgrade; the cluster keeps its version.
     *
     * @return the current cluster version
     * @throws EtcdException with {@link Reason#NO_DOWNGRADE_IN_PROGRESS} from servers of version
     *     3.5 if no downgrade is in progress; later versions report success
     */
    public String cancelDowngrade() {
        return downgrade(DowngradeRequest.DowngradeAction.CANCEL, /* target= */ "");
    }

    private String downgrade(DowngradeRequest.DowngradeAction action, String target) {
        return Await.result(
                calls.call(
                        MaintenanceGrpc.getDowngradeMethod(),
                        DowngradeRequest.newBuilder().setAction(action).setVersion(target).build(),
                        options,
                        DowngradeResponse::getVersion));
    }

    /**
     * Writes a snapshot of the member's database with its checksum, like etcdctl's {@code snapshot
     * save}. If the call fails, discard what it has written.
     *
     * @return the number of bytes written
     * @throws IOException if writing to the target fails
     */
    public long snapshot(OutputStream target) throws IOException {
        String token = Await.result(calls.streamToken());
        long bytes = 0;
        // Closing this context cancels the call if writing fails. Otherwise the member would keep
        // the snapshot open.
        Context.CancellableContext context = Context.current().withCancellation();
        Context before = context.attach();
        try {
            Iterator<SnapshotResponse> parts =
                    ClientCalls.blockingServerStreamingCall(
                            calls.channelWithToken(options, token),
                            MaintenanceGrpc.getSnapshotMethod(),
                            io.grpc.CallOptions.DEFAULT.withWaitForReady(),
                            SnapshotRequest.getDefaultInstance());
            while (parts.hasNext()) {
                SnapshotResponse part = parts.next();
                part.getBlob().writeTo(target);
                bytes += part.getBlob().size();
            }
        } catch (StatusRuntimeException e) {
            throw EtcdException.of(RpcClient.brokenConnectionAsUnavailable(e.getStatus()));
        } finally {
            context.detach(before);
            context.close();
        }
        return bytes;
    }
}
