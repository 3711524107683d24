package dev.plinth.server.boot;

import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.StoredMember;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.util.List;

/**
 * Keeps a {@code --force-new-cluster} that nobody has removed from taking a member out of a working
 * cluster. A refusal needs two signs: the previous start had the flag too, and the other members
 * have a quorum. The first alone also fits a second loss of the quorum. The second alone also fits
 * a copy of a directory that is to become a cluster of its own.
 */
final class LeftoverForceFlag {
    private final ServerConfig config;
    private final Disk disk;
    private final DataDir dir;
    private final MarkFile mark;
    private final Log log;

    LeftoverForceFlag(ServerConfig config, Disk disk, DataDir dir, Log log) {
        this.config = config;
        this.disk = disk;
        this.dir = dir;
        this.mark = MarkFile.ofForceFlag(disk, dir);
        this.log = log;
    }

    /** Fails if this start must not force a new cluster. Changes nothing. */
    void check(PeerHttp http) throws StartException {
        StoredMember stored;
        try {
            if (!config.cluster().forceNewCluster() || !dir.hasWal() || !mark.isSet()) {
                return;
            }
            stored = StoredMember.readAndCheck(disk, dir, config);
        } catch (IOException _) {
            // The start reports files that cannot be read, and may be able to repair them.
            return;
        }
        List<String> urls =
                stored.others().stream().flatMap(other -> other.peerUrls().stream()).toList();
        long clusterId = stored.identity().clusterId();
        if (new RemoteCluster(http)
                .hasQuorum(urls, clusterId, config.raft().requestTimeoutNanos())) {
            throw new StartException(
                    "--force-new-cluster was set at the previous start too, and the other members"
                            + " still have a quorum, so it would lose their writes. Remove the"
                            + " flag. If you do want a new cluster, stop the other members first,"
                            + " or delete "
                            + mark.path());
        }
    }

    /** Records whether the member has started with the flag, even if that had no effect. */
    void remember() {
        try {
            if (!config.hasForceFlag()) {
                mark.clear();
            } else if (!mark.isSet()) {
                mark.set("--force-new-cluster");
            }
        } catch (IOException e) {
            log.warn("cannot record whether --force-new-cluster is set", "error", e.getMessage());
        }
    }
}
