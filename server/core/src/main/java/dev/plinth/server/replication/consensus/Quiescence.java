package dev.plinth.server.replication.consensus;

import dev.plinth.raft.ConfState;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.ReplicationState;
import dev.plinth.server.state.cluster.Quorum;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a member of an idle raft group, which is a keyspace, may quiesce: stop its ticks and
 * heartbeats. Raft is safe with any clock, so a mistake here could only delay an election.
 *
 * <p>If the connected members have the whole log, the leader begins a <em>round</em>, and puts the
 * round's number into the heartbeats. An idle follower echoes the number and quiesces. The leader
 * quiesces when all connected followers have done so.
 *
 * <p>A member leaves the round on any other message, any waiting request and any change of the
 * connections. A leader then sends heartbeats again. A follower that then gets no heartbeats sends
 * the leader a <em>wake-up</em>, and campaigns if they still do not come.
 *
 * <p>A member also quiesces while it has neither a leader nor contact with a majority.
 *
 * <p>The round's number travels in the field {@code vote}, and a wake-up is a rejected heartbeat
 * response. Raft itself uses neither. Only for the raft loop, except where a method says so.
 */
final class Quiescence {
    /**
     * How many ticks the leader waits after a change before it begins a round. It needs one
     * heartbeat to find out which members can use Plinth's one-round-trip commits and reads, and a
     * second one to tell all members.
     */
    private static final int SETTLING_TICKS = 2;

    /**
     * After this many ticks without a heartbeat, a follower sends its leader a wake-up. A leader
     * that has woken together with the follower sends a heartbeat after one tick, and so gets no
     * wake-up.
     */
    private static final int WAKE_LEADER_TICKS = 2;

    private final RawNode node;
    private final long localId;
    private final StatusPublisher publisher;

    /** After this many ticks without a heartbeat, a follower sends all members a wake-up, once. */
    private final int wakeAllTicks;

    private final BooleanSupplier needsTicks;
    private final AtomicLong contactEpoch = new AtomicLong();

    /** The followers that have not echoed the number of this leader's round yet. */
    private final Set<Long> awaitedFollowers = new HashSet<>();

    private PeerTransport transport = PeerTransport.NONE;
    private volatile boolean isAllowed;
    private @Nullable Round round;
    private long roundsBegun;
    private @Nullable GroupState lastGroupState;
    private int settlingTicksLeft;
    private int silentTicks;

    /** Who belongs to the group, who leads it, and who is in contact. */
    private record GroupState(long term, long leaderId, ConfState members, long contactEpoch) {}

    private record Round(long number, long lastIndex, GroupState groupState) {}

    /**
     * Creates the rules for one group. They have no effect until {@link #allow}.
     *
     * @param needsTicks says whether a request waits at this member
     */
    Quiescence(
            RawNode node,
            StatusPublisher publisher,
            int electionTicks,
            BooleanSupplier needsTicks) {
        this.node = node;
        this.localId = node.basicStatus().id();
        this.publisher = publisher;
        this.wakeAllTicks = Math.max(WAKE_LEADER_TICKS + 1, electionTicks / 2);
        this.needsTicks = needsTicks;
    }

    void allow() {
        isAllowed = true;
    }

    /** Any thread. */
    boolean isAllowed() {
        return isAllowed;
    }

    void setTransport(PeerTransport peers) {
        transport = peers;
    }

    /**
     * Notes that a connection to another member has begun or ended. Any thread. This increments a
     * counter instead of queuing a command, so that a full inbox cannot lose it.
     */
    void contactChanged() {
        contactEpoch.incrementAndGet();
    }

    /** How often the connections have changed. Any thread. */
    long contactEpoch() {
        return contactEpoch.get();
    }

    /**
     * Whether this member may stop ticking until something wakes it. Call this at the end of each
     * turn of the raft loop.
     */
    boolean mayQuiesce() {
        if (publisher.status().leaderId() == 0) {
            return !hasMajorityInContact() && !needsTicks.getAsBoolean();
        }
        return currentRound() != null && awaitedFollowers.isEmpty();
    }

    /**
     * Returns the current round, or null. Ends the round first if something has happened since it
     * began.
     */
    private @Nullable Round currentRound() {
        Round current = round;
        if (current != null
                && (node.lastIndex() != current.lastIndex()
                        || !current.groupState().equals(groupState())
                        || !node.takesProposals()
                        || needsTicks.getAsBoolean())) {
            round = null;
        }
        return round;
    }

    private GroupState groupState() {
        return new GroupState(
                node.term(), publisher.status().leaderId(), publisher.members(), contactEpoch());
    }

    boolean isInContact(long id) {
        return id == localId || transport.connectedSinceNanos(id).isPresent();
    }

    /** Whether a member's process is still warming up. */
    boolean isCold(long id) {
        return transport.isCold(id);
    }

