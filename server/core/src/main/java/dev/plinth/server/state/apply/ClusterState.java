package dev.plinth.server.state.apply;

import java.util.List;

/**
 * The cluster's attributes that log entries can change: its version, a downgrade, and the names and
 * client URLs of its members.
 *
 * <p>Entries up to the consistent index are replayed with {@code persist} set to false, because the
 * database already contains them and only the memory needs an update. Only the apply loop calls
 * this.
 */
public interface ClusterState {
    /** Sets the version that the cluster has agreed on, such as {@code 3.7.0}. */
    void setClusterVersion(String version, boolean persist);

    /**
     * Sets the attributes that a member has published. If the member was removed, this logs a
     * warning and does nothing. If it never existed, the process ends.
     */
    void setMemberAttributes(long memberId, String name, List<String> clientUrls, boolean persist);

    /** Starts a downgrade ({@code enabled}) or ends it. */
    void setDowngrade(boolean enabled, String targetVersion, boolean persist);

    /** Stores a row that only Plinth reads. */
    void setRow(ClusterRow row);
}
