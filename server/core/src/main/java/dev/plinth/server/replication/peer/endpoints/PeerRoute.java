package dev.plinth.server.replication.peer.endpoints;

import dev.plinth.server.routes.Access;
import dev.plinth.server.routes.Route;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * All paths of the peer port and who may use them. {@link PeerRouter} finds endpoints through this
 * table, so paths that are not in it do not work. {@code Route.enabledBy} names the flag that
 * enables a path. A {@code CONFIRMED} request only has an effect if the affected member confirms it
 * at its own URL.
 */
public enum PeerRoute {
    /** Single raft messages, one per request. */
    PIPELINE(Route.to(Access.MEMBER, "/raft")),
    /** A stream of raft messages, as an endless response. */
    STREAM(Route.to(Access.MEMBER, "/raft/stream/*")),
    /** Receives a snapshot for this member. */
    SNAPSHOT(Route.to(Access.MEMBER, "/raft/snapshot")),
    /** Tells whether the member is alive. */
    PROBING(Route.to(Access.ANYBODY, "/raft/probing")),
    /** The members of the cluster. */
    MEMBERS(Route.to(Access.ANYBODY, "/members")),
    /** A hash of the keys and values. */
    HASH(Route.to(Access.ANYBODY, HashEndpoint.PATH)),
    /** Promotes a learner to a voter, for a client of another member. */
    PROMOTE(Route.to(Access.ROOT, PromotionEndpoint.PREFIX + "*")),
    /** The versions of this member and of the cluster. */
    VERSION(Route.to(Access.ANYBODY, "/version")),
    /** Whether a downgrade is in progress. */
    DOWNGRADE(Route.to(Access.ANYBODY, "/downgrade/enabled")),
    /** Renews a lease, for a client of another member. */
    LEASES(Route.to(Access.ANYBODY, "/leases")),
    /** The remaining time and the keys of a lease, for a client of another member. */
    LEASES_INTERNAL(Route.to(Access.ANYBODY, "/leases/internal")),
    /**
     * The connections that carry all keyspaces' raft messages, and each keyspace's own peer paths.
     */
    KEYSPACES(Route.to(Access.ANYBODY, "/plinth/keyspaces/*")),
    /**
     * This member's report for the other members' stewards, which are the controllers that repair
     * and maintain the cluster.
     */
    STATE(Route.to(Access.ANYBODY, "/plinth/state")),

    /** Whether this member can have keyspaces, and the state of its replica of one keyspace. */
    CATALOG(Route.to(Access.ANYBODY, "/plinth/catalog")),
    /** Which replicas of keyspaces run here, lead, and have caught up. */
    REPLICAS(Route.to(Access.ANYBODY, "/plinth/replicas")),
    /** Whether this member wants to be repaired. */
    REPAIR(Route.enabledBy("auto-repair", Access.ANYBODY, "/plinth/members/repair")),
    /** Lets a damaged member rejoin with a new id. */
    REJOIN(Route.enabledBy("auto-repair", Access.CONFIRMED, "/plinth/members/rejoin")),
    /** Makes a repaired member a voter again. */
    VOTE(Route.enabledBy("auto-repair", Access.CONFIRMED, "/plinth/members/vote/*")),
    /**
     * The report of this member's autopilot, which does routine maintenance, for the other members.
     */
    AUTOPILOT(Route.enabledBy("autopilot", Access.ANYBODY, "/plinth/autopilot")),
    /** This member's report as a pod of a StatefulSet, for the other members. */
    POD(Route.enabledBy("stateful-set", Access.ANYBODY, "/plinth/pod"));

    private static final List<PeerRoute> ALL = List.of(values());

    @SuppressWarnings("ImmutableEnumChecker") // a record with an immutable list
    private final Route route;

    PeerRoute(Route route) {
        this.route = route;
    }

    /** The paths and who may use them. */
    public Route route() {
        return route;
    }

    /** The route for a request's path; null if there is none. */
    public static @Nullable PeerRoute of(String path) {
        for (PeerRoute candidate : ALL) {
            if (candidate.route.matches(path)) {
                return candidate;
            }
        }
        return null;
    }
}
