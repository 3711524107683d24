package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.RawConnection;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares with the real etcd what {@code --raft-read-timeout} and {@code --raft-write-timeout}
 * change. The leader has two connections that stand still: one to a paused follower, which reads
 * nothing, and one from a client that sends nothing. The shorter timeout closes one of them, which
 * shows that the time for the other one has not run out.
 */
@Timeout(600)
class PeerTimeoutsIT {
    private static final byte[] REQUEST =
            RawConnection.ascii("GET /version HTTP/1.1\r\nHost: a\r\n\r\n");

    /**
     * More than the buffers of a connection. It must be one value, because Plinth stops sending
     * further entries at a size that may still fit into them.
     */
    private static final ByteString VALUE = ByteString.copyFrom(new byte[24 << 20]);

    @TempDir Path dir;

    private final List<ClusterNode> members = new ArrayList<>();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
        members.clear();
    }

    @Test
    void writeTimeoutEndsAConnectionThatIsNotRead() {
        for (BiFunction<String, Path, ClusterNode> program : programs()) {
            ClusterNode leader = start(program, "1h", "5s");
            try (RawConnection silent = connect(leader)) {
                fillConnectionOfAPausedFollower(leader);
                while (lostWriters(leader).isEmpty()) {
                    leader.process().awaitLine("lost TCP streaming", lost(leader).size());
                }
                assertThat(silent.send(REQUEST)).isTrue();
                assertThat(silent.statusLine()).isEqualTo("HTTP/1.1 200 OK");
            }
            stop();
        }
    }

    /** The timeout is longer than the default, so that the other one would have run out before. */
    @Test
    void readTimeoutEndsASilentConnection() {
        for (BiFunction<String, Path, ClusterNode> program : programs()) {
            ClusterNode leader = start(program, "10s", "1h");
            fillConnectionOfAPausedFollower(leader);
            try (RawConnection silent = connect(leader)) {
                // etcd gives a connection without any request twice the time.
                assertThat(silent.send(RawConnection.ascii("GET /ver"))).isTrue();
                var _ = silent.untilClosed();
                assertThat(lostWriters(leader)).isEmpty();
            }
            stop();
        }
    }

    private static List<BiFunction<String, Path, ClusterNode>> programs() {
        return List.of(ClusterNode::etcd, ClusterNode::plinth);
    }

    /** Starts three members and returns the leader. */
    private ClusterNode start(
            BiFunction<String, Path, ClusterNode> program, String read, String write) {
        Path root = dir.resolve("cluster" + program.hashCode());
        for (String name : List.of("m1", "m2", "m3")) {
            members.add(program.apply(name, root));
        }
        List<String> flags =
                List.of(
                        "--raft-read-timeout=" + read,
                        "--raft-write-timeout=" + write,
                        "--max-request-bytes=" + (VALUE.size() + 1024));
        String cluster = ClusterNode.cluster(members);
        members.forEach(node -> node.start(cluster, "new", flags));
        members.forEach(node -> node.process().awaitReady());
        return members.stream().filter(ClusterNode::isLeader).findFirst().get();
    }

    private static RawConnection connect(ClusterNode node) {
        return new RawConnection(URI.create(node.peerUrl()).getPort());
    }

    private void fillConnectionOfAPausedFollower(ClusterNode leader) {
        // Once all members have a key, they have all their connections.
        leader.putPatiently(VALUE.substring(0, 1), ByteString.EMPTY);
        members.forEach(ClusterNode::revision);
        members.stream().filter(node -> node != leader).findFirst().get().process().pause();
        leader.putPatiently(ByteString.copyFromUtf8("k"), VALUE);
    }

    private static List<String> lost(ClusterNode node) {
        return node.process().log().stream()
                .filter(line -> line.contains("lost TCP streaming"))
                .toList();
    }

    /** Lost connections on which this member writes to another one. */
    private static List<String> lostWriters(ClusterNode node) {
        return lost(node).stream().filter(line -> line.contains("stream-writer-type")).toList();
    }
}
