package dev.plinth.keyspaces.links;

import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a {@link LinkSession} with another member open, and knows which replicas run there. A
 * session is two connections, called <em>lanes</em>: the bulk lane opens first, and the small lane
 * second. Both members dial, because only a refused connection shows that the other process has
 * ended. If both succeed, they keep the session dialed by the member with the lower ID. Only for
 * the thread of {@link Links}.
 */
final class MemberLink {
    /** A replica at the other member. {@code run} changes each time that the replica starts. */
    record RemoteReplica(long replicaId, int run) {}

    private final Links links;
    private final long memberId;
    private final Log log;

    /** The remote replicas that the current session has announced, by cluster ID. */
    private final Map<Long, RemoteReplica> confirmed = new HashMap<>();

    /** The remote replicas that only earlier sessions have announced. They may still run. */
    private final Map<Long, RemoteReplica> unconfirmed = new HashMap<>();

    private List<String> urls = List.of();
    private int urlIndex;
    private @Nullable LinkSession current;
    private boolean isCurrentOutgoing;

    /** The session that this member has dialed, while it is being opened. */
    private @Nullable LinkSession openingOutgoing;

    /** The session that the other member has dialed, while it is being opened. */
    private @Nullable LinkSession openingIncoming;

    /** Ticks since the last session, or since this link was made. */
    private long downTicks;

    private boolean isClosed;

    MemberLink(Links links, long memberId, Log log) {
        this.links = links;
        this.memberId = memberId;
        this.log = log.with("remote-peer-id", MemberIds.text(memberId));
    }

    /** Any thread may call this. */
    long memberId() {
        return memberId;
    }

    @Nullable LinkSession session() {
        return current;
    }

    /** Whether there is nothing to dial, to serve or to report. */
    boolean isUnused() {
        return urls.isEmpty()
                && current == null
                && openingIncoming == null
                && unconfirmed.isEmpty();
    }

    void setUrls(List<String> newUrls) {
        if (!newUrls.equals(urls)) {
            urls = newUrls;
            urlIndex = 0;
            dial();
        }
    }

    private void dial() {
        if (current == null
                && openingOutgoing == null
                && openingIncoming == null
                && !urls.isEmpty()
                && !isClosed) {
            LinkSession session = new LinkSession(links, this, links.newSessionId());
            openingOutgoing = session;
            dial(session.connection(LinkLane.BULK));
        }
    }

    private void dial(LinkConnection connection) {
        if (urls.isEmpty()) {
            connection.closed("the member has no URL");
        } else {
            links.dialer().dial(urls.get(urlIndex), connection);
        }
    }

    /**
     * Takes a connection that the other member has dialed. Returns null for a second lane whose
     * first lane is gone.
     */
    @Nullable LinkConnection accept(long sessionId, LinkLane lane) {
        if (lane == LinkLane.BULK) {
            LinkSession earlier = openingIncoming;
            openingIncoming = new LinkSession(links, this, sessionId);
            if (earlier != null) {
                earlier.close("the member has dialed again");
            }
        }
        return openingIncoming != null && openingIncoming.id() == sessionId
                ? openingIncoming.connection(lane)
                : null;
    }

    /**
     * Dials the second lane, now that the first is open. Because of that order, a session is
     * complete at both ends before its first frame.
     */
    void firstLaneOpened(LinkSession session) {
        if (session.equals(openingOutgoing)) {
            dial(session.connection(LinkLane.SMALL));
        }
    }

    /** Makes a session the current one, now that both of its lanes are open. */
    void opened(LinkSession session) {
        boolean isOutgoing = session.equals(openingOutgoing);
        boolean isOutgoingPreferred = Long.compareUnsigned(links.localId(), memberId) < 0;
        LinkSession earlier = current;
        // If each member has dialed one of the two sessions, keep the one that the member with the
        // lower ID has dialed.
        if (earlier != null
                && isOutgoing != isCurrentOutgoing
                && isOutgoing != isOutgoingPreferred) {
            session.close("both members have dialed");
            return;
        }
        if (earlier != null) {
            current = null;
            unconfirmAll();
            earlier.close("replaced");
        } else {
            log.info("established the link for keyspaces");
        }
        if (isOutgoing) {
            openingOutgoing = null;
        } else {
            openingIncoming = null;
        }
        current = session;
        isCurrentOutgoing = isOutgoing;
        downTicks = 0;
        session.begin();
    }

    void closed(LinkSession session, String reason) {
        if (session.equals(current)) {
            current = null;
            unconfirmAll();
            if (!isClosed) {
                log.warn("lost the link for keyspaces", "error", reason);
            }
            // If the session has not even lasted a tick, leave the dialing to the next tick, so
            // that failures do not cause a busy loop.
            if (session.hasLastedATick()) {
                dial();
            }
        } else if (session.equals(openingOutgoing)) {
            openingOutgoing = null;
            urlIndex = urls.isEmpty() ? 0 : (urlIndex + 1) % urls.size();
            log.debug("failed to open the link for keyspaces", "error", reason);
        } else if (session.equals(openingIncoming)) {
            openingIncoming = null;
        }
    }

    private void unconfirmAll() {
        unconfirmed.putAll(confirmed);
        confirmed.clear();
    }

    void tick() {
        for (LinkSession session : Arrays.asList(current, openingOutgoing, openingIncoming)) {
            if (session != null && !session.isClosed()) {
                session.tick();
            }
        }
        if (current != null) {
            return;
        }
        downTicks++;
        Links.Ticks limits = links.ticks();
        if (downTicks >= limits.electionTimeout()) {
            reportUnconfirmedAsEnded();
        }
        // After an election timeout, one attempt per second is enough, because a member that starts
        // or gets its first replica dials this one.
        if (downTicks <= limits.electionTimeout() || downTicks % limits.perSecond() == 0) {
            dial();
        }
    }

    @Nullable RemoteReplica confirmedRemote(long clusterId) {
        return confirmed.get(clusterId);
    }

    /**
     * Notes that a replica runs at the other member. If an earlier run of it was known, that run is
     * reported as ended.
     */
    void markPresent(long clusterId, RemoteReplica remote) {
        unconfirmed.remove(clusterId, remote);
        markAbsent(clusterId);
        confirmed.put(clusterId, remote);
    }

    void markAbsent(long clusterId) {
        reportEnded(clusterId, unconfirmed.remove(clusterId));
        reportEnded(clusterId, confirmed.remove(clusterId));
    }

    /** Notes that an attempt to dial has shown that no replica runs at the member's address. */
    void dialFoundNoReplicas() {
        if (current == null) {
            reportUnconfirmedAsEnded();
        }
    }

    /** Tells the local replicas that the {@link #unconfirmed} remote replicas have ended. */
    void reportUnconfirmedAsEnded() {
        unconfirmed.forEach(this::reportEnded);
        unconfirmed.clear();
    }

    private void reportEnded(long clusterId, @Nullable RemoteReplica remote) {
        LinkedReplica replica = links.replica(clusterId);
        if (remote != null && replica != null) {
            replica.remoteReplicaStopped(remote.replicaId());
        }
    }

    void close(String reason) {
        isClosed = true;
        for (LinkSession session : Arrays.asList(current, openingOutgoing, openingIncoming)) {
            if (session != null) {
                session.close(reason);
            }
        }
        reportUnconfirmedAsEnded();
    }
}
