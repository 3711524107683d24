package dev.plinth.proxy;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the server for the TCP gateway's next connection by the rules for SRV records (RFC 2782).
 * Among the active servers, only those with the lowest priority count. Each of them is chosen as
 * often as its weight says. Those without a weight take turns, and together get one connection in a
 * hundred if others have a weight. Thread-safe.
 */
final class RemoteChoice {
    /** The servers without a weight together get one in this many connections. */
    private static final int UNWEIGHTED_ONE_IN = 100;

    private final List<Remote> remotes;
    private final RandomGenerator random;

    /** The index in {@link #remotes} of the server whose turn is next. */
    private int turn;

    RemoteChoice(List<Remote> remotes, RandomGenerator random) {
        this.remotes = List.copyOf(remotes);
        this.random = random;
    }

    List<Remote> all() {
        return remotes;
    }

    /** Chooses a server. Returns null if none is active. */
    synchronized @Nullable Remote next() {
        int priority = Integer.MAX_VALUE;
        for (Remote remote : remotes) {
            if (remote.isActive()) {
                priority = Math.min(priority, remote.target().priority());
            }
        }
        List<Remote> weighted = new ArrayList<>();
        List<Remote> unweighted = new ArrayList<>();
        int weightSum = 0;
        for (Remote remote : remotes) {
            if (remote.isActive() && remote.target().priority() == priority) {
                (remote.target().weight() > 0 ? weighted : unweighted).add(remote);
                weightSum += remote.target().weight();
            }
        }
        if (!weighted.isEmpty()
                && (unweighted.isEmpty() || random.nextInt(UNWEIGHTED_ONE_IN) != 0)) {
            return byWeight(weighted, random.nextInt(weightSum));
        }
        return unweighted.isEmpty() ? null : inTurn(unweighted);
    }

    /** Chooses the next server in turn. The turn of a failed server goes to the one after it. */
    private Remote inTurn(List<Remote> candidates) {
        while (true) {
            Remote remote = remotes.get(turn);
            turn = (turn + 1) % remotes.size();
            if (candidates.contains(remote)) {
                return remote;
            }
        }
    }

    /**
     * Returns the server in whose part {@code chosen} falls, if the numbers from 0 up to the sum of
     * the weights are divided by weight.
     */
    private static Remote byWeight(List<Remote> weighted, int chosen) {
        int end = 0;
        for (Remote remote : weighted) {
            end += remote.target().weight();
            if (chosen < end) {
                return remote;
            }
        }
        throw new AssertionError("chosen beyond the sum of the weights: " + chosen);
    }
}