    private boolean hasMajorityInContact() {
        return Quorum.isMajority(publisher.members().voters(), this::isInContact);
    }

    /** Call this with each tick, after the progress is published and before messages leave. */
    void tick() {
        if (!isAllowed) {
            return;
        }
        long leaderId = publisher.status().leaderId();
        if (node.isLeader()) {
            beginRoundIfIdle();
        } else if (leaderId != 0 && leaderId != localId && ++silentTicks >= WAKE_LEADER_TICKS) {
            // A leader may hang while its connection stays open. So the other followers are woken
            // too, because they would not vote while they are quiescent.
            sendWakeUps(silentTicks == wakeAllTicks ? others() : Stream.of(leaderId));
        }
    }

    private void beginRoundIfIdle() {
        GroupState state = groupState();
        if (!state.equals(lastGroupState)) {
            lastGroupState = state;
            settlingTicksLeft = SETTLING_TICKS;
        }
        long last = node.lastIndex();
        boolean isQuiet = node.appliedIndex() == last && hasMajorityInContact();
        List<Long> followers = new ArrayList<>();
        for (Map.Entry<Long, ProgressStatus> member : publisher.progress().entrySet()) {
            if (!isInContact(member.getKey())) {
                continue;
            }
            isQuiet &= member.getValue().match() == last;
            if (member.getKey() != localId) {
                followers.add(member.getKey());
                if (member.getValue().state() != ReplicationState.REPLICATE) {
                    settlingTicksLeft = SETTLING_TICKS;
                }
            }
        }
        if (settlingTicksLeft > 0 || !isQuiet) {
            settlingTicksLeft = Math.max(0, settlingTicksLeft - 1);
            round = null;
        } else if (currentRound() == null) {
            round = new Round(++roundsBegun, last, state);
            awaitedFollowers.clear();
            awaitedFollowers.addAll(followers);
        }
    }

    /**
     * Wakes the other members when this leader steps down. They may be quiescent, and would get no
     * more heartbeats.
     */
    void leadershipLost() {
        if (isAllowed) {
            sendWakeUps(others());
        }
    }

    private Stream<Long> others() {
        ConfState members = publisher.members();
        return Stream.concat(members.voters().stream(), members.learners().stream())
                .filter(id -> id != localId);
    }

    private void sendWakeUps(Stream<Long> ids) {
        Message.Builder wakeUp = Message.of(MessageType.HEARTBEAT_RESP).from(localId).reject(true);
        transport.send(ids.map(id -> wakeUp.to(id).build()).toList());
    }

    /** Whether a heartbeat response only wakes this member, and is not for raft. */
    boolean isWakeUp(Message response) {
        return isAllowed && response.reject();
    }

    /**
     * Puts the round's number into the heartbeats and their responses, by replacing them in {@code
     * messages}. Other messages end the round.
     */
    void stampOutgoing(List<Message> messages) {
        for (int i = 0; round != null && i < messages.size(); i++) {
            Message message = messages.get(i);
            if (isAppendAck(message)) {
                continue;
            }
            Round current = currentRound();
            if (current != null && mayCarryRound(message, current.groupState().leaderId())) {
                messages.set(i, message.toBuilder().vote(current.number()).build());
            } else {
                round = null;
            }
        }
    }

    private boolean mayCarryRound(Message message, long leaderId) {
        boolean isHeartbeat =
                leaderId == localId
                        ? message.type() == MessageType.HEARTBEAT
                        : message.type() == MessageType.HEARTBEAT_RESP && message.to() == leaderId;
        // A heartbeat with a context confirms a read, so the group is not idle.
        return isHeartbeat && message.context().isEmpty();
    }

    /**
     * Whether a message confirms an append. A confirmation that says nothing new is only sent at
     * the next tick, so it may come after the start of a round, and must not end it.
     */
    private static boolean isAppendAck(Message message) {
        return message.type() == MessageType.APP_RESP && !message.reject();
    }

    /**
     * Call this after raft has seen a message.
     *
     * @param epoch the {@link #contactEpoch} when the message arrived; its sender may be gone by
     *     now
     */
    void received(Message message, long epoch) {
        if (!isAllowed) {
            return;
        }
        MessageType type = message.type();
        boolean isOfThisTerm = message.term() == node.term();
        if (isOfThisTerm && (type == MessageType.HEARTBEAT || type == MessageType.APP)) {
            silentTicks = 0;
        }
        Round current = round;
        // The field vote has the round's number, or 0 if the message is not part of a round.
        if (message.vote() == 0 || !isOfThisTerm) {
            round = isAppendAck(message) ? current : null;
        } else if (type == MessageType.HEARTBEAT) {
            var state = new GroupState(node.term(), message.from(), publisher.members(), epoch);
            round = new Round(message.vote(), node.lastIndex(), state);
            awaitedFollowers.clear();
        } else if (current != null && current.number() == message.vote()) {
            awaitedFollowers.remove(message.from());
        }
    }
}
