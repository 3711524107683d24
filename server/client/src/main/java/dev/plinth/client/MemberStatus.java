package dev.plinth.client;

import dev.plinth.api.etcdserverpb.StatusResponse;
import java.util.List;

/**
 * The status of a member.
 *
 * @param header its {@code memberId} says which member this is
 * @param version the etcd version that the member implements
 * @param leader id of the leader that the member follows; 0 for none
 * @param databaseBytes size of its database file
 * @param databaseBytesInUse size that the file would have after defragmentation
 * @param raftIndex last committed raft index
 * @param appliedIndex last applied raft index
 * @param errors problems of the member, including active alarms
 * @param isLearner whether the member has no vote
 */
public record MemberStatus(
        Header header,
        String version,
        long leader,
        long databaseBytes,
        long databaseBytesInUse,
        long raftIndex,
        long appliedIndex,
        List<String> errors,
        boolean isLearner) {
    static MemberStatus of(StatusResponse status) {
        return new MemberStatus(
                Header.of(status.getHeader()),
                status.getVersion(),
                status.getLeader(),
                status.getDbSize(),
                status.getDbSizeInUse(),
                status.getRaftIndex(),
                status.getRaftAppliedIndex(),
                List.copyOf(status.getErrorsList()),
                status.getIsLearner());
    }

    /** Whether this member is the leader. */
    public boolean isLeader() {
        return leader == header.memberId();
    }
}
