package dev.plinth.proxy;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the server for the TCP gateway's next connection by the rules for SRV records (RFC 2782).
 * Among the active servers, only those with the lowest priority value count. They are chosen in
 * proportion to their weights. Servers without a weight are chosen round-robin. If weighted servers
 * exist too, the unweighted ones together get one connection in a hundred. Thread-safe.
 */
final class RemoteChoice {
    /** The servers without a weight together get one in this many connections. */
    private static final int UNWEIGHTED_ONE_IN = 100;

    private final List<RemoteServer> remotes;
    private final RandomGenerator random;

    /** The index in {@link #remotes} of the server whose turn is next. */
    private int turn;

    RemoteChoice(List<RemoteServer> remotes, RandomGenerator random) {
        this.remotes = List.copyOf(remotes);
        this.random = random;
    }

    List<RemoteServer> all() {
        return remotes;
    }

    /** Chooses a server. Returns null if none is active. */
    synchronized @Nullable RemoteServer next() {
        int priority = Integer.MAX_VALUE;
        for (RemoteServer remote : remotes) {
            if (remote.isActive()) {
                priority = Math.min(priority, remote.target().priority());
            }
        }
        List<RemoteServer> weighted = new ArrayList<>();
        List<RemoteServer> unweighted = new ArrayList<>();
        int weightSum = 0;
        for (RemoteServer remote : remotes) {
            if (remote.isActive() && remote.target().priority() == priority) {
                (remote.target().weight() > 0 ? weighted : unweighted).add(remote);
                weightSum += remote.target().weight();
            }
        }
        if (!weighted.isEmpty()
                && (unweighted.isEmpty() || random.nextInt(UNWEIGHTED_ONE_IN) != 0)) {
            return byWeight(weighted, random.nextInt(weightSum));
        }
        return unweighted.isEmpty() ? null : roundRobin(unweighted);
    }

    /** Chooses the next server in turn. The turn of a failed server goes to the one after it. */
    private RemoteServer roundRobin(List<RemoteServer> candidates) {
        while (true) {
            RemoteServer remote = remotes.get(turn);
            turn = (turn + 1) % remotes.size();
            if (candidates.contains(remote)) {
                return remote;
            }
        }
    }

    /**
     * Gives each server a range of as many consecutive numbers as its weight, starting from 0.
     * Returns the server whose range contains {@code chosen}.
     */
    private static RemoteServer byWeight(List<RemoteServer> weighted, int chosen) {
        int end = 0;
        for (RemoteServer remote : weighted) {
            end += remote.target().weight();
            if (chosen < end) {
                return remote;
            }
        }
        throw new AssertionError("chosen beyond the sum of the weights: " + chosen);
    }
}
