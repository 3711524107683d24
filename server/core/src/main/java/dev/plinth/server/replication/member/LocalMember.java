package dev.plinth.server.replication.member;

import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.cluster.ClusterMember;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the services can ask of the member that they run in.
 *
 * <p>Any thread may call these methods, and all of them return immediately. This interface
 * separates the services from the consensus loops, so tests can run the services on a member
 * without a log. The real member overrides the default methods that return a fixed value.
 */
public interface LocalMember {
    long memberId();

    long clusterId();

    /** Current raft term, 0 before the first one. */
    long raftTerm();

    /** The leader's id, as far as this member knows; 0 if there is none. */
    long leaderId();

    /**
     * Whether there is a leader, or it was lost so recently that an ordinary election will bring
     * the next one. Requests wait for it in the meantime, so none should be refused.
     */
    boolean expectsLeader();

    /** When this member last lost a leader, as monotonic time; Long.MIN_VALUE if never. */
    default long lastLeaderLossNanos() {
        return Long.MIN_VALUE;
    }

    /** Whether this member has no vote. */
    boolean isLearner();

    /**
     * Describes the damaged page that keeps this member from taking writes; null if there is none.
     */
    default @Nullable String damage() {
        return null;
    }

    /** How far this member's disk is behind. */
    default DiskStatus disk() {
        return DiskStatus.working(/* unstoredBytesMax= */ 0);
    }

    /**
     * How many more voters can fail before the cluster loses its quorum; negative if it has none.
     * This is an upper limit: another voter counts if it is connected, whatever its disk does.
     *
     * @param hasStalledDisk whether to leave this member out
     */
    default int spareVoters(boolean hasStalledDisk) {
        return 0;
    }

    /**
     * Sets what runs at each tick while this member {@linkplain DiskStatus#isStuck is stuck}. It
     * runs on the raft loop, and must not block.
     */
    default void whileStuck(Runnable action) {}

    /** Whether this member's process is still warming up. That takes a bounded time. */
    default boolean isCold() {
        return false;
    }

    /**
     * Whether clients that can choose should still use another member, because this one is warming
     * up and a voter that has warmed up is connected. Once this has returned false while there was
     * a leader, it stays false. So members that start together do not lose their clients to the
     * first that becomes warm.
     */
    default boolean defersToWarmVoter() {
        return false;
    }

    long committedIndex();

    /**
     * On the leader, the index of the last entry that any member may have applied. A follower can
     * learn of a commit before the leader does. On other members, this is the commit index.
     */
    default long visibleIndex() {
        return committedIndex();
    }

    /**
     * On the leader, the index of the entry that is about to revoke this lease; 0 if there is none.
     */
    default long revocationIndex(long lease) {
        return 0;
    }

    long appliedIndex();

    /** The version that this member announces, such as {@code 3.7.1}. */
    String serverVersion();

    /**
     * Whether this process has not completed its take-over, so that the old one may return with its
     * own flags. Until then, the member must do nothing because of its flags that outlasts it. Too
     * slow for the path of every call.
     */
    default boolean isProvisional() {
        return false;
    }

    /**
     * The version from which a leader decides the cluster version. That is {@link #serverVersion},
     * except that a provisional member gives the version that changes nothing.
     */
    default String versionForLeader() {
        return serverVersion();
    }

    /** Whether the member announces this version. Too slow for the path of every call. */
    default boolean runsAs(CompatVersion version) {
        return serverVersion().startsWith(version.majorMinor() + ".");
    }

    /**
     * Whether the response to a keys-only read includes each key's lease. In etcd 3.7, it does not.
     */
    default boolean showsLeasesOfKeys() {
        return !runsAs(CompatVersion.V3_7);
    }

    /** The highest version that this member can run as without a restart. */
    default String highestVersion() {
        return serverVersion();
    }

    /** The cluster version, such as {@code 3.7.0}; null until the cluster has agreed on one. */
    @Nullable String clusterVersion();

    /** Version of the database schema, such as {@code 3.7.0}; null if unknown. */
    @Nullable String storageVersion();

    /** The target version of a downgrade in progress; null if there is none. */
    @Nullable String downgradeTarget();

    /** All members, sorted by id (unsigned). */
    List<ClusterMember> members();

    /** Returns a new request id. No other request of this or any other member has the same one. */
    long nextRequestId();

    /**
     * Proposes an entry.
     *
     * <p>Fails with {@link EtcdError#TOO_MANY_REQUESTS} if applying is too far behind committing,
     * with {@link EtcdError#SENT_AWAY} if the disk is, with a timeout error if there is no result
     * within the request timeout, or with {@link EtcdError#STOPPED}. The caller must check the
     * entry's size.
     */
    void propose(Proposal proposal);

    /**
     * Calls {@link BarrierCallback#passed} when everything that was committed before this call is
     * applied here. This makes a read linearizable.
     *
     * <p>If there is nothing to wait for, it may pass on the calling thread.
     */
    void readBarrier(BarrierCallback barrier);

    /**
     * Passes when the applied index has reached {@code index}. Fails with {@link
     * EtcdError#TIMEOUT_WAITING_APPLIED} after {@code timeoutNanos}.
     */
    void awaitApplied(long index, long timeoutNanos, BarrierCallback barrier);

    /**
     * Passes if this member is the leader, and a majority confirms that no newer leader existed
     * half an election timeout ago. Fails otherwise.
     */
    void ensureLeadership(BarrierCallback barrier);
}
