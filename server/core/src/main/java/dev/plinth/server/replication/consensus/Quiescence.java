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
 * <p>If the connected members have the whole log, the leader numbers its heartbeats with a
 * <em>round</em>. An idle follower returns the number and quiesces. The leader quiesces when all of
 * them have. Any other message, any waiting request and any change of the connections ends the
 * round for the member that sees it. The others learn of it in the ordinary way: a leader sends
 * heartbeats again, and a follower that gets none <em>calls</em> for them, and campaigns if they
 * still do not come.
 *
 * <p>A member also quiesces while it has neither a leader nor contact with a majority.
 *
 * <p>The round travels in the field {@code vote}, and a call is a rejected heartbeat response. Raft
 * itself uses neither. Only for the raft loop, except where a method says so.
 */
final class Quiescence {
    /**
     * How many ticks the leader waits after a change before it begins a round. One heartbeat finds
     * out which members can commit and read in one round trip, and the next one tells all members.
     */
    private static final int SETTLING_TICKS = 2;

    /**
     * After this many ticks without a heartbeat, a follower calls its leader. A leader that has
     * woken together with the follower sends a heartbeat after one tick, and so is not called.
     */
    private static final int CALL_TICKS = 2;

    private final RawNode node;
    private final long localId;
    private final StatusPublisher publisher;

    /** After this many ticks without a heartbeat, a follower calls all members, once. */
    private final int callAllTicks;

    private final BooleanSupplier needsTicks;
    private final AtomicLong contactEpoch = new AtomicLong();

    /** The followers that have not returned this leader's round yet. */
    private final Set<Long> awaited = new HashSet<>();

    private PeerTransport transport = PeerTransport.NONE;
    private volatile boolean isAllowed;
    private @Nullable Round round;
    private long roundsBegun;
    private @Nullable Circumstances settled;
    private int settlingTicks;
    private int silentTicks;

    /** Who belongs to the group, who leads it, and who is in contact. */
    private record Circumstances(long term, long leaderId, ConfState members, long contactEpoch) {}

    private record Round(long number, long lastIndex, Circumstances circumstances) {}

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
        this.callAllTicks = Math.max(CALL_TICKS + 1, electionTicks / 2);
        this.needsTicks = needsTicks;
    }

    void allow() {
        isAllowed = true;
    }

    /** Any thread. */
    boolean isAllowed() {
        return isAllowed;
    }

    void connect(PeerTransport peers) {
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

    /** Whether this member needs no tick until its next turn. Call this at the end of a turn. */
    boolean holds() {
        if (publisher.status().leaderId() == 0) {
            return !hasMajorityInContact() && !needsTicks.getAsBoolean();
        }
        return currentRound() != null && awaited.isEmpty();
    }

    /**
     * Returns the current round, or null. Ends the round first if something has happened since it
     * began.
     */
    private @Nullable Round currentRound() {
        Round begun = round;
        if (begun != null
                && (node.lastIndex() != begun.lastIndex()
                        || !begun.circumstances().equals(circumstances())
                        || !node.takesProposals()
                        || needsTicks.getAsBoolean())) {
            round = null;
        }
        return round;
    }

    private Circumstances circumstances() {
        return new Circumstances(
                node.term(), publisher.status().leaderId(), publisher.members(), contactEpoch());
    }

    boolean isInContact(long id) {
        return id == localId || transport.connectedSinceNanos(id).isPresent();
    }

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
            offerRound();
        } else if (leaderId != 0 && leaderId != localId && ++silentTicks >= CALL_TICKS) {
            // A leader may hang while its connection stays open. So the other followers are woken
            // too, because they would not vote while they are quiescent.
            call(silentTicks == callAllTicks ? others() : Stream.of(leaderId));
        }
    }

    private void offerRound() {
        Circumstances now = circumstances();
        if (!now.equals(settled)) {
            settled = now;
            settlingTicks = SETTLING_TICKS;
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
                    settlingTicks = SETTLING_TICKS;
                }
            }
        }
        if (settlingTicks > 0 || !isQuiet) {
            settlingTicks = Math.max(0, settlingTicks - 1);
            round = null;
        } else if (currentRound() == null) {
            round = new Round(++roundsBegun, last, now);
            awaited.clear();
            awaited.addAll(followers);
        }
    }

    /**
     * Wakes the other members when this leader steps down. They may be quiescent, and would get no
     * more heartbeats.
     */
    void leadershipLost() {
        if (isAllowed) {
            call(others());
        }
    }

    private Stream<Long> others() {
        ConfState members = publisher.members();
        return Stream.concat(members.voters().stream(), members.learners().stream())
                .filter(id -> id != localId);
    }

    private void call(Stream<Long> ids) {
        Message.Builder call = Message.of(MessageType.HEARTBEAT_RESP).from(localId).reject(true);
        transport.send(ids.map(id -> call.to(id).build()).toList());
    }

    /** Whether a heartbeat response only wakes this member, and is not for raft. */
    boolean isCall(Message response) {
        return isAllowed && response.reject();
    }

    /**
     * Puts the round's number into the heartbeats and their responses, by replacing them in {@code
     * messages}. Other messages end the round.
     */
    void sending(List<Message> messages) {
        for (int i = 0; round != null && i < messages.size(); i++) {
            Message message = messages.get(i);
            if (isConfirmation(message)) {
                continue;
            }
            Round current = currentRound();
            if (current != null && carriesRound(message, current.circumstances().leaderId())) {
                messages.set(i, message.toBuilder().vote(current.number()).build());
            } else {
                round = null;
            }
        }
    }

    private boolean carriesRound(Message message, long leaderId) {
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
    private static boolean isConfirmation(Message message) {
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
        Round begun = round;
        // The field vote has the round's number, or 0 if the message is not part of a round.
        if (message.vote() == 0 || !isOfThisTerm) {
            round = isConfirmation(message) ? begun : null;
        } else if (type == MessageType.HEARTBEAT) {
            var now = new Circumstances(node.term(), message.from(), publisher.members(), epoch);
            round = new Round(message.vote(), node.lastIndex(), now);
            awaited.clear();
        } else if (begun != null && begun.number() == message.vote()) {
            awaited.remove(message.from());
        }
    }
}
