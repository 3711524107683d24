package dev.plinth.raft.sim;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RaftDecodeException;
import java.util.SplittableRandom;

/**
 * Links between members that lose, delay, duplicate and reorder messages. Each direction can be cut
 * separately.
 */
final class SimNetwork {
    private final Simulation simulation;
    private final SimulationOptions options;
    private final SplittableRandom random;
    private final boolean[][] cut;
    private final boolean[][] fast;

    /** The member whose entries are lost, while its other messages arrive; 0 for none. */
    private long withoutAppends;

    /** For each member: the last event at each other member that it can have heard of. */
    private final int[][] heard;

    private boolean healed;

    SimNetwork(Simulation simulation, SplittableRandom random, int memberCount) {
        this.simulation = simulation;
        this.options = simulation.options();
        this.random = random;
        cut = new boolean[memberCount + 1][memberCount + 1];
        heard = new int[memberCount + 1][memberCount + 1];
        fast = new boolean[memberCount + 1][memberCount + 1];
        for (boolean[] row : fast) {
            for (int to = 0; to < row.length; to++) {
                row[to] = random.nextDouble() < options.fast();
            }
        }
    }

    /** From now on, nothing is lost and everything is fast. */
    void heal() {
        healed = true;
        clearCuts();
    }

    /** Entries have a connection of their own, which can fail alone. */
    void cutAppendsOf(long member) {
        withoutAppends = member;
    }

    void clearCuts() {
        withoutAppends = 0;
        for (boolean[] row : cut) {
            java.util.Arrays.fill(row, false);
        }
    }

    /**
     * Creates a random partition: an isolated member, two sides, links that work in one direction
     * only, or two sides with one member connected to both.
     */
    String partition() {
        clearCuts();
        int n = cut.length - 1;
        return switch (random.nextInt(4)) {
            case 0 -> {
                int alone = 1 + random.nextInt(n);
                for (int i = 1; i <= n; i++) {
                    cutBoth(alone, i);
                }
                yield "member " + alone + " alone";
            }
            case 1 -> "sides " + cutSides(0);
            case 2 -> {
                for (int from = 1; from <= n; from++) {
                    for (int to = 1; to <= n; to++) {
                        cut[from][to] = from != to && random.nextInt(4) == 0;
                    }
                }
                yield "one-way losses";
            }
            default -> {
                int bridge = 1 + random.nextInt(n);
                yield "sides " + cutSides(bridge) + " with bridge " + bridge;
            }
        };
    }

    private String cutSides(int bridge) {
        int n = cut.length - 1;
        int sides = random.nextInt(1 << n);
        for (int a = 1; a <= n; a++) {
            for (int b = 1; b <= n; b++) {
                boolean apart = ((sides >> (a - 1)) & 1) != ((sides >> (b - 1)) & 1);
                if (apart && a != bridge && b != bridge) {
                    cut[a][b] = true;
                }
            }
        }
        return Integer.toBinaryString(sides);
    }

    private void cutBoth(int a, int b) {
        if (a != b) {
            cut[a][b] = true;
            cut[b][a] = true;
        }
    }

    void send(SimMember from, Message m) {
        int to = (int) m.to();
        if (to < 1 || to >= cut.length) {
            return;
        }
        if (from.id() == withoutAppends && m.type() == MessageType.APP) {
            return;
        }
        int[] news = heard[(int) from.id()].clone();
        news[(int) from.id()] = simulation.events();
        boolean lost =
                cut[(int) from.id()][to] || (!healed && random.nextDouble() < options.loss());
        // A duplicated proposal is correctly appended twice: applications must recognise their own
        // requests.
        boolean mayDouble = !healed && m.type() != MessageType.PROP;
        int copies = mayDouble && random.nextDouble() < options.duplicate() ? 2 : 1;
        if (lost) {
            copies = 0;
            if (options.lossReported() == 0
                    && m.type() != MessageType.SNAP
                    && random.nextBoolean()) {
                // TCP keeps trying, and may deliver the message several terms later.
                long late = random.nextLong(4 * options.electionMicros());
                simulation.after(late, () -> deliver(m, news));
            }
            if (random.nextDouble() < options.lossReported()) {
                from.later(delay(), () -> from.unreachable(to));
            }
        }
        for (int i = 0; i < copies; i++) {
            Message travelling = options.wire() ? encodedAndDecoded(m) : m;
            long delay = fast[(int) from.id()][to] ? delay() / 10 : delay();
            simulation.after(delay, () -> deliver(travelling, news));
        }
        if (m.type() == MessageType.SNAP) {
            boolean failed = copies == 0;
            from.later(2 * delay(), () -> from.snapshotSent(to, failed));
        }
    }

    private void deliver(Message m, int[] news) {
        int[] known = heard[(int) m.to()];
        for (int i = 0; i < known.length; i++) {
            known[i] = Math.max(known[i], news[i]);
        }
        simulation.deliver(m);
    }

    /** Whether a message that one member sent since an event has reached another, by any way. */
    boolean hasHeardSince(long listener, long speaker, int event) {
        return listener == speaker || heard[(int) listener][(int) speaker] >= event;
    }

    private Message encodedAndDecoded(Message m) {
        byte[] bytes = m.toBytes(options.wireForm());
        try {
            return Message.decode(bytes, 0, bytes.length);
        } catch (RaftDecodeException e) {
            throw new Violation("wire", e);
        }
    }

    private long delay() {
        long spread = options.delayMax() - options.delayMin();
        if (healed) {
            return options.delayMin();
        }
        long delay = options.delayMin() + (spread > 0 ? random.nextLong(spread) : 0);
        return random.nextDouble() < options.delaySpike()
                ? delay + random.nextLong(2 * options.electionMicros())
                : delay;
    }
}
