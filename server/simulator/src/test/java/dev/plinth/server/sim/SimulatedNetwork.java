package dev.plinth.server.sim;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.WireForm;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.sim.availability.ColdPeriods;
import dev.plinth.server.sim.files.EtcdMessages;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSink.IncomingDatabase;
import dev.plinth.server.state.snapshot.SnapshotSource;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntConsumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Carries encoded raft messages and snapshot databases between members. It delays, loses,
 * duplicates and reorders them, and drops everything across a partition.
 *
 * <p>Proposals that a follower forwards are never duplicated: members talk over connections that
 * keep the order and repeat nothing, and raft cannot tell a duplicate from a second proposal.
 */
public final class SimulatedNetwork {
    private static final int BYTES_PER_MICRO = 50;

    /** Longest time that a message waits in the sending process. */
    private static final long OUT_QUEUE_NANOS = 200_000;

    /** Longest time that a resumed process takes to read a connection. */
    private static final long RESUME_NANOS = 1_000_000;

    /**
     * A member closes a connection that was silent for this long and loses the data in it. The
     * simulation does so for proposals only, since raft cannot tell a late one from a new one.
     * Other messages arrive anyway, because raft must tolerate late ones.
     */
    private static final long READ_TIMEOUT_NANOS = 5 * SimulationOptions.SECOND;

    /** A sender's queue is bounded. It drops entries that would wait longer for a slow link. */
    private static final long LINK_QUEUE_NANOS_MAX = 8 * SimulationOptions.SECOND;

    /** A slot for a member. Several members may use it, one after the other. */
    interface Slot {
        /** Number of the current process; changes with each restart. */
        int life();

        /** Runs work on the member unless that process has ended. An exception ends the member. */
        void run(int life, Work work);

        /** Runs an action now or, if the process is paused, when it resumes. */
        void whenAwake(Runnable action);

        /** Whether the process was not paused at a time, which must be now or shortly before. */
        boolean wasAwakeAt(long nanos);

        /** Whether its database may have a damaged page. */
        boolean isDamageExpected();

        /** Called before the running member gets a message. Returns what it gets. */
        Message receiving(Message message);
    }

    public interface Work {
        void run() throws IOException;
    }

    /** One process of a member, as the network sees it. */
    private static final class Connected {
        private final int life;
        private final MessageReceiver receiver;
        private final SnapshotSource states;
        private final SnapshotSink sink;

        /** Removed members, which it no longer talks to. May include itself. */
        private Set<Long> removed = Set.of();

        Connected(int life, MessageReceiver receiver, SnapshotSource states, SnapshotSink sink) {
            this.life = life;
            this.receiver = receiver;
            this.states = states;
            this.sink = sink;
        }
    }

    private static final long REDIAL_NANOS = 100 * SimulationOptions.MILLI;
    private static final long TOLD_REMOVED_NANOS = 1_000_000_000L;

    /** One in this many snapshots is announced with the index that raft has in memory. */
    private static final int OLDER_SNAPSHOT_ODDS = 4;

    /** One in this many lost messages makes the sender believe that the receiver has ended. */
    private static final int WRONGLY_ENDED_ODDS = 8;

    private final Timeline time;
    private final RandomGenerator random;
    private final SimulationOptions options;
    private final Map<Long, Integer> slotOfMember = new TreeMap<>();
    private final Slot[] slots;
    private final @Nullable Connected[] connected;
    private final ColdPeriods coldPeriods;
    private final boolean[][] cut;
    private final long[][] lastArrival;
    private final long[][] silentUntil;
    private final int[][] slowness;
    private final SlowLink[][] slowLinks;

    /** When a link has carried the entries that were sent so far, and when they arrive. */
    private final long[][] entriesSent;

    private final long[][] entriesArrived;

    /** When the last entries arrive that were sent before their link held up entries. */
    private final long[][] earlierEntriesArrived;

    /** When a member has read the backlog that another one sent during a pause. */
    private final long[][] backlogRead;

    private final List<Trigger> triggers = new ArrayList<>();
    private final Set<Transfer> snapshotsUnderWay = new HashSet<>();
    private boolean isFaulty = true;
    private int snapshots;
    private IntConsumer onSnapshotReceived = _ -> {};

