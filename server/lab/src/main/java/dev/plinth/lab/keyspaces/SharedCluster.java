package dev.plinth.lab.keyspaces;

import dev.plinth.lab.compare.PeerCluster;
import dev.plinth.lab.compare.PeerMeasurement;
import dev.plinth.lab.compare.PeerProcess;
import dev.plinth.lab.load.FirstWrites;
import dev.plinth.server.ports.FreePorts;
import dev.plinth.tools.load.Latencies;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;

/** A running cluster and its keyspaces, which are numbered from 0. Each has a port. */
final class SharedCluster implements AutoCloseable {
    private static final Duration LIMIT = Duration.ofMinutes(3);

    /** Longer than a keyspace needs to store its last put and to come to rest. */
    private static final Duration REST = Duration.ofSeconds(6);

    private static final int WAITING_CLIENTS = 4;

    private final PeerCluster cluster;
    private final List<PeerProcess> members;
    private final List<Operator> operators;
    private final List<FreePorts> ports = new ArrayList<>();

    /**
     * After the loss of a member.
     *
     * @param leaderships how many keyspaces it has led
     */
    record Failover(long leaderships, Latencies times) {}

    /**
     * @throws IOException if the server has no keyspaces
     */
    SharedCluster(PeerCluster cluster) throws IOException {
        this.cluster = cluster;
        this.members = cluster.members();
        this.operators = members.stream().map(member -> new Operator(member.endpoint())).toList();
        try {
            // Opens the connections, so that no creation counts that.
            for (Operator operator : operators) {
                var _ = operator.leaderships();
            }
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    int size() {
        return ports.size();
    }

    static String name(int keyspace) {
        return "bench-" + keyspace;
    }

    /** That of the member which has created the keyspace. The members take turns. */
    Operator operator(int keyspace) {
        return operators.get(keyspace % operators.size());
    }

    /** The keyspace's port on the member that has created it. */
    String endpoint(int keyspace) {
        return endpoint(keyspace, keyspace);
    }

    private String endpoint(int keyspace, int member) {
        return members.get(member % members.size()).host() + ":" + ports.get(keyspace).get(0);
    }

    List<String> endpoints() {
        return IntStream.range(0, size()).mapToObj(this::endpoint).toList();
    }

    /** The ports of all keyspaces on one member. */
    List<String> endpointsAt(int member) {
        return IntStream.range(0, size()).mapToObj(each -> endpoint(each, member)).toList();
    }

    /** Creates a keyspace. Returns the time until another member has acknowledged a put in it. */
    Latencies create(FirstWrites writes) throws IOException, InterruptedException {
        int keyspace = size();
        ports.add(FreePorts.reserve(1));
        long begin = System.nanoTime();
        operator(keyspace).create(name(keyspace), ports.getLast().get(0));
        return writes.await(List.of(endpoint(keyspace, keyspace + 1)), begin, LIMIT);
    }

    /** Deletes the newest keyspace. */
    void deleteLast() throws IOException {
        operator(size() - 1).delete(name(size() - 1));
        ports.removeLast().close();
    }

    /**
     * Stops all members, and starts them again. Returns for each keyspace the time from then until
     * it has acknowledged a put.
     */
    Latencies restart() throws IOException, InterruptedException {
        cluster.stop();
        try (FirstWrites writes = new FirstWrites()) {
            long begin = System.nanoTime();
            for (PeerProcess member : members) {
                member.startAgain();
            }
            return writes.await(endpoints(), begin, LIMIT);
        }
    }

    /**
     * The same with clients for only a few keyspaces, all at one member. Their times count from
     * when that member is ready.
     */
    Latencies restartForFewClients() throws IOException, InterruptedException {
        // They are far apart, so some are late in any order in which the members may start them.
        List<String> few =
                IntStream.rangeClosed(1, WAITING_CLIENTS)
                        .mapToObj(client -> endpoint(client * (size() - 1) / WAITING_CLIENTS, 0))
                        .distinct()
                        .toList();
        cluster.stop();
        try (FirstWrites writes = new FirstWrites()) {
            for (PeerProcess member : members) {
                member.startAgain();
            }
            PeerProcess.awaitReady(members.subList(0, 1));
            return writes.await(few, System.nanoTime(), LIMIT);
        }
    }

    /** After a restart, a member may still be opening keyspaces that serve without it. */
    private void awaitAllReplicas(FirstWrites writes) throws IOException, InterruptedException {
        for (PeerProcess member : members) {
            if (!member.runs()) {
                member.startAgain();
            }
        }
        PeerProcess.awaitReady(members);
        for (int member = 0; member < members.size(); member++) {
            var _ = writes.await(endpointsAt(member), System.nanoTime(), LIMIT);
        }
    }

    /**
     * Kills the member that leads the most keyspaces, and leaves it down until the next
     * measurement. The clients are at the other members.
     */
    Failover killMember() throws IOException, InterruptedException {
        try (FirstWrites writes = new FirstWrites()) {
            awaitAllReplicas(writes);
            PeerMeasurement.runFor(REST);
            List<Long> leaderships = new ArrayList<>();
            for (Operator operator : operators) {
                leaderships.add(operator.leaderships());
            }
            long most = Collections.max(leaderships);
            int victim = leaderships.indexOf(most);
            List<String> others =
                    IntStream.range(0, size())
                            .mapToObj(each ->
                                    endpoint(each, victim + 1 + each % (members.size() - 1)))
                            .toList();
            long begin = System.nanoTime();
            // It returns when the process is gone, so no put passes before the signal takes effect.
            members.get(victim).kill();
            return new Failover(most, writes.await(others, begin, LIMIT));
        }
    }

    @Override
    public void close() {
        operators.forEach(Operator::close);
        // An orderly stop of hundreds of keyspaces takes long, and nobody needs their data.
        members.forEach(PeerProcess::kill);
        ports.forEach(FreePorts::close);
    }
}
