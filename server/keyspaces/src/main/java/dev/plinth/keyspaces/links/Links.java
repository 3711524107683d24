package dev.plinth.keyspaces.links;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.walio.io.Clock;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A member's links to all other members. A link is two connections, called <em>lanes</em>, that
 * carry the raft messages of all keyspaces. The links exist while a replica runs here. One thread
 * does all the work, and only it may call the methods, except for those whose comments say
 * otherwise.
 */
public final class Links {
    /**
     * What the links need.
     *
     * @param members returns the members of the main store, as far as this member knows
     * @param thread the links' one thread. It runs tasks in order, and never inside {@code execute}
     */
    public record Environment(
            Supplier<ClusterView> members,
            LinkDialer dialer,
            Executor thread,
            Clock clock,
            RandomGenerator random,
            Log log) {}

    /**
     * The timeouts and the buffer limit of the links.
     *
     * @param heartbeatNanos raft's tick
     * @param bytesMax the limit for the appends that wait to be sent. The received ones that wait
     *     for raft have a second limit of the same size
     */
    public record Settings(long heartbeatNanos, long electionNanos, long bytesMax) {}

    /**
     * Times as numbers of ticks.
     *
     * @param perSecond one second
     * @param electionTimeout the election timeout
     * @param longTimeout how long to wait for a handshake, and for a sign of life on the lane for
     *     bulk data
     */
    record Ticks(long perSecond, long electionTimeout, long longTimeout) {}

    private static final long SECOND_NANOS = 1_000_000_000L;

    /**
     * The maximum number of links to members that this one does not know. There must be a limit,
     * because whoever dials can claim any ID.
     */
    private static final int UNKNOWN_MEMBERS_MAX = 64;

    private final long localId;
    private final Environment environment;
    private final long tickNanos;
    private final Ticks ticks;
    private final LinkBufferLimit sendBufferLimit;
    private final LinkBufferLimit receiveBufferLimit;
    private final AtomicInteger runCounter;
    private final Map<Long, LinkedReplica> replicas = new LinkedHashMap<>();
    private final Map<Long, MemberLink> links = new LinkedHashMap<>();
    private @Nullable ClusterView lastMembers;
    private volatile LongConsumer onStartRequest = _ -> {};
    private volatile LongPredicate isCold = _ -> false;
    private boolean isClosed;

    /**
     * @param localId this member's ID in the main store
     */
    public Links(long localId, Settings settings, Environment environment) {
        this.localId = localId;
        this.environment = environment;
        this.tickNanos = Math.min(settings.heartbeatNanos(), SECOND_NANOS);
        long election = settings.electionNanos() / tickNanos;
        long second = SECOND_NANOS / tickNanos;
        this.ticks = new Ticks(second, election, Math.max(5 * second, 2 * election));
        this.sendBufferLimit = new LinkBufferLimit(settings.bytesMax());
        this.receiveBufferLimit = new LinkBufferLimit(settings.bytesMax());
        this.runCounter = new AtomicInteger(environment.random().nextInt());
    }

    /**
     * Makes a replica's transport. With this transport, an idle replica may stop its ticks and
     * heartbeats: see {@link Consensus#allowQuiescence}. Close an earlier transport of the same
     * keyspace first. Any thread may call this.
     */
    public LinkedReplica attach(
            long clusterId,
            long replicaId,
            MessageReceiver receiver,
            LinkedReplica.Snapshots snapshots,
            Log log) {
        return new LinkedReplica(this, clusterId, replicaId, receiver, snapshots, log);
    }

    /**
     * Sets the listener for {@linkplain LinkedReplica#setAwaited requests} of other members to
     * start a replica here. It receives the keyspace's cluster ID, and must not block. Any thread
     * may call this.
     */
    public void setStartRequestListener(LongConsumer listener) {
        onStartRequest = listener;
    }

    /**
     * Sets the test of whether a member's process is still warming up. The test is also asked about
     * this member. Any thread may call this.
     */
    public void setIsColdTest(LongPredicate isMemberCold) {
        isCold = isMemberCold;
    }

    /** Any thread may call this. */
    boolean isCold(long memberId) {
        return isCold.test(memberId);
    }

    /** Any thread may call this. */
    boolean isSelfCold() {
        return isCold(localId);
    }

    /** How often to call {@link #tick}. Do not make up for ticks that were missed. */
    public long tickNanos() {
        return tickNanos;
    }