    /** A snapshot on its way. A sender has at most one for each receiver. */
    private record Transfer(int from, long member) {}

    public SimulatedNetwork(Timeline time, SimulationOptions options, Slot[] slots) {
        this.time = time;
        this.options = options;
        this.random = SimulationOptions.generator(options.seed(), 1);
        this.slots = slots;
        this.connected = new Connected[slots.length];
        this.coldPeriods = new ColdPeriods(time, options, slots.length);
        this.cut = new boolean[slots.length][slots.length];
        this.lastArrival = new long[slots.length][slots.length];
        this.silentUntil = new long[slots.length][slots.length];
        this.backlogRead = new long[slots.length][slots.length];
        this.slowness = new int[slots.length][slots.length];
        this.slowLinks = new SlowLink[slots.length][slots.length];
        this.entriesSent = new long[slots.length][slots.length];
        this.entriesArrived = new long[slots.length][slots.length];
        this.earlierEntriesArrived = new long[slots.length][slots.length];
        for (SlowLink[] row : slowLinks) {
            Arrays.fill(row, SlowLink.NONE);
        }
        for (int[] row : slowness) {
            Arrays.setAll(row, _ -> options.slowness(random));
        }
    }

    /** Assigns a slot to a member, in place of the previous one. */
    void assign(int slot, long memberId) {
        slotOfMember.values().removeIf(other -> other == slot);
        slotOfMember.put(memberId, slot);
    }

    ColdPeriods coldPeriods() {
        return coldPeriods;
    }

    /** Number of snapshot databases that arrived. */
    int snapshots() {
        return snapshots;
    }

    /**
     * Runs an action soon after the next message of a type was sent, with the slot of the sender.
     */
    void onceSent(MessageType type, IntConsumer action) {
        triggers.add(new Trigger(type, action));
    }

    /** Sets what runs when a slot has the database of a snapshot, before raft hears of it. */
    public void onSnapshotReceived(IntConsumer action) {
        onSnapshotReceived = action;
    }

    private record Trigger(MessageType type, IntConsumer action) {}

    private void trigger(int from, Message message) {
        for (int i = triggers.size() - 1; i >= 0; i--) {
            Trigger trigger = triggers.get(i);
            if (trigger.type == message.type()) {
                triggers.remove(i);
                time.after(
                        random.nextLong(2 * options.delayNanos()),
                        () -> trigger.action.accept(from));
            }
        }
    }

    /** From now on, every message arrives once and in order. */
    public void heal() {
        triggers.clear();
        isFaulty = false;
        for (boolean[] row : cut) {
            Arrays.fill(row, false);
        }
        for (SlowLink[] row : slowLinks) {
            Arrays.fill(row, SlowLink.NONE);
        }
    }

    public boolean isCut(int from, int to) {
        return cut[from][to];
    }

    /** Cuts or restores one direction between two slots. */
    public void setCut(int from, int to, boolean isCut) {
        cut[from][to] = isCut;
    }

    /** Slows down all links towards a slot. Messages that are on their way keep their speed. */
    public void slowDownTowards(int to, SlowLink link) {
        for (SlowLink[] row : slowLinks) {
            row[to] = link;
        }
    }

    /**
     * For a while, a member's port refuses the connections over which another one reads its
     * messages. The other one takes that for the end of the process.
     *
     * @param isOneWay whether the refusing member still gets the other one's messages
     */
    void refuse(int refusing, int other, boolean isOneWay, long nanos) {
        cut[refusing][other] = true;
        cut[other][refusing] |= !isOneWay;
        time.after(delay(), () -> tellRefused(refusing, other));
        time.after(
                nanos,
                () -> {
                    if (isFaulty) {
                        cut[refusing][other] = false;
                        cut[other][refusing] = false;
                    }
                });
    }

    private void tellRefused(int refusing, int other) {
        Connected end = connected[other];
        if (end != null && slots[other].wasAwakeAt(time.now())) {
            long member = memberIn(refusing);
            if (member != 0) {
                slots[other].run(end.life, () -> end.receiver.processEnded(member));
            }
        }
        if (cut[refusing][other] && isFaulty) {
            time.after(REDIAL_NANOS, () -> tellRefused(refusing, other));
        }
    }

