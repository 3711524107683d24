package dev.plinth.lab.compare;

import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.server.ports.FreePorts;
import dev.plinth.tools.cluster.Folders;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A cluster under test, with all members on this machine. Resource usage is the sum of all members.
 *
 * @param name of the peer
 * @param members one or more
 * @param ports of the members
 * @param logs folder of their logs
 */
record PeerCluster(String name, List<PeerProcess> members, FreePorts ports, Path logs)
        implements AutoCloseable {
    private static final int STATUS_LIMIT_SECONDS = 30;

    /** A figure of a member, to be added up. */
    @FunctionalInterface
    private interface Figure {
        double of(PeerProcess member) throws IOException;
    }

    /**
     * Starts a new cluster and returns when all its members serve.
     *
     * @param command starts a member; its words are separated by spaces
     * @param folder for the data directories of the members
     * @throws IOException with the end of the log of a member that does not start
     */
    static PeerCluster start(String name, String command, Path folder, int members)
            throws IOException, InterruptedException {
        FreePorts ports = FreePorts.reserve(2 * members);
        // In memory, so that a server's log does not count as bytes that it wrote to the disk.
        Path memory = Path.of("/dev/shm");
        Path logs =
                Files.createTempDirectory(
                        Files.isWritable(memory) ? memory : folder, "plinth-bench-");
        PeerCluster cluster = new PeerCluster(name, new ArrayList<>(), ports, logs);
        try {
            for (int i = 0; i < members; i++) {
                cluster.members.add(new PeerProcess(name, i + 1, folder, logs, ports.get(2 * i)));
            }
            for (PeerProcess member : cluster.members) {
                member.start(List.of(command.strip().split("\\s+")), cluster.members, List.of());
            }
            PeerProcess.awaitReady(cluster.members);
            return cluster;
        } catch (IOException | InterruptedException | RuntimeException e) {
            cluster.close();
            throw e;
        }
    }

    /**
     * The leader's endpoint for clients.
     *
     * @throws IOException if no member knows one
     */
    String leader() throws IOException {
        return leadingMember().endpoint();
    }

    /**
     * The leader.
     *
     * @throws IOException if no member knows one
     */
    PeerProcess leadingMember() throws IOException {
        if (members.size() == 1) {
            return members.getFirst();
        }
        for (PeerProcess member : members) {
            StatusResponse status = member.status(STATUS_LIMIT_SECONDS);
            if (status.getLeader() == status.getHeader().getMemberId()) {
                return member;
            }
        }
        throw new IOException(name + " has no leader");
    }

    /** The leader's status, with its revision and the size of its database. */
    StatusResponse status() throws IOException {
        return leadingMember().status(STATUS_LIMIT_SECONDS);
    }

    /** CPU time of all members so far, user and system. */
    double cpuSeconds() throws IOException {
        return sum(PeerProcess::cpuSeconds);
    }

    /** Peak resident memory so far, including mapped files. */
    double peakResidentBytes() throws IOException {
        return sum(PeerProcess::peakResidentBytes);
    }

    /** Resident memory without mapped files. */
    double anonymousBytes() throws IOException {
        return sum(PeerProcess::anonymousBytes);
    }

    /** Bytes written to the device of the data directories, by any process. */
    long deviceBytesWritten() throws IOException {
        return members.getFirst().deviceBytesWritten();
    }

    private double sum(Figure figure) throws IOException {
        double sum = 0;
        for (PeerProcess member : members) {
            sum += figure.of(member);
        }
        return sum;
    }

    /**
     * Stops all members at the same time, because a member that remains alone would wait for the
     * others.
     */
    @Override
    public void close() throws IOException {
        members.forEach(PeerProcess::askToStop);
        members.forEach(PeerProcess::stop);
        ports.close();
        Folders.delete(logs);
    }
}
