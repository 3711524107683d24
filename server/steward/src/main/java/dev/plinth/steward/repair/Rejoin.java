package dev.plinth.steward.repair;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import dev.plinth.server.boot.extension.StartPlan;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.RejoinMark;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.steward.rules.Joiner;
import dev.plinth.steward.rules.LoggedCondition;
import dev.plinth.steward.survey.Peers;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Reports;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongFunction;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Repairs a member that finds damaged files at its start. The member asks the others, one after
 * another, to remove it and add it again with a new id. Only after they have agreed does it move
 * its files aside, without deleting them. So a refusal loses nothing.
 */
public final class Rejoin implements Joiner {
    /** The response to most requests while this member waits for its repair. */
    public static final String REFUSAL = "this member is being repaired";

    /**
     * This member keeps asking for this multiple of the request timeout. It is more than one, so
     * that there is time for an election.
     */
    private static final int TIMEOUT_FACTOR = 2;

    private static final long PAUSE_NANOS = 200_000_000L;
    private static final String DAMAGED_SUFFIX = ".damaged-";
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);

    /**
     * Why the member asks.
     *
     * @param damage names the file and the location
     * @param planIfRefused how the member starts if the repair is refused; null if it cannot start
     *     then
     * @param isRemoved whether the cluster has told this process of its removal
     */
    public record Cause(String damage, @Nullable StartPlan planIfRefused, boolean isRemoved) {}

    private final Cause cause;
    private final List<String> otherUrls;
    private final List<String> ownUrls;
    private final Peers peers;
    private final Disk disk;
    private final DataDir dir;
    private final Clock clock;
    private final Log log;
    private final Report.Damaged report;
    private final long timeoutNanos;
    private volatile long deadlineNanos;
    private final LoggedCondition removedButNotAdded;

    /** The URLs of the members that have said that they will not add this one. */
    private final Set<String> refusingUrls = new HashSet<>();

    /** How many members have been asked for the member list since the deadline. */
    private int membershipChecksAfterDeadline;

    private @Nullable CompletableFuture<Peers.@Nullable Response> pendingCall;
    private long nextCallNanos;
    private int callCount;
    private String lastFailureReason = "nobody answers";

    /**
     * Whether {@link #lastFailureReason} comes from a healthy member. If so, the less informative
     * {@link #REFUSAL} of another damaged member does not replace it.
     */
    private boolean isReasonFromHealthyMember;

    /**
     * Whether this member was a learner before the repair. Null until the first list of members has
     * arrived, which is before any request for a repair.
     */
    private volatile @Nullable Boolean wasLearner;

    /** This member's id in the first list; 0 if it had none. */
    private volatile long formerId;

    /**
     * Whether this member is known to be removed, for example because a list of members lacks its
     * former id. The old files are of no use to the cluster then.
     */
    private volatile boolean isRemoved;

    /**
     * @param otherUrls the peer URLs of the other members
     */
    public Rejoin(
            Cause cause,
            List<String> otherUrls,
            Peers peers,
            ServerConfig config,
            Disk disk,
            DataDir dir,
            Clock clock,
            RandomGenerator random,
            Log log) {
        this.cause = cause;
        this.otherUrls = otherUrls;
        this.isRemoved = cause.isRemoved();
        this.removedButNotAdded =
                new LoggedCondition(
                        "the cluster has removed this member, and has not added it again yet",
                        log::warn);
        this.ownUrls = ListenUrl.texts(config.cluster().advertisePeer());
        this.peers = peers;
        this.disk = disk;
        this.dir = dir;
        this.clock = clock;
        this.log = log;
        this.report = new Report.Damaged(random.nextLong(1, Long.MAX_VALUE));
        this.nextCallNanos = clock.monotonicNanos();
        this.timeoutNanos = TIMEOUT_FACTOR * config.raft().requestTimeoutNanos();
        this.deadlineNanos = nextCallNanos + timeoutNanos;
        log.error(
                "found damaged files; asking the other members for help", "error", cause.damage());
    }

    @Override
    public Report report() {
        return report;
    }

    /** Takes the next step. Returns how to start the member, or null while the repair goes on. */
    @Override
    public @Nullable StartPlan turn() throws StartException {
        if (otherUrls.isEmpty()) {
            return giveUp("--initial-cluster names no other member");
        }
        long now = clock.monotonicNanos();
        String url = otherUrls.get(callCount % otherUrls.size());
        // If the time is up: extend it, check for a late removal, or give up.
        if (pendingCall == null && deadlineNanos - now <= PAUSE_NANOS) {
            if (isRemoved && mayBeAdded()) {
                removedButNotAdded.setReason(lastFailureReason);
                refusingUrls.clear();
                deadlineNanos = now + timeoutNanos;
            } else if (!isRemoved
                    && formerId != 0
                    && membershipChecksAfterDeadline < otherUrls.size()) {
                // The last request may have timed out between the removal and the addition.
                membershipChecksAfterDeadline++;
                pendingCall = checkMembership(url).thenApply(_ -> null);
            } else {
                return giveUp(lastFailureReason);
            }
        }
        if (pendingCall == null && now - nextCallNanos >= 0) {
            pendingCall = askForRepair(url);
        }
        if (pendingCall == null || !pendingCall.isDone()) {
            return null;
        }
        Peers.Response response =
                pendingCall.isCompletedExceptionally() ? null : pendingCall.join();
        pendingCall = null;
        callCount++;
        nextCallNanos = now + PAUSE_NANOS;
        return response == null ? null : handleResponse(url, response);
    }

    /**
     * Whether some member may still add this one. Whoever has removed this member will add it
     * again, even after a long wait for a quorum.
     */
    private boolean mayBeAdded() {
        return !refusingUrls.containsAll(otherUrls);
    }

    @Override
    public CompletableFuture<?> nextTurn(LongFunction<CompletableFuture<?>> timer) {
        return pendingCall != null
                ? pendingCall
                : timer.apply(nextCallNanos - clock.monotonicNanos());
    }

    /**
     * Fetches another member's list of members, and notes this member's role and whether it is
     * removed. Completes with the response.
     */
    private CompletableFuture<Peers.Response> checkMembership(String url) {
        return peers.send(url, PeerRoute.MEMBERS, /* body= */ null, Reports.TIMEOUT_NANOS)
                .thenCompose(listing -> confirmRole(url, listing))
                .thenApply(listing -> {
                    if (listing.status() == 200) {
                        noteOwnEntry(selfIn(listing));
                    }
                    return listing;
                });
    }

    /**
     * If a list shows this member as a learner, asks for a list that a quorum confirms. A lagging
     * member may still list a voter as the learner that it once was. If this member believed that,
     * it would stay a learner after the repair.
     */
    private CompletableFuture<Peers.Response> confirmRole(String url, Peers.Response listing) {
        ClusterMember self = wasLearner == null && listing.status() == 200 ? selfIn(listing) : null;
        if (self == null || !self.isLearner()) {
            return CompletableFuture.completedFuture(listing);
        }
        // Releases up to 0.4.0 do not know this request, and respond with 400. Then the first list
        // must do.
        return request(url, Repairs.LIST_REQUEST)
                .thenApply(current -> current.status() == 400 ? listing : current);
    }

    private @Nullable ClusterMember selfIn(Peers.Response listing) {
        return RepairRules.findByPeerUrls(MemberJson.readList(listing.text()), ownUrls);
    }

    private CompletableFuture<Peers.Response> request(String url, String body) {
        long left = Math.max(1, deadlineNanos - clock.monotonicNanos());
        return peers.send(url, PeerRoute.REJOIN, body, left);
    }

    /**
     * Notes this member's role and id from the first list, and from every list whether it has been
     * removed.
     *
     * @param self this member's entry in the list; null if the list has none
     */
    private void noteOwnEntry(@Nullable ClusterMember self) {
        long id = self == null ? 0 : self.id();
        if (wasLearner == null) {
            wasLearner = storeOrRecallWasLearner(self);
            formerId = id;
        }
        if (id == 0 || id != formerId) {
            isRemoved = true;
        }
    }

    /**
     * Returns whether this member was a learner, and keeps the answer in a mark file. The cluster
     * forgets the role when a repair removes the member, so a later attempt reads it from that
     * file.
     */
    private boolean storeOrRecallWasLearner(@Nullable ClusterMember self) {
        MarkFile learnerMark = MarkFile.ofDamagedLearner(disk, dir);
        try {
            if (self != null && !self.isLearner()) {
                learnerMark.clear();
            } else if (self != null && !self.name().isEmpty()) {
                // A learner without a name was added by an earlier attempt at this repair, and says
                // nothing about the former role.
                learnerMark.set(cause.damage());
            }
            return learnerMark.isSet();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private CompletableFuture<Peers.@Nullable Response> askForRepair(String url) {
        JsonObject body = new JsonObject();
        body.add("peerURLs", new Gson().toJsonTree(ownUrls));
        return checkMembership(url)
                .thenCompose(listing -> {
                    if (listing.status() != 200) {
                        return CompletableFuture.completedFuture(listing);
                    }
                    return request(url, body.toString());
                });
    }

    /**
     * Handles the response to a request for a repair. Returns how to start the member; null to keep
     * asking.
     */
    private @Nullable StartPlan handleResponse(String url, Peers.Response response)
            throws StartException {
        if (response.status() == 404 || response.text().startsWith(Repairs.UNKNOWN_MEMBER_PREFIX)) {
            refusingUrls.add(url);
        }
        if (response.status() == 200) {
            try {
                return join(
                        MemberIds.parse(response.clusterId()),
                        MemberJson.readList(response.text()));
            } catch (IllegalArgumentException e) {
                lastFailureReason = url + ": " + e.getMessage();
            }
        } else if (response.status() == 404) {
            lastFailureReason = url + " does not run with --auto-repair or --autopilot";
        } else if (!(isReasonFromHealthyMember && response.text().equals(REFUSAL))) {
            isReasonFromHealthyMember = !response.text().equals(REFUSAL);
            lastFailureReason = url + ": " + response.text();
        }
        return null;
    }

    private StartPlan join(long clusterId, List<ClusterMember> members) throws StartException {
        ClusterMember self = RepairRules.findByPeerUrls(members, ownUrls);
        if (self == null) {
            return giveUp("the response lacks this member");
        }
        try {
            // If the process dies after this, the next start continues the repair.
            new RejoinMark(disk, dir).set(Boolean.TRUE.equals(wasLearner), cause.damage());
            String suffix = DAMAGED_SUFFIX + TIME.format(Instant.ofEpochMilli(clock.wallMillis()));
            putAside(dir.wal(), suffix);
            putAside(dir.snap(), suffix);
            MarkFile.ofDamage(disk, dir).clear();
            MarkFile.ofDamagedLearner(disk, dir).clear();
        } catch (IOException e) {
            throw new StartException("cannot put damaged files aside: " + e.getMessage(), e);
        }
        log.warn(
                "rejoining the cluster as a new member",
                "local-member-id",
                MemberIds.text(self.id()),
                "cluster-id",
                MemberIds.text(clusterId));
        return new StartPlan(
                new ClusterPlan(
                        new WalMetadata(self.id(), clusterId),
                        /* initialMembers= */ List.of(),
                        members),
                /* forcesNewCluster= */ false);
    }

    /**
     * Returns the plan for starting with the damaged files, or throws if the member cannot run on
     * them.
     */
    private StartPlan giveUp(String reason) throws StartException {
        String message =
                ("%s; not repaired, the files are as they were: %s; the data may be on this disk"
                                + " alone: see \"Damaged files\" in docs/operate/troubleshooting.md")
                        .formatted(cause.damage(), reason);
        if (cause.planIfRefused() == null) {
            throw new StartException(message);
        }
        log.error("going on with damaged files", "error", message);
        return cause.planIfRefused();
    }

    private void putAside(Path folder, String suffix) throws IOException {
        if (!disk.exists(folder)) {
            return;
        }
        for (String name : disk.list(folder)) {
            // Skip the keyspaces' folder. Each keyspace moves its own log aside, and could not
            // delete that log if the folder were renamed.
            if (!name.contains(DAMAGED_SUFFIX) && !name.equals("keyspaces")) {
                disk.rename(folder.resolve(name), folder.resolve(name + suffix));
                log.warn("moved a file aside", "path", folder.resolve(name + suffix).toString());
            }
        }
        disk.syncDirectory(folder);
    }
}
