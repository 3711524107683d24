package dev.plinth.server.replication.peer.http;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.PeerPrograms;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.origin.Origin;
import io.netty.handler.codec.http.HttpHeaders;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The headers that members send to identify themselves, and the checks for requests that exchange
 * raft's messages. Such a request must name the right cluster, and the version of each side must be
 * high enough for the other.
 */
public final class PeerHeaders {
    public static final String FROM = "X-Server-From";
    public static final String VERSION = "X-Server-Version";
    static final String CLUSTER_VERSION_MIN = "X-Min-Cluster-Version";
    public static final String CLUSTER = "X-Etcd-Cluster-ID";
    static final String PEER_URLS = "X-PeerURLs";
    public static final String TO = "X-Raft-To";

    /** Identifies the transfer of a snapshot. This is our own header; etcd ignores it. */
    public static final String TRANSFER = "X-Plinth-Snapshot";

    /**
     * In a request, the position in the database at which the body continues; in a response, how
     * many bytes were received. This header of snapshot transfers is our own too.
     */
    public static final String OFFSET = "X-Plinth-Snapshot-Offset";

    /**
     * Says that the sender of a request or response enforces the cluster's rules on which clients
     * may use which keyspace. etcd and Plinth up to 0.4.0 neither send nor read it.
     */
    public static final String ACCESS = "X-Plinth-Access";

    /** The value of the header {@link #ACCESS}. */
    public static final String ACCESS_LEVEL = "1";

    /** The sender's {@link Origin}. etcd and Plinth up to 0.5.0 neither send nor read it. */
    public static final String ORIGIN = "X-Plinth-Origin";

    public static final String ORIGIN_MISMATCH = "origin mismatch";
    public static final String INCOMPATIBLE_VERSION = "incompatible version";
    public static final String CLUSTER_MISMATCH = "cluster ID mismatch";

    /** The oldest cluster version that current releases support. */
    private static final String OLDEST_CLUSTER_VERSION = "3.0.0";

    /**
     * The version that is assumed if a version header is missing. It is older than all that we
     * support.
     */
    private static final String ABSENT_VERSION = "2.0.0";

    private PeerHeaders() {}

    /** Adds this member's identity to a request. */
    public static void addIdentity(HttpHeaders headers, PeerIdentity self) {
        headers.set(FROM, MemberIds.text(self.memberId()));
        headers.set(VERSION, self.release());
        headers.set(CLUSTER_VERSION_MIN, OLDEST_CLUSTER_VERSION);
        headers.set(ACCESS, ACCESS_LEVEL);
        headers.set(ORIGIN, self.origin().get().toString());
        headers.set(CLUSTER, MemberIds.text(self.clusterId()));
        headers.set(
                PEER_URLS,
                self.peerUrls().get().stream()
                        .filter(PeerHeaders::fitsInHeader)
                        .collect(Collectors.joining(",")));
    }

    /**
     * Whether a URL may appear in a header. Anybody with permission to change members can store a
     * URL with characters that a header cannot contain.
     */
    private static boolean fitsInHeader(String url) {
        return url.chars().allMatch(c -> c > ' ' && c < 0x7f);
    }

    /**
     * Checks the sender's version and cluster ID. If the sender must be rejected, logs a warning
     * and returns etcd's text for the reason; otherwise returns null.
     */
    public static @Nullable String reasonToRefuse(HttpHeaders headers, PeerIdentity self, Log log) {
        String theirVersion = headers.get(VERSION, ABSENT_VERSION);
        String theirMin = headers.get(CLUSTER_VERSION_MIN, ABSENT_VERSION);
        try {
            if (compareMajorMinor(theirVersion, OLDEST_CLUSTER_VERSION) < 0) {
                return reportIncompatible(
                        "remote version is too low", headers, theirVersion, self, log);
            }
            if (compareMajorMinor(theirMin, self.release()) > 0) {
                return reportIncompatible(
                        "local version is too low", headers, theirVersion, self, log);
            }
        } catch (NumberFormatException e) {
            return reportIncompatible(
                    "remote version is malformed", headers, theirVersion, self, log);
        }
        String cluster = headers.get(CLUSTER, "");
        if (!cluster.equals(MemberIds.text(self.clusterId()))) {
            log.warn(
                    "request cluster ID mismatch",
                    "local-member-id",
                    MemberIds.text(self.memberId()),
                    "local-member-cluster-id",
                    MemberIds.text(self.clusterId()),
                    "remote-peer-cluster-id",
                    cluster);
            return CLUSTER_MISMATCH;
        }
        return null;
    }

    /** The origin of the sender of a request or response; null if its program has no origins. */
    public static @Nullable Origin origin(HttpHeaders headers) {
        return Origin.parse(headers.get(ORIGIN));
    }

    private static String reportIncompatible(
            String reason, HttpHeaders headers, String theirVersion, PeerIdentity self, Log log) {
        log.warn(
                "request version incompatibility",
                "remote-peer-id",
                headers.get(FROM, ""),
                "error",
                "%s: remote[%s]=%s, local=%s"
                        .formatted(reason, headers.get(FROM, ""), theirVersion, self.release()));
        return INCOMPATIBLE_VERSION;
    }

    /**
     * The program that has sent a request or a response. Plinth up to 0.4.0 has no header of its
     * own, but it lacks those that Go's HTTP library adds.
     */
    public static PeerPrograms.Program program(HttpHeaders headers) {
        if (headers.contains(ORIGIN)) {
            return PeerPrograms.Program.PLINTH;
        }
        boolean isFromGo =
                headers.get("User-Agent", "").startsWith("Go-http-client")
                        || headers.contains("Date");
        return isFromGo && !headers.contains(ACCESS)
                ? PeerPrograms.Program.ETCD
                : PeerPrograms.Program.OLDER_PLINTH;
    }

    /** The sender's id; null if the header is missing or invalid. */
    public static @Nullable Long sender(HttpHeaders headers) {
        try {
            return MemberIds.parse(headers.get(FROM, ""));
        } catch (IllegalArgumentException e) {
            return null;
        }
    }

    /**
     * Reads the header {@link #OFFSET}; 0 if it is missing.
     *
     * @throws NumberFormatException if it is invalid
     */
    public static long offset(HttpHeaders headers) {
        long offset = Long.parseLong(headers.get(OFFSET, "0"));
        if (offset < 0) {
            throw new NumberFormatException("negative offset " + offset);
        }
        return offset;
    }

    /** The sender's own URLs. */
    public static List<String> senderUrls(HttpHeaders headers) {
        String urls = headers.get(PEER_URLS, "");
        return urls.isEmpty() ? List.of() : List.of(urls.split(",", -1));
    }

    /**
     * Compares the major and minor numbers of two versions.
     *
     * @throws NumberFormatException if one of them does not have three parts, or does not start
     *     with two numbers
     */
    private static int compareMajorMinor(String left, String right) {
        String[] leftParts = left.split("\\.", 3);
        String[] rightParts = right.split("\\.", 3);
        if (leftParts.length < 3 || rightParts.length < 3) {
            throw new NumberFormatException(left);
        }
        int major =
                Integer.compare(Integer.parseInt(leftParts[0]), Integer.parseInt(rightParts[0]));
        return major != 0
                ? major
                : Integer.compare(Integer.parseInt(leftParts[1]), Integer.parseInt(rightParts[1]));
    }
}
