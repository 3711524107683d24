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
 * session is two connections, called <em>lanes</em>. Both members dial, because only a refused
 * connection shows that the other process has ended. If both succeed, the session that the member
 * with the lower ID has dialed stays. Only for the thread of {@link Links}.
 */
final class MemberLink {
    /** One start of a replica at the other member. */
    record Remote(long replicaId, int run) {}

    private final Links links;
    private final long memberId;
    private final Log log;

    /** The remote replicas that the current session has announced, by cluster ID. */
    private final Map<Long, Remote> confirmed = new HashMap<>();

    /** The remote replicas that only earlier sessions have announced. They may still run. */
    private final Map<Long, Remote> unconfirmed = new HashMap<>();

    private List<String> urls = List.of();
    private int urlIndex;
    private @Nullable LinkSession current;
    private boolean isCurrentDialed;

    /** The session that this member has dialed, while it is being opened. */
    private @Nullable LinkSession dialed;

    /** The session that the other member has dialed, while it is being opened. */
    private @Nullable LinkSession accepted;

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
        return urls.isEmpty() && current == null && accepted == null && unconfirmed.isEmpty();
    }

    void setUrls(List<String> newUrls) {
        if (!newUrls.equals(urls)) {
            urls = newUrls;
            urlIndex = 0;
            dial();
        }
    }

    private void dial() {
        if (current == null && dialed == null && accepted == null && !urls.isEmpty() && !isClosed) {
            LinkSession session = new LinkSession(links, this, links.newSessionId());
            dialed = session;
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
            LinkSession earlier = accepted;
            accepted = new LinkSession(links, this, sessionId);
            if (earlier != null) {
                earlier.close("the member has dialed again");
            }
        }
        return accepted != null && accepted.id() == sessionId ? accepted.connection(lane) : null;
    }

    /**
     * Dials the second lane, now that the first is open. Because of that order, a session is
     * complete at both ends before its first frame.
     */
    void halfOpened(LinkSession session) {
        if (session.equals(dialed)) {
            dial(session.connection(LinkLane.SMALL));
        }
    }

    /** Makes a session the current one, now that both of its lanes are open. */
    void opened(LinkSession session) {
        boolean isDialed = session.equals(dialed);
        boolean isOursPreferred = Long.compareUnsigned(links.localId(), memberId) < 0;
        LinkSession earlier = current;
        if (earlier != null && isDialed != isCurrentDialed && isDialed != isOursPreferred) {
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
        if (isDialed) {
            dialed = null;
        } else {
            accepted = null;
        }
        current = session;
        isCurrentDialed = isDialed;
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
            // After a shorter session, the next tick dials, so that failures do not cause a busy
            // loop.
            if (session.hasLastedATick()) {
                dial();
            }
        } else if (session.equals(dialed)) {
            dialed = null;
            urlIndex = urls.isEmpty() ? 0 : (urlIndex + 1) % urls.size();
            log.debug("failed to open the link for keyspaces", "error", reason);
        } else if (session.equals(accepted)) {
            accepted = null;
        }
    }

    private void unconfirmAll() {
        unconfirmed.putAll(confirmed);
        confirmed.clear();
    }

    void tick() {
        for (LinkSession session : Arrays.asList(current, dialed, accepted)) {
            if (session != null && !session.isClosed()) {
                session.tick();
            }
        }
        if (current != null) {
            return;
        }
        downTicks++;
        Links.Ticks limits = links.ticks();
        if (downTicks >= limits.election()) {
            endUnconfirmed();
        }
        // After an election timeout, one attempt per second is enough, because a member that starts
        // or gets its first replica dials this one.
        if (downTicks <= limits.election() || downTicks % limits.second() == 0) {
            dial();
        }
    }

    @Nullable Remote confirmedRemote(long clusterId) {
        return confirmed.get(clusterId);
    }

    /**
     * Notes that a replica runs at the other member. If another start of it was known, that one is
     * reported as ended.
     */
    void present(long clusterId, Remote remote) {
        unconfirmed.remove(clusterId, remote);
        absent(clusterId);
        confirmed.put(clusterId, remote);
    }

    void absent(long clusterId) {
        reportEnded(clusterId, unconfirmed.remove(clusterId));
        reportEnded(clusterId, confirmed.remove(clusterId));
    }

    /** Notes that an attempt to dial has shown that no replica runs at the member's address. */
    void foundEmpty() {
        if (current == null) {
            endUnconfirmed();
        }
    }

    /** Tells the local replicas that the {@link #unconfirmed} remote replicas have ended. */
    void endUnconfirmed() {
        unconfirmed.forEach(this::reportEnded);
        unconfirmed.clear();
    }

    private void reportEnded(long clusterId, @Nullable Remote remote) {
        LinkedReplica replica = links.replica(clusterId);
        if (remote != null && replica != null) {
            replica.ended(remote.replicaId());
        }
    }

    void close(String reason) {
        isClosed = true;
        for (LinkSession session : Arrays.asList(current, dialed, accepted)) {
            if (session != null) {
                session.close(reason);
            }
        }
        endUnconfirmed();
    }
}
