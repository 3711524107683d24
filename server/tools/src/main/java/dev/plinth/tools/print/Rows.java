package dev.plinth.tools.print;

import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.text.GoDuration;
import java.util.ArrayList;
import java.util.List;

/**
 * The headers and rows with which {@code ctl} lists members and endpoints. The simple format and
 * the table format share them.
 */
final class Rows {
    static final List<String> MEMBER_HEADERS =
            List.of("ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner");
    static final List<String> HEALTH_HEADERS = List.of("endpoint", "health", "took", "error");
    static final List<String> HASH_HEADERS = List.of("endpoint", "hash", "hash_revision");
    static final List<String> STATUS_HEADERS =
            List.of(
                    "endpoint",
                    "ID",
                    "version",
                    "storage version",
                    "db size",
                    "in use",
                    "percentage not in use",
                    "quota",
                    "is leader",
                    "is learner",
                    "raft term",
                    "raft index",
                    "raft applied index",
                    "errors",
                    "downgrade target version",
                    "downgrade enabled");

    private Rows() {}

    static List<String> member(Member member) {
        return List.of(
                Long.toHexString(member.getID()),
                member.getName().isEmpty() ? "unstarted" : "started",
                member.getName(),
                String.join(",", member.getPeerURLsList()),
                String.join(",", member.getClientURLsList()),
                String.valueOf(member.getIsLearner()));
    }

    static List<String> health(EndpointHealth health) {
        return List.of(
                health.endpoint(),
                String.valueOf(health.isHealthy()),
                GoDuration.format(health.tookNanos()),
                health.error());
    }

    static List<String> hash(EndpointHash hash) {
        return List.of(
                hash.endpoint(),
                Integer.toUnsignedString(hash.response().getHash()),
                Long.toString(hash.revision()));
    }

    static List<String> status(EndpointStatus endpoint) {
        StatusResponse status = endpoint.status();
        List<String> row = new ArrayList<>();
        row.add(endpoint.endpoint());
        row.add(Long.toHexString(status.getHeader().getMemberId()));
        row.add(status.getVersion());
        row.add(storageVersion(status));
        row.add(ByteSizes.text(status.getDbSize()));
        row.add(ByteSizes.text(status.getDbSizeInUse()));
        row.add(percentageNotInUse(status.getDbSizeInUse(), status.getDbSize()) + "%");
        row.add(ByteSizes.text(status.getDbSizeQuota()));
        row.add(String.valueOf(status.getLeader() == status.getHeader().getMemberId()));
        row.add(String.valueOf(status.getIsLearner()));
        row.add(Long.toUnsignedString(status.getRaftTerm()));
        row.add(Long.toUnsignedString(status.getRaftIndex()));
        row.add(Long.toUnsignedString(status.getRaftAppliedIndex()));
        row.add(String.join(", ", status.getErrorsList()));
        row.add(status.getDowngradeInfo().getTargetVersion());
        row.add(String.valueOf(status.getDowngradeInfo().getEnabled()));
        return row;
    }

    /**
     * Returns the storage version. Servers before 3.6 do not report one, but that of 3.5 is always
     * 3.5.0.
     */
    private static String storageVersion(StatusResponse status) {
        boolean isUnreported =
                status.getStorageVersion().isEmpty() && status.getVersion().startsWith("3.5.");
        return isUnreported ? "3.5.0" : status.getStorageVersion();
    }

    private static long percentageNotInUse(long inUse, long size) {
        return size == 0 ? 0 : 100 - inUse * 100 / size;
    }
}
