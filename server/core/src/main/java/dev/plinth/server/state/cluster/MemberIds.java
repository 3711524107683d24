package dev.plinth.server.state.cluster;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.TreeSet;

/**
 * The ids of members and clusters, computed like in etcd: the first eight bytes of a SHA-1 hash,
 * big-endian.
 *
 * <pre>
 *  initial member         SHA-1( url url … token )          sorted URLs without separators
 *  member added later     SHA-1( url url … unix-seconds )   decimal, no token
 *  cluster                SHA-1( id id … )                  ascending, 8 bytes each, big-endian
 * </pre>
 *
 * <p>Ids are unsigned. As text, they are in lower-case hexadecimal without leading zeros.
 */
public final class MemberIds {
    private MemberIds() {}

    /**
     * The id of a founding member. {@code token} is the value of {@code --initial-cluster-token}.
     */
    public static long ofInitialMember(Collection<String> peerUrls, String token) {
        return idFromSha1(
                joinSorted(peerUrls).append(token).toString().getBytes(StandardCharsets.UTF_8));
    }

    /** The id of a member that is added to a running cluster at the given time. */
    public static long ofAddedMember(Collection<String> peerUrls, long unixSeconds) {
        return idFromSha1(
                joinSorted(peerUrls)
                        .append(unixSeconds)
                        .toString()
                        .getBytes(StandardCharsets.UTF_8));
    }

    public static long ofCluster(List<Long> memberIds) {
        ByteBuffer bytes = ByteBuffer.allocate(8 * memberIds.size());
        memberIds.stream().sorted(Long::compareUnsigned).forEach(bytes::putLong);
        return idFromSha1(bytes.array());
    }

    public static String text(long id) {
        return Long.toHexString(id);
    }

    /**
     * Parses an id.
     *
     * @throws NumberFormatException if it is not an unsigned 64-bit hexadecimal number
     */
    public static long parse(String text) {
        if (text.isEmpty() || text.length() > 16) {
            throw new NumberFormatException("no id: " + text);
        }
        return HexFormat.fromHexDigitsToLong(text);
    }

    private static StringBuilder joinSorted(Collection<String> peerUrls) {
        StringBuilder text = new StringBuilder();
        new TreeSet<>(peerUrls).forEach(text::append);
        return text;
    }

    private static long idFromSha1(byte[] input) {
        try {
            return ByteBuffer.wrap(MessageDigest.getInstance("SHA-1").digest(input)).getLong();
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-1", e);
        }
    }
}
