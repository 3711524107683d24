package dev.plinth.server.state.cluster;

import com.google.gson.stream.JsonReader;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.Snapshot;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.apply.ClusterRow;
import dev.plinth.server.state.apply.ClusterState;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.text.JsonStrings;
import java.io.IOException;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The cluster's members, version and other common attributes, in memory and in the database's
 * buckets {@code members}, {@code members_removed} and {@code cluster}.
 *
 * <p>Only the apply loop changes them, while it applies an entry. If the database already contains
 * an entry's effects, {@code persist} is false and only the memory changes. Any thread may read
 * {@link #view}. The id of a removed member can never be added again.
 */
public final class Membership implements ClusterState {
    private static final byte[] VERSION_KEY = utf8("clusterVersion");
    private static final byte[] DOWNGRADE_KEY = utf8("downgrade");

    private final long localId;
    private final long clusterId;
    private final LearnerLimit limit;
    private final Log log;
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
    private Backend backend;
    private volatile ClusterView view = ClusterView.EMPTY;
    private boolean hasDisputedEntry;
    private boolean needsSnapshot;

    /**
     * Creates an instance without members; {@link #load} reads them.
     *
     * @param learnersMax this member's {@code --max-learners}
     */
    public Membership(Backend backend, long localId, long clusterId, long learnersMax, Log log) {
        this.backend = backend;
        this.localId = localId;
        this.clusterId = clusterId;
        this.limit = new LearnerLimit(localId, learnersMax);
        this.log = log;
    }

    public ClusterView view() {
        return view;
    }

    /**
     * Adds a listener, which runs on the apply loop and must not block. It is called when a member
     * is added, changed or removed, or has published its attributes, when the cluster version is
     * set, and when a leader's snapshot has replaced the database.
     */
    public void onChange(Runnable listener) {
        listeners.add(listener);
    }

    /** This member's {@code --max-learners}. */
    public long learnersMax() {
        return limit.learnersMax();
    }

    public long localId() {
        return localId;
    }

    /** Whether the cluster has removed this member. */
    public boolean isRemoved() {
        return view.removedIds().contains(localId);
    }

    public long clusterId() {
        return clusterId;
    }

    /** Switches to the members of a leader's snapshot, and corrects its database by them. */
    public void load(Backend received, Snapshot snapshot) {
        backend = received;
        correct(RaftMembers.inSnapshot(readStored(received), snapshot));
        listeners.forEach(Runnable::run);
    }

    /**
     * Takes the members that raft has at the database's last entry. Where the database differs,
     * this corrects it durably.
     */
    public void correct(RaftMembers members) {
        ClusterView right = members.view();
        MemberRows.correct(backend, right, logWithIds());
        view = right;
        members.refusedLearners().forEach(limit::rememberRefused);
        if (members.hasDisputedAddition()) {
            markDisputedLog();
        }
    }

    /** Sets how to tell whether a member, given by its ID, is known to run etcd. */
    public void setRunsEtcd(LongPredicate runsEtcd) {
        limit.setRunsEtcd(runsEtcd);
    }

    /** Tells a member that joins which members the cluster has now. */
    public void setListedAtJoin(List<ClusterMember> members) {
        limit.setListedAtJoin(members);
    }

    /**
     * Records that etcd or an older Plinth might apply the current entry differently. From then on,
     * this member sends new members a snapshot, so that they do not replay it.
     */
    @Override
    public void markDisputedEntry() {
        hasDisputedEntry = true;
    }

    /** Whether {@link #markDisputedEntry} was called. Only for the apply loop. */
    public boolean hasDisputedEntry() {
        return hasDisputedEntry;
    }

    /**
     * Asks for a snapshot. etcd sends new members the entries since the last one, and etcd 3.5 also
     * replays the additions among them at each of its starts.
     */
    @Override
    public void markDisputedLog() {
        if (limitsLearners()) {
            markDisputedEntry();
            needsSnapshot = true;
        }
    }

    /**
     * Call this at a start with applied entries, because nothing records whether one was disputed.
     */
    public void presumeDisputedEntry() {
        if (limitsLearners()) {
            markDisputedEntry();
        }
    }

    /** This is false in a keyspace, whose learners no version limits, and which has no etcd. */
    private boolean limitsLearners() {
        return limit.learnersMax() < Long.MAX_VALUE;
    }

    /** Whether a snapshot has become necessary since the last call. Only for the apply loop. */
    public boolean takeSnapshotRequest() {
        boolean wasRequested = needsSnapshot;
        needsSnapshot = false;
        return wasRequested;
    }

    /**
     * Reads the members from the database.
     *
     * @throws IllegalStateException if a record is invalid
     */
    public void load() {
        view = read(backend);
    }

    private Log logWithIds() {
        return log.with(
                "cluster-id",
                MemberIds.text(clusterId),
                "local-member-id",
                MemberIds.text(localId));
    }

    /** Logs the members and the version that a restart has found. */
    public void logRecovered() {
        for (ClusterMember member : view.members().values()) {
            logWithIds()
                    .info(
                            "recovered/added member from store",
                            "recovered-remote-peer-id",
                            MemberIds.text(member.id()),
                            "recovered-remote-peer-urls",
                            member.peerUrls(),
                            "recovered-remote-peer-is-learner",
                            member.isLearner());
        }
        String version = view.version();
        if (version != null) {
            log.info("set cluster version from store", "cluster-version", majorMinor(version));
        }
    }

    /**
     * Reads the members of any database.
     *
     * @throws IllegalStateException if a record is invalid
     */
    public static ClusterView read(Backend backend) {
        ClusterViewBuilder loaded = new ClusterViewBuilder();
        backend.forEach(SchemaBucket.MEMBERS, (key, value) -> loaded.addMember(key, value));
        backend.forEach(SchemaBucket.MEMBERS_REMOVED, (key, _) -> loaded.addRemoved(key));
        byte[] version = backend.get(SchemaBucket.CLUSTER, VERSION_KEY);
        byte[] downgrade = backend.get(SchemaBucket.CLUSTER, DOWNGRADE_KEY);
        ClusterView result = loaded.view;
        if (version != null && version.length > 0) {
            result = result.withVersion(new String(version, StandardCharsets.US_ASCII));
        }
        if (downgrade != null) {
            result = result.withDowngrade(downgradeTarget(downgrade));
        }
        return result;
    }

    /** Reads all that a database says about the members. */
    public static RaftMembers.Stored readStored(Backend backend) {
        return new RaftMembers.Stored(
                read(backend),
                ConfStateJson.read(backend.get(SchemaBucket.META, MetaKeys.confState())),
                backend.consistentIndex());
    }

    private static final class ClusterViewBuilder {
        private ClusterView view = ClusterView.EMPTY;

        void addMember(byte[] key, byte[] value) {
            ClusterMember member = MemberJson.read(value).member();
            String id = new String(key, StandardCharsets.US_ASCII);
            if (member.id() != MemberIds.parse(id)) {
                throw new IllegalStateException(
                        "database: member under key "
                                + id
                                + " has id "
                                + MemberIds.text(member.id()));
            }
            view = view.withMember(member);
        }

        void addRemoved(byte[] key) {
            view =
                    view.withRemoved(
                            Set.of(MemberIds.parse(new String(key, StandardCharsets.US_ASCII))));
        }
    }

    /**
     * Returns the reason for rejecting a committed change; null if it is allowed. Call this only
     * while the apply loop applies the change's log entry.
     */
    public @Nullable RefusedException validate(ConfChange change) {
        if (change.type() == ConfChangeType.ADD_NODE && ChangeRules.context(change).isPromotion()) {
            addIfWronglyRefused(change.nodeId());
        }
        EtcdError refusal = ChangeRules.refusal(view, change);
        if (refusal == null
                && ChangeRules.lacksLimit(change)
                && !limit.admits(change.nodeId(), view)) {
            refusal = EtcdError.TOO_MANY_LEARNERS;
        }
        if (refusal == EtcdError.TOO_MANY_LEARNERS) {
            limit.rememberRefused(ChangeRules.context(change).member());
            markDisputedLog();
        } else if (refusal == null && change.type() == ConfChangeType.ADD_LEARNER_NODE) {
            if (view.learnerCount() > 0) {
                markDisputedLog();
            }
        } else if (change.type() == ConfChangeType.REMOVE_NODE) {
            var _ = limit.takeRefused(change.nodeId());
        }
        return refusal == null ? null : RefusedException.of(refusal);
    }

    /**
     * Adds a learner that this member has refused. Call this when an entry shows that the leader
     * has accepted it.
     */
    private void addIfWronglyRefused(long id) {
        ClusterMember learner = limit.takeRefused(id);
        if (learner != null && !view.members().containsKey(id) && !view.removedIds().contains(id)) {
            add(learner);
            MemberRows.putConfState(backend, view);
        }
    }

    /**
     * Applies a change that {@link #validate} has accepted. Call this only while the apply loop
     * applies the change's log entry.
     */
    public void apply(ConfChange change) {
        long id = change.nodeId();
        switch (change.type()) {
            case ADD_NODE, ADD_LEARNER_NODE -> {
                MemberJson.Change context = ChangeRules.context(change);
                if (context.isPromotion()) {
                    promote(id);
                } else {
                    add(context.member());
                }
            }
            case REMOVE_NODE -> remove(id);
            case UPDATE_NODE -> update(id, ChangeRules.context(change).member().peerUrls());
        }
        MemberRows.putConfState(backend, view);
    }

    private void add(ClusterMember member) {
        store(member);
        logWithIds()
                .info(
                        "added member",
                        "added-peer-id",
                        MemberIds.text(member.id()),
                        "added-peer-peer-urls",
                        member.peerUrls(),
                        "added-peer-is-learner",
                        member.isLearner());
    }

    private void promote(long id) {
        store(requireMember(id).withRole(/* isLearner= */ false));
        logWithIds().info("promote member", "promoted-member-id", MemberIds.text(id));
    }

    private void update(long id, List<String> peerUrls) {
        ClusterMember old = requireMember(id);
        store(old.withPeerUrls(peerUrls));
        logWithIds()
                .info(
                        "updated member",
                        "updated-remote-peer-id",
                        MemberIds.text(id),
                        "updated-remote-peer-urls",
                        peerUrls,
                        "updated-remote-peer-is-learner",
                        old.isLearner());
    }

    private void remove(long id) {
        ClusterMember old = requireMember(id);
        view = view.withoutMember(id);
        MemberRows.remove(backend, id);
        listeners.forEach(Runnable::run);
        logWithIds()
                .info(
                        "removed member",
                        "removed-remote-peer-id",
                        MemberIds.text(id),
                        "removed-remote-peer-urls",
                        old.peerUrls(),
                        "removed-remote-peer-is-learner",
                        old.isLearner());
    }

    @Override
    public void setMemberAttributes(
            long memberId, String name, List<String> clientUrls, boolean persist) {
        addIfWronglyRefused(memberId);
        ClusterMember old = view.members().get(memberId);
        if (old == null) {
            if (view.removedIds().contains(memberId)) {
                logWithIds()
                        .warn(
                                "skipped attributes update of removed member",
                                "updated-peer-id",
                                MemberIds.text(memberId));
                return;
            }
            throw new IllegalStateException(
                    "attributes of member "
                            + MemberIds.text(memberId)
                            + ", which the cluster does not know. This member may have refused its"
                            + " addition because of --max-learners. Remove this member from the cluster,"
                            + " and add it again with an empty data directory");
        }
        ClusterMember member = old.withAttributes(name, clientUrls);
        if (persist) {
            store(member);
        } else {
            view = view.withMember(member);
        }
    }

    @Override
    public void setRow(ClusterRow row) {
        row.writeTo(backend);
    }

    @Override
    public void setClusterVersion(String version, boolean persist) {
        String old = view.version();
        view = view.withVersion(version);
        if (persist) {
            backend.put(SchemaBucket.CLUSTER, VERSION_KEY, utf8(version));
        }
        if (old == null) {
            logWithIds()
                    .info("set initial cluster version", "cluster-version", majorMinor(version));
        } else if (!old.equals(version)) {
            logWithIds()
                    .info(
                            "updated cluster version",
                            "from",
                            majorMinor(old),
                            "to",
                            majorMinor(version));
        }
        log.info("enabled capabilities for version", "cluster-version", majorMinor(version));
        listeners.forEach(Runnable::run);
    }

    @Override
    public void setDowngrade(boolean enabled, String targetVersion, boolean persist) {
        view = view.withDowngrade(enabled ? targetVersion : null);
        if (persist) {
            StringBuilder json = new StringBuilder("{\"target-version\":");
            JsonStrings.appendAsGo(json, enabled ? targetVersion : "");
            json.append(",\"enabled\":").append(enabled).append('}');
            backend.put(SchemaBucket.CLUSTER, DOWNGRADE_KEY, utf8(json.toString()));
        }
        if (enabled) {
            log.info(
                    "The server is ready to downgrade",
                    "target-version",
                    targetVersion,
                    "cluster-id",
                    MemberIds.text(clusterId));
        }
    }

    private void store(ClusterMember member) {
        view = view.withMember(member);
        MemberRows.put(backend, member);
        listeners.forEach(Runnable::run);
    }

    private ClusterMember requireMember(long id) {
        ClusterMember member = view.members().get(id);
        if (member == null) {
            throw new IllegalStateException("no member " + MemberIds.text(id));
        }
        return member;
    }

    private static @Nullable String downgradeTarget(byte[] json) {
        try (JsonReader in =
                new JsonReader(new StringReader(new String(json, StandardCharsets.UTF_8)))) {
            String target = "";
            boolean isEnabled = false;
            in.beginObject();
            while (in.hasNext()) {
                switch (in.nextName()) {
                    case "target-version" -> target = in.nextString();
                    case "enabled" -> isEnabled = in.nextBoolean();
                    default -> in.skipValue();
                }
            }
            in.endObject();
            return isEnabled ? target : null;
        } catch (IOException | IllegalStateException e) {
            throw new IllegalStateException("database: unreadable record cluster/downgrade", e);
        }
    }

    private static String majorMinor(String version) {
        int last = version.lastIndexOf('.');
        return last < 0 ? version : version.substring(0, last);
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
