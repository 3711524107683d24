package dev.plinth.lab.compare;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;

/**
 * Something that each peer keeps for all rounds, such as its clients.
 *
 * @param <T> what a peer keeps
 */
final class PerPeer<T> implements AutoCloseable {
    private final Map<PeerCluster, T> all = new HashMap<>();
    private final Consumer<T> closer;

    private PerPeer(Consumer<T> closer) {
        this.closer = closer;
    }

    /** Opens one for each peer. If that fails, it closes those that are open. */
    static <T> PerPeer<T> open(
            List<PeerCluster> peers, PeerMeasurement.PeerAction<T> opener, Consumer<T> closer)
            throws IOException, InterruptedException {
        PerPeer<T> opened = new PerPeer<>(closer);
        try {
            for (PeerCluster peer : peers) {
                opened.all.put(peer, opener.of(peer));
            }
            return opened;
        } catch (IOException | InterruptedException | RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    T of(PeerCluster peer) {
        return Objects.requireNonNull(all.get(peer));
    }

    @Override
    public void close() {
        all.values().forEach(closer);
    }
}