    PeerTransport connect(
            int slot, MessageReceiver receiver, SnapshotSource states, SnapshotSink sink) {
        Connected end = new Connected(slots[slot].life(), receiver, states, sink);
        connected[slot] = end;
        coldPeriods.started(slot);
        return new PeerTransport() {
            @Override
            public void send(List<Message> messages) {
                for (Message message : messages) {
                    Integer to = slotOfMember.get(message.to());
                    if (connected[slot] != end
                            || end.removed.contains(message.to())
                            || end.removed.contains(message.from())) {
                        continue;
                    }
                    if (to == null) {
                        notSent(slot, message, end);
                    } else {
                        dispatch(slot, to, message, end);
                    }
                }
            }

            @Override
            public void setMembers(ClusterView view) {
                for (long id : view.removedIds()) {
                    if (!end.removed.contains(id)) {
                        time.after(TOLD_REMOVED_NANOS, () -> tellRemoved(slot, end, id));
                    }
                }
                end.removed = view.removedIds();
            }

            @Override
            public OptionalLong connectedSinceNanos(long memberId) {
                return OptionalLong.of(0);
            }

            @Override
            public boolean isCold(long memberId) {
                Integer other = slotOfMember.get(memberId);
                return other != null && coldPeriods.isCold(other, slot);
            }

            @Override
            public Set<Long> removedIds() {
                return end.removed;
            }
        };
    }

    /** Tells a removed member again and again that it was removed, since it may have restarted. */
    private void tellRemoved(int from, Connected end, long id) {
        Integer to = slotOfMember.get(id);
        if (to == null || connected[from] != end) {
            return;
        }
        Connected removed = connected[to];
        if (removed != null
                && !cut[from][to]
                && !cut[to][from]
                && slots[from].wasAwakeAt(time.now())) {
            long teller = memberIn(from);
            slots[to].run(removed.life, () -> removed.receiver.removalReportedBy(teller));
        }
        time.after(TOLD_REMOVED_NANOS, () -> tellRemoved(from, end, id));
    }

    private long memberIn(int slot) {
        return slotOfMember.entrySet().stream()
                .filter(member -> member.getValue() == slot)
                .mapToLong(Map.Entry::getKey)
                .findFirst()
                .orElse(0);
    }

    private void dispatch(int from, int to, Message message, Connected sender) {
        trigger(from, message);
        if (message.type() == MessageType.SNAP) {
            sendSnapshot(from, to, message, sender);
            return;
        }
        if (cut[from][to] || (isFaulty && isLost(from, to, message))) {
            if (random.nextInt(4) == 0) {
                notSent(from, message, sender);
            }
            return;
        }
        byte[] encoded = message.toBytes(WireForm.V3_7);
        boolean hasEntries = message.type() == MessageType.APP;
        if (hasEntries && entriesSent[from][to] > time.now() + LINK_QUEUE_NANOS_MAX) {
            notSent(from, message, sender);
            return;
        }
        send(from, to, encoded, hasEntries);
        if (isFaulty
                && message.type() != MessageType.PROP
                && random.nextDouble() < options.doubling()) {
            send(from, to, encoded, hasEntries);
        }
    }

    /**
     * Where leaders are removed, half of the membership changes are the last thing that a follower
     * hears for a while. It then has the entry, but does not know that it is committed.
     */
    private boolean isLost(int from, int to, Message message) {
        if (time.now() < silentUntil[from][to] || random.nextDouble() < options.loss()) {
            return true;
        }
        if (options.removesLeaders() && changesMembers(message) && random.nextBoolean()) {
            silentUntil[from][to] = time.now() + options.electionNanos();
        }
        return false;
    }

    private static boolean changesMembers(Message message) {
        return message.type() == MessageType.APP
                && message.entries().stream().anyMatch(entry -> entry.type() != EntryType.NORMAL);
    }

    /**
     * Tells the sender that a message was not delivered, for example because the receiver has not
     * started yet.
     */
    private void notSent(int from, Message message, Connected sender) {
        slots[from].run(
                sender.life,
                () -> {
                    sender.receiver.unreachable(message.to());
                    if (random.nextInt(WRONGLY_ENDED_ODDS) == 0) {
                        sender.receiver.processEnded(message.to());
                    }
                    if (message.type() == MessageType.SNAP) {
                        sender.receiver.snapshotSent(message.to(), false);
                    }
                });
    }

