package dev.plinth.lab.slowdisk;

import dev.plinth.client.Bytes;
import dev.plinth.client.MemberStatus;
import dev.plinth.client.PlinthClient;
import dev.plinth.lab.compare.PeerCluster;
import dev.plinth.lab.compare.PeerProcess;
import dev.plinth.lab.torture.cluster.Eventually;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The first member of a cluster that has a {@link PeerCluster#freezableDisk}. This class gives the
 * member a role, and stops its disk.
 */
public record SickMember(PeerCluster cluster) {
    private static final Duration STUTTER_STOP = Duration.ofMillis(300);
    private static final Duration STUTTER_PERIOD = Duration.ofSeconds(1);

    /** The member's role when its disk first stops. */
    public enum Role {
        FOLLOWER,
        LEADER
    }

    public PeerProcess process() {
        return cluster.members().getFirst();
    }

    /**
     * Waits until all members have caught up, and moves the leadership if the member has the other
     * role.
     */
    public void takeRole(Role role) throws IOException, InterruptedException {
        String problem = Eventually.awaitNoProblem(() -> tryToTake(role));
        if (problem != null) {
            throw new IOException(cluster.name() + " is not ready for the next fault: " + problem);
        }
    }

    private @Nullable String tryToTake(Role role) {
        List<MemberStatus> statuses = new ArrayList<>();
        for (PeerProcess member : cluster.members()) {
            try (PlinthClient client = cluster.connect(member)) {
                // A linearizable read returns only when the member has caught up.
                var _ = client.kv().get(Bytes.of("any"));
                statuses.add(client.maintenance().status());
            }
        }
        for (int i = 0; i < statuses.size(); i++) {
            if (statuses.get(i).isLeader()) {
                if ((i == 0) == (role == Role.LEADER)) {
                    return null;
                }
                try (PlinthClient leader = cluster.connect(cluster.members().get(i))) {
                    leader.maintenance()
                            .moveLeader(statuses.get(i == 0 ? 1 : 0).header().memberId());
                }
                return "the leadership does not stay where it was moved";
            }
        }
        return "no member leads";
    }

    /** Stops the disk for 0.3 s in each second, and returns after this time. */
    public void stutter(Duration time) throws IOException, InterruptedException {
        long start = System.nanoTime();
        for (long period = 1; period <= time.dividedBy(STUTTER_PERIOD); period++) {
            pause(STUTTER_STOP);
            Thread.sleep(STUTTER_PERIOD.multipliedBy(period).minusNanos(System.nanoTime() - start));
        }
    }

    /** Stops the disk, and returns when it works again after this time. */
    public void pause(Duration time) throws IOException, InterruptedException {
        try (var _ = cluster.freezableDisk().freeze()) {
            Thread.sleep(time);
        }
    }
}
