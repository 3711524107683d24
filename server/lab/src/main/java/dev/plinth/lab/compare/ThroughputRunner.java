package dev.plinth.lab.compare;

import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.Workload;
import dev.plinth.tools.load.LoadResult;
import java.io.IOException;
import java.util.function.Consumer;

/**
 * Runs one load of {@code bench compare} against a <em>peer</em>, which is one of the servers to
 * compare. It warms the peer up with this load, and measures single rounds of it.
 *
 * @param requests supplies keys and values
 * @param connections maximum number of connections, which the clients share
 * @param seconds approximate length of a round
 * @param warmUpCalls calls before the first round
 */
record ThroughputRunner(
        Workload workload,
        Workload.Requests requests,
        int clients,
        int connections,
        int seconds,
        int warmUpCalls) {
    private static final double MEGA = 1e6;
    private static final int CALLS_PER_CPU_FIGURE = 100_000;
    private static final int WARM_UP_CLIENTS = 64;

    private ClosedLoop connect(PeerCluster peer) throws IOException {
        return new ClosedLoop(
                peer.leaderEndpoint(), Math.min(clients, connections), peer.clientTls());
    }

    /** Puts every key once, if the workload reads. */
    void putKeysIfReading(PeerCluster peer) throws IOException, InterruptedException {
        if (workload.isRead()) {
            try (ClosedLoop loop = connect(peer)) {
                loop.run(
                        Workload.PUT,
                        requests,
                        Math.max(clients, connections),
                        requests.keyCount());
            }
        }
    }

    /**
     * Stores the keys if the workload reads, warms the server up, and returns the number of calls
     * per round. The comparison is about servers that have run for a while, so the warm-up makes
     * many calls. It uses many clients to finish them sooner.
     */
    long warmUp(PeerCluster peer) throws IOException, InterruptedException {
        putKeysIfReading(peer);
        try (ClosedLoop loop = connect(peer)) {
            long calls = Math.max(1, warmUpCalls);
            if (clients < WARM_UP_CLIENTS) {
                loop.run(workload, requests, WARM_UP_CLIENTS, calls);
                calls = Math.max(1, calls / 10); // few clients need longer for each
            }
            // The rate of this run says how many calls fill a round.
            LoadResult outcome = loop.run(workload, requests, clients, calls);
            return Math.max(clients, (long) (outcome.perSecond() * seconds));
        }
    }

    /** Measures one round. If calls fail, {@code warnings} gets the first error. */
    ThroughputRound measureRound(PeerCluster peer, long calls, Consumer<String> warnings)
            throws IOException, InterruptedException {
        try (ClosedLoop loop = connect(peer)) {
            loop.run(workload, requests, clients, /* total= */ clients); // opens the connections
            double cpuBefore = peer.cpuSeconds();
            long writtenBefore = peer.deviceBytesWritten();
            LoadResult outcome = loop.run(workload, requests, clients, calls);
            double cpu = peer.cpuSeconds() - cpuBefore;
            long written = peer.deviceBytesWritten() - writtenBefore;
            if (outcome.latencies().failures() > 0) {
                warnings.accept(peer.name() + ": " + outcome.failuresText());
            }
            return new ThroughputRound(
                    outcome.perSecond(),
                    outcome.latencies().percentileMillis(50),
                    outcome.latencies().percentileMillis(99),
                    outcome.latencies().percentileMillis(99.9),
                    cpu * CALLS_PER_CPU_FIGURE / calls,
                    (double) written / calls,
                    peer.peakResidentBytes() / MEGA,
                    peer.anonymousBytes() / MEGA,
                    outcome.latencies().failures());
        }
    }
}
