package dev.plinth.server.state.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.membershippb.ClusterMemberAttrSetRequest;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.server.state.auth.AuthNames;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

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

    /**
     * Records that another program might apply the current entry differently, so that no new member
     * should replay it. Without members, there is nothing to do.
     */
    default void markDisputedEntry() {}

    /**
     * Like {@link #markDisputedEntry}, for all entries so far, and also for an etcd that later
     * starts on this member's files. This costs a checkpoint.
     */
    default void markDisputedLog() {}

    /** What a member publishes about itself at each start. */
    record Attributes(String name, List<String> clientUrls) {
        /**
         * Returns the last attributes that each member has published in some entries, by its ID.
         *
         * @throws IllegalStateException if no version could have written one of the entries
         */
        public static Map<Long, Attributes> lastIn(List<Entry> entries) {
            Map<Long, Attributes> found = new HashMap<>();
            EntryReader reader = new EntryReader();
            for (Entry entry : entries) {
                if (entry.type() != EntryType.NORMAL || entry.dataLength() == 0) {
                    continue;
                }
                V2Request v2 =
                        V2Request.find(
                                reader, entry.dataArray(), entry.dataOffset(), entry.dataLength());
                if (v2 instanceof V2Request.MemberAttributes set) {
                    found.put(set.memberId(), new Attributes(set.name(), set.clientUrls()));
                } else if (v2 == null
                        && reader.requestField()
                                == InternalRaftRequest.CLUSTER_MEMBER_ATTR_SET_FIELD_NUMBER) {
                    ClusterMemberAttrSetRequest set = parse(reader, entry);
                    found.put(
                            set.getMemberID(),
                            new Attributes(
                                    AuthNames.readable(set.getMemberAttributes().getName()),
                                    set.getMemberAttributes().getClientUrlsList()));
                }
            }
            return found;
        }

        private static ClusterMemberAttrSetRequest parse(EntryReader reader, Entry entry) {
            try {
                return AuthNames.parse(
                        ClusterMemberAttrSetRequest.getDefaultInstance(), reader.body());
            } catch (InvalidProtocolBufferException e) {
                throw new IllegalStateException("attributes in entry " + entry.index(), e);
            }
        }
    }
}