    private void tellEnded(int told, int ended, long member) {
        Connected end = connected[told];
        if (end == null) {
            return;
        }
        time.after(
                delay(),
                () ->
                        slots[told].whenAwake(() -> {
                            boolean isReached = !cut[told][ended] && !cut[ended][told];
                            if (connected[told] == end && connected[ended] == null && isReached) {
                                slots[told].run(end.life, () -> end.receiver.processEnded(member));
                            }
                        }));
    }

    /** When a message that is sent now will arrive. */
    private long arrival(int from, int to, int bytes, boolean hasEntries) {
        SlowLink link = slowLinks[from][to];
        long nanos = delay() * slowness[from][to] + link.delayNanos();
        if (hasEntries && (link.holdsUpEntries() || entriesArrived[from][to] > time.now())) {
            long sent = Math.max(time.now(), entriesSent[from][to]) + link.transferNanos(bytes);
            entriesSent[from][to] = sent;
            long ahead = Math.max(entriesArrived[from][to], earlierEntriesArrived[from][to]);
            entriesArrived[from][to] = Math.max(sent + nanos + link.lagNanos(), ahead + 1);
            return entriesArrived[from][to];
        }
        if (isFaulty && random.nextDouble() < options.reordering()) {
            return time.now() + nanos;
        }
        lastArrival[from][to] = Math.max(time.now() + nanos, lastArrival[from][to] + 1);
        if (hasEntries) {
            earlierEntriesArrived[from][to] = lastArrival[from][to];
        }
        return lastArrival[from][to];
    }

    private void send(int from, int to, byte[] encoded, boolean hasEntries) {
        long arrival = arrival(from, to, encoded.length, hasEntries);
        long leaves = time.now() + random.nextLong(OUT_QUEUE_NANOS);
        Connected sender = connected[from];
        time.after(
                arrival - time.now(),
                () -> {
                    if (slots[from].wasAwakeAt(leaves)) {
                        arrive(from, to, encoded);
                    } else {
                        slots[from].whenAwake(() -> {
                            if (connected[from] == sender) {
                                arrive(from, to, encoded);
                            }
                        });
                    }
                });
    }

    private long delay() {
        double mean = isFaulty ? options.delayNanos() : 100_000.0;
        long tail = random.nextInt(50) == 0 ? 10 : 1;
        return (long) (mean * (0.5 + random.nextDouble()) * tail);
    }

    private void arrive(int from, int to, byte[] encoded) {
        Connected end = connected[to];
        if (end == null || cut[from][to]) {
            return;
        }
        Message message = decode(encoded);
        if (end.removed.contains(message.from())
                || !Objects.equals(slotOfMember.get(message.to()), to)) {
            return;
        }
        time.fact(
                message.type().name().hashCode() * 64L + from * 8L + to,
                message.term(),
                message.index());
        long arrived = time.now();
        if (slots[to].wasAwakeAt(arrived) && arrived >= backlogRead[from][to]) {
            receive(to, end, message);
        } else {
            slots[to].whenAwake(() -> readBacklog(from, to, end, message, arrived));
        }
    }

    /** Reads each connection in order, and all connections at the same time. */
    private void readBacklog(int from, int to, Connected end, Message message, long arrived) {
        long delay = random.nextLong(backlogRead[from][to] < time.now() ? RESUME_NANOS : 20_000);
        backlogRead[from][to] = Math.max(backlogRead[from][to], time.now()) + 1 + delay;
        if (message.type() != MessageType.PROP || time.now() - arrived <= READ_TIMEOUT_NANOS) {
            time.after(backlogRead[from][to] - time.now(), () -> receive(to, end, message));
        }
    }

    private void receive(int to, Connected end, Message message) {
        slots[to].run(
                end.life,
                () -> {
                    Message arrived = slots[to].receiving(message);
                    require(end.receiver.receive(List.of(arrived), () -> {}));
                });
    }

    private static void require(boolean isTaken) {
        if (!isTaken) {
            throw new Violation("bounded", "the raft loop's inbox is full");
        }
    }