    /** Sends signs of life, notices silence, and adds and removes links as the members change. */
    public void tick() {
        if (replicas.isEmpty()) {
            return;
        }
        updateLinksToMembers();
        links.values().forEach(MemberLink::tick);
        links.values().removeIf(MemberLink::isUnused);
    }

    /**
     * Takes a connection that another member has dialed. Call {@link LinkConnection#opened} next. A
     * member that this one does not know yet is accepted, because it may lead keyspaces already.
     *
     * @return null if it is refused
     */
    public @Nullable LinkConnection accept(long memberId, long sessionId, LinkLane lane) {
        ClusterView members = environment.members().get();
        boolean exceedsUnknownLimit =
                !links.containsKey(memberId)
                        && !members.members().containsKey(memberId)
                        && links.size() >= members.members().size() + UNKNOWN_MEMBERS_MAX;
        if (replicas.isEmpty()
                || memberId == localId
                || members.removedIds().contains(memberId)
                || exceedsUnknownLimit) {
            return null;
        }
        return linkTo(memberId).accept(sessionId, lane);
    }

    public boolean hasReplicas() {
        return !replicas.isEmpty();
    }

    /**
     * Size of the appends and proposals that count against the limits. Any thread may call this.
     */
    public long waitingBytes() {
        return sendBufferLimit.bytes() + receiveBufferLimit.bytes();
    }

    /** Ends all links for good. */
    public void close() {
        isClosed = true;
        replicas.clear();
        closeLinks();
    }

    private void closeLinks() {
        links.values().forEach(link -> link.close("no replica runs here"));
        links.clear();
        lastMembers = null;
    }

    private MemberLink linkTo(long memberId) {
        return links.computeIfAbsent(memberId, id -> new MemberLink(this, id, environment.log()));
    }

    private void updateLinksToMembers() {
        ClusterView members = environment.members().get();
        if (members.equals(lastMembers)) {
            return;
        }
        lastMembers = members;
        for (long id : members.removedIds()) {
            MemberLink gone = links.remove(id);
            if (gone != null) {
                gone.close("the member was removed");
            }
        }
        for (ClusterMember member : members.members().values()) {
            if (member.id() != localId) {
                linkTo(member.id()).setUrls(member.peerUrls());
            }
        }
    }

    void replicaStarted(LinkedReplica replica) {
        if (isClosed) {
            return;
        }
        LinkedReplica earlier = replicas.get(replica.clusterId());
        if (earlier != null) {
            replicaStopped(earlier);
        }
        replicas.put(replica.clusterId(), replica);
        forEachSession(session -> session.replicaStarted(replica));
        updateLinksToMembers();
    }

    /**
     * Asks the other members to start their replicas of this keyspace, because a client waits for
     * it.
     */
    void requestRemoteStarts(LinkedReplica replica) {
        forEachSession(session -> session.requestStartIfAwaited(replica));
    }

    /** Handles another member's request to start a keyspace's replica here. */
    void handleStartRequest(long clusterId) {
        if (!replicas.containsKey(clusterId)) {
            onStartRequest.accept(clusterId);
        }
    }

    void replicaStopped(LinkedReplica replica) {
        if (!replicas.remove(replica.clusterId(), replica)) {
            return;
        }
        if (replicas.isEmpty()) {
            closeLinks();
        } else {
            forEachSession(session -> session.replicaStopped(replica));
        }
    }

    private void forEachSession(Consumer<LinkSession> action) {
        for (MemberLink link : links.values()) {
            LinkSession session = link.session();
            if (session != null) {
                action.accept(session);
            }
        }
    }

    Iterable<LinkedReplica> replicas() {
        return replicas.values();
    }

    @Nullable LinkedReplica replica(long clusterId) {
        return replicas.get(clusterId);
    }

    /** Any thread may call this. */
    void execute(Runnable task) {
        environment.thread().execute(task);
    }

    /** Returns a number that identifies one start of a replica. Any thread may call this. */
    int newRunNumber() {
        return runCounter.incrementAndGet();
    }

    long newSessionId() {
        return environment.random().nextLong();
    }

    long localId() {
        return localId;
    }

    LinkDialer dialer() {
        return environment.dialer();
    }

    Clock clock() {
        return environment.clock();
    }

    Ticks ticks() {
        return ticks;
    }

    /** The limit for appends that wait to be sent. */
    LinkBufferLimit sendBufferLimit() {
        return sendBufferLimit;
    }

    /** The limit for received data that raft has not taken yet. */
    LinkBufferLimit receiveBufferLimit() {
        return receiveBufferLimit;
    }
}
