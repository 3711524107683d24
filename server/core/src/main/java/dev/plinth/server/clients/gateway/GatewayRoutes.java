package dev.plinth.server.clients.gateway;

import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.server.clients.api.InsightCalls;
import io.grpc.MethodDescriptor;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Maps paths of the JSON gateway to methods. All of them use POST. */
public final class GatewayRoutes {
    /** The prefix of all paths. */
    static final String PREFIX = "/v3/";

    /** The prefix that old clients use for the same paths. */
    static final String OLD_PREFIX = "/v3beta/";

    /** The methods by path, without the prefix. Like in etcd, three of them have two paths. */
    static final Map<String, MethodDescriptor<?, ?>> METHODS =
            Map.ofEntries(
                    Map.entry("kv/range", KVGrpc.getRangeMethod()),
                    Map.entry("kv/put", KVGrpc.getPutMethod()),
                    Map.entry("kv/deleterange", KVGrpc.getDeleteRangeMethod()),
                    Map.entry("kv/txn", KVGrpc.getTxnMethod()),
                    Map.entry("kv/compaction", KVGrpc.getCompactMethod()),
                    Map.entry("watch", WatchGrpc.getWatchMethod()),
                    Map.entry("lease/grant", LeaseGrpc.getLeaseGrantMethod()),
                    Map.entry("lease/revoke", LeaseGrpc.getLeaseRevokeMethod()),
                    Map.entry("kv/lease/revoke", LeaseGrpc.getLeaseRevokeMethod()),
                    Map.entry("lease/keepalive", LeaseGrpc.getLeaseKeepAliveMethod()),
                    Map.entry("lease/timetolive", LeaseGrpc.getLeaseTimeToLiveMethod()),
                    Map.entry("kv/lease/timetolive", LeaseGrpc.getLeaseTimeToLiveMethod()),
                    Map.entry("lease/leases", LeaseGrpc.getLeaseLeasesMethod()),
                    Map.entry("kv/lease/leases", LeaseGrpc.getLeaseLeasesMethod()),
                    Map.entry("cluster/member/add", ClusterGrpc.getMemberAddMethod()),
                    Map.entry("cluster/member/remove", ClusterGrpc.getMemberRemoveMethod()),
                    Map.entry("cluster/member/update", ClusterGrpc.getMemberUpdateMethod()),
                    Map.entry("cluster/member/list", ClusterGrpc.getMemberListMethod()),
                    Map.entry("cluster/member/promote", ClusterGrpc.getMemberPromoteMethod()),
                    Map.entry("maintenance/alarm", MaintenanceGrpc.getAlarmMethod()),
                    Map.entry("maintenance/status", MaintenanceGrpc.getStatusMethod()),
                    Map.entry("maintenance/defragment", MaintenanceGrpc.getDefragmentMethod()),
                    Map.entry("maintenance/hash", MaintenanceGrpc.getHashMethod()),
                    Map.entry("maintenance/hashkv", MaintenanceGrpc.getHashKVMethod()),
                    Map.entry("maintenance/snapshot", MaintenanceGrpc.getSnapshotMethod()),
                    Map.entry(
                            "maintenance/transfer-leadership",
                            MaintenanceGrpc.getMoveLeaderMethod()),
                    Map.entry("maintenance/downgrade", MaintenanceGrpc.getDowngradeMethod()),
                    Map.entry("auth/enable", AuthGrpc.getAuthEnableMethod()),
                    Map.entry("auth/disable", AuthGrpc.getAuthDisableMethod()),
                    Map.entry("auth/status", AuthGrpc.getAuthStatusMethod()),
                    Map.entry("auth/authenticate", AuthGrpc.getAuthenticateMethod()),
                    Map.entry("auth/user/add", AuthGrpc.getUserAddMethod()),
                    Map.entry("auth/user/get", AuthGrpc.getUserGetMethod()),
                    Map.entry("auth/user/list", AuthGrpc.getUserListMethod()),
                    Map.entry("auth/user/delete", AuthGrpc.getUserDeleteMethod()),
                    Map.entry("auth/user/changepw", AuthGrpc.getUserChangePasswordMethod()),
                    Map.entry("auth/user/grant", AuthGrpc.getUserGrantRoleMethod()),
                    Map.entry("auth/user/revoke", AuthGrpc.getUserRevokeRoleMethod()),
                    Map.entry("auth/role/add", AuthGrpc.getRoleAddMethod()),
                    Map.entry("auth/role/get", AuthGrpc.getRoleGetMethod()),
                    Map.entry("auth/role/list", AuthGrpc.getRoleListMethod()),
                    Map.entry("auth/role/delete", AuthGrpc.getRoleDeleteMethod()),
                    Map.entry("auth/role/grant", AuthGrpc.getRoleGrantPermissionMethod()),
                    Map.entry("auth/role/revoke", AuthGrpc.getRoleRevokePermissionMethod()),
                    Map.entry("plinth/du", InsightCalls.DU),
                    Map.entry("plinth/top", InsightCalls.TOP),
                    Map.entry("plinth/doctor", InsightCalls.DOCTOR),
                    Map.entry("lock/lock", LockGrpc.getLockMethod()),
                    Map.entry("lock/unlock", LockGrpc.getUnlockMethod()),
                    Map.entry("election/campaign", ElectionGrpc.getCampaignMethod()),
                    Map.entry("election/proclaim", ElectionGrpc.getProclaimMethod()),
                    Map.entry("election/leader", ElectionGrpc.getLeaderMethod()),
                    Map.entry("election/observe", ElectionGrpc.getObserveMethod()),
                    Map.entry("election/resign", ElectionGrpc.getResignMethod()));

    private GatewayRoutes() {}

    /** The method for a path; null if there is none. */
    static @Nullable MethodDescriptor<?, ?> method(String path) {
        if (path.startsWith(PREFIX)) {
            return METHODS.get(path.substring(PREFIX.length()));
        }
        return path.startsWith(OLD_PREFIX)
                ? METHODS.get(path.substring(OLD_PREFIX.length()))
                : null;
    }

    /** All methods that have a path. */
    public static Stream<MethodDescriptor<?, ?>> methods() {
        return METHODS.values().stream();
    }

    /** All paths, with their methods. */
    public static Map<String, MethodDescriptor<?, ?>> paths() {
        Map<String, MethodDescriptor<?, ?>> paths = new TreeMap<>();
        for (String prefix : List.of(PREFIX, OLD_PREFIX)) {
            METHODS.forEach((path, method) -> paths.put(prefix + path, method));
        }
        return paths;
    }

    static boolean isGatewayPath(String path) {
        return path.startsWith(PREFIX) || path.startsWith(OLD_PREFIX);
    }
}
