package dev.plinth.server.state.cluster;

import com.google.gson.stream.JsonReader;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.raft.ConfChange;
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
import java.util.concurrent.CopyOnWriteArrayList;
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
    private static final byte[] REMOVED = utf8("removed");

    private final long localId;
    private final long clusterId;
    private final long learnersMax;
    private final Log log;
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
    private Backend backend;
    private volatile ClusterView view = ClusterView.EMPTY;

    /**
     * Creates an instance without members; {@link #load} reads them.
     *
     * @param learnersMax maximum number of learners that can be added
     */
    public Membership(Backend backend, long localId, long clusterId, long learnersMax, Log log) {
        this.backend = backend;
        this.localId = localId;
        this.clusterId = clusterId;
        this.learnersMax = learnersMax;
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

    /** Switches to the members in another database, after a snapshot from the leader. */
    public void load(Backend other) {
        backend = other;
        load();
        listeners.forEach(Runnable::run);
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
            view = view.withRemoved(MemberIds.parse(new String(key, StandardCharsets.US_ASCII)));
        }
    }

    /** Returns the reason for rejecting the change; null if it is allowed. */
    public @Nullable RefusedException validate(ConfChange change) {
        ClusterView current = view;
        long id = change.nodeId();
        if (current.removedIds().contains(id)) {
            return RefusedException.of(EtcdError.MEMBER_NOT_FOUND);
        }
        ClusterMember known = current.members().get(id);
        return switch (change.type()) {
            case ADD_NODE, ADD_LEARNER_NODE -> validateAdd(current, known, parseContext(change));
            case REMOVE_NODE -> validateRemoval(current, known);
            case UPDATE_NODE -> {
                if (known == null) {
                    yield RefusedException.of(EtcdError.MEMBER_NOT_FOUND);
                }
                yield isAnyUrlTaken(current, id, parseContext(change).member().peerUrls())
                        ? RefusedException.of(EtcdError.PEER_URL_EXISTS)
                        : null;
            }
        };
    }

    /**
     * Refuses to remove an unknown member or the last voter: without voters, raft would fail on
     * every member. The member that accepted the request may have checked it before another removal
     * took effect, so it is checked again here.
     */
    private static @Nullable RefusedException validateRemoval(
            ClusterView current, @Nullable ClusterMember known) {
        if (known == null) {
            return RefusedException.of(EtcdError.MEMBER_NOT_FOUND);
        }
        return current.confState().voters().equals(List.of(known.id()))
                ? RefusedException.of(EtcdError.NOT_ENOUGH_STARTED_MEMBERS)
                : null;
    }

    private @Nullable RefusedException validateAdd(
            ClusterView current, @Nullable ClusterMember known, MemberJson.Change change) {
        if (change.isPromotion()) {
            if (known == null) {
                return RefusedException.of(EtcdError.MEMBER_NOT_FOUND);
            }
            return known.isLearner() ? null : RefusedException.of(EtcdError.MEMBER_NOT_LEARNER);
        }
        if (known != null) {
            return RefusedException.of(EtcdError.MEMBER_EXISTS);
        }
        if (isAnyUrlTaken(current, /* exceptId= */ 0, change.member().peerUrls())) {
            return RefusedException.of(EtcdError.PEER_URL_EXISTS);
        }
        return change.member().isLearner() && current.learnerCount() >= learnersMax
                ? RefusedException.of(EtcdError.TOO_MANY_LEARNERS)
                : null;
    }

    /** Whether any member except {@code exceptId} has one of these URLs; 0 excludes none. */
    private static boolean isAnyUrlTaken(ClusterView current, long exceptId, List<String> urls) {
        return current.members().values().stream()
                .filter(member -> member.id() != exceptId)
                .anyMatch(member -> member.peerUrls().stream().anyMatch(urls::contains));
    }

    /**
     * Applies a change that {@link #validate} has accepted. Call this only while the apply loop
     * applies the change's log entry.
     */
    public void apply(ConfChange change) {
        long id = change.nodeId();
        switch (change.type()) {
            case ADD_NODE, ADD_LEARNER_NODE -> {
                MemberJson.Change context = parseContext(change);
                if (context.isPromotion()) {
                    promote(id);
                } else {
                    add(context.member());
                }
            }
            case REMOVE_NODE -> remove(id);
            case UPDATE_NODE -> update(id, parseContext(change).member().peerUrls());
        }
        backend.put(
                SchemaBucket.META,
                MetaKeys.confState(),
                ConfStateJson.write(view.confState()).getBytes(StandardCharsets.US_ASCII));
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
        ClusterMember old = requireMember(id);
        store(
                new ClusterMember(
                        id, old.name(), old.peerUrls(), old.clientUrls(), /* isLearner= */ false));
        logWithIds().info("promote member", "promoted-member-id", MemberIds.text(id));
    }

    private void update(long id, List<String> peerUrls) {
        ClusterMember old = requireMember(id);
        store(new ClusterMember(id, old.name(), peerUrls, old.clientUrls(), old.isLearner()));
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
        backend.delete(SchemaBucket.MEMBERS, utf8(MemberIds.text(id)));
        backend.put(SchemaBucket.MEMBERS_REMOVED, utf8(MemberIds.text(id)), REMOVED);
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
                            + ", which the cluster does not know");
        }
        ClusterMember member =
                new ClusterMember(memberId, name, old.peerUrls(), clientUrls, old.isLearner());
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
        backend.put(
                SchemaBucket.MEMBERS,
                utf8(MemberIds.text(member.id())),
                MemberJson.write(member).getBytes(StandardCharsets.UTF_8));
        listeners.forEach(Runnable::run);
    }

    private ClusterMember requireMember(long id) {
        ClusterMember member = view.members().get(id);
        if (member == null) {
            throw new IllegalStateException("no member " + MemberIds.text(id));
        }
        return member;
    }

    /** Parses the JSON in the field {@code context} of a change, which describes the member. */
    private static MemberJson.Change parseContext(ConfChange change) {
        var bytes = change.context();
        if (bytes == null) {
            throw new IllegalStateException(
                    "conf change of member " + MemberIds.text(change.nodeId()) + " has no context");
        }
        MemberJson.Change read = MemberJson.read(bytes.toArray());
        if (read.member().id() != change.nodeId()) {
            throw new IllegalStateException(
                    "conf change of member %s has the context of member %s"
                            .formatted(
                                    MemberIds.text(change.nodeId()),
                                    MemberIds.text(read.member().id())));
        }
        return read;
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