    private static Message decode(byte[] encoded) {
        try {
            return Message.decode(encoded, 0, encoded.length);
        } catch (RaftDecodeException e) {
            throw new Violation("wire form", e);
        }
    }

    private void sendSnapshot(int from, int to, Message message, Connected sender) {
        Transfer transfer = new Transfer(from, message.to());
        if (!snapshotsUnderWay.add(transfer)) {
            notSent(from, message, sender);
            return;
        }
        time.after(
                delay(),
                () -> {
                    if (connected[from] != sender) {
                        snapshotsUnderWay.remove(transfer);
                        return;
                    }
                    slots[from].whenAwake(() ->
                            slots[from].run(sender.life, () -> pin(from, to, message, sender)));
                });
    }

    private void pin(int from, int to, Message message, Connected sender) throws IOException {
        ByteArrayOutputStream database = new ByteArrayOutputStream();
        Message merged;
        try (SnapshotSource.PinnedSnapshot pinned = sender.states.pin(message)) {
            pinned.writeTo(Channels.newChannel(database), 0);
            merged = pinned.message();
        } catch (DatabaseException.Corrupted | IOException e) {
            if (!slots[from].isDamageExpected()) {
                throw e;
            }
            time.after(
                    delay(),
                    () ->
                            slots[from].whenAwake(
                                    () -> snapshotEnded(from, message.to(), sender, false)));
            return;
        }
        // An etcd that has just restarted announces an older index than that of its database.
        boolean isOlder = random.nextInt(OLDER_SNAPSHOT_ODDS) == 0;
        byte[] head =
                (isOlder ? EtcdMessages.older(message, merged) : merged).toBytes(WireForm.V3_7);
        byte[] body = database.toByteArray();
        boolean isLost = isFaulty && random.nextDouble() < Math.min(0.5, 3 * options.loss() + 0.05);
        long transfer = delay() + body.length / BYTES_PER_MICRO * SimulationOptions.MICRO;
        time.after(
                transfer,
                () ->
                        slots[to].whenAwake(() -> {
                            boolean isKept =
                                    !isLost && !cut[from][to] && receiveSnapshot(to, head, body);
                            time.after(
                                    delay(),
                                    () ->
                                            slots[from].whenAwake(() ->
                                                    snapshotEnded(
                                                            from, merged.to(), sender, isKept)));
                        }));
    }

    private void snapshotEnded(int from, long member, Connected sender, boolean isKept) {
        snapshotsUnderWay.remove(new Transfer(from, member));
        slots[from].run(
                sender.life,
                () -> {
                    if (!isKept) {
                        sender.receiver.unreachable(member);
                    }
                    sender.receiver.snapshotSent(member, isKept);
                });
    }

    private boolean receiveSnapshot(int to, byte[] head, byte[] body) {
        Connected end = connected[to];
        if (end == null) {
            return false;
        }
        Message message = decode(head);
        Snapshot snapshot = message.snapshot();
        if (snapshot == null) {
            throw new Violation("snapshot", "a message without one");
        }
        boolean[] isTaken = new boolean[1];
        slots[to].run(
                end.life,
                () -> {
                    IncomingDatabase incoming = end.sink.begin(snapshot.metadata());
                    Snapshot kept;
                    try {
                        incoming.write(ByteBuffer.wrap(body));
                        kept = incoming.persist(snapshot);
                    } catch (IOException e) {
                        incoming.discard();
                        return;
                    }
                    snapshots++;
                    onSnapshotReceived.accept(to);
                    time.tell(() ->
                            "member %d: database of snapshot %d received"
                                    .formatted(to, snapshot.index()));
                    Message complete = message.toBuilder().snapshot(kept).build();
                    isTaken[0] = end.receiver.receive(List.of(complete), () -> {});
                });
        return isTaken[0];
    }

    /**
     * Called when a process ends. Messages on their way to it are lost. The others find its
     * connections closed and its address refused.
     */
    void disconnect(int slot) {
        connected[slot] = null;
        slotOfMember.forEach((member, place) -> {
            if (place == slot) {
                for (int other = 0; other < slots.length; other++) {
                    tellEnded(other, slot, member);
                }
            }
        });
        snapshotsUnderWay.removeIf(transfer -> transfer.from == slot);
    }
}
