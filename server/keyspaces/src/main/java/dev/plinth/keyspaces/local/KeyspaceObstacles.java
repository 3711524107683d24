package dev.plinth.keyspaces.local;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.clients.call.Obstacle;
import dev.plinth.server.replication.member.DiskStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.IntFunction;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the reasons why the clients of an active keyspace are refused on this member. The status,
 * the doctor, the probes and the metrics all ask here. Any thread may use it.
 *
 * @param whyPortIsNotOpen returns why a port is not open, or null if it is open
 * @param isAtConnectionLimit tests whether the keyspace with this cluster ID has used up its
 *     connections
 */
public record KeyspaceObstacles(
        LocalKeyspaces local,
        IntFunction<@Nullable String> whyPortIsNotOpen,
        LongPredicate isAtConnectionLimit) {
    public static final String PORT_CLOSED = "port-closed";

    /**
     * One obstacle.
     *
     * @param metricLabel its name in the metrics
     * @param text its description for an operator. It is empty for an obstacle that has a field of
     *     its own in status reports, such as a missing leader or an alarm
     */
    public record FoundObstacle(String metricLabel, String text) {}

    /** Returns the obstacles that keep clients from reaching the replica. */
    public List<FoundObstacle> atFrontend(long clusterId, Address address) {
        List<FoundObstacle> found = new ArrayList<>();
        String whyClosed = address.port() == 0 ? null : whyPortIsNotOpen.apply(address.port());
        if (whyClosed != null) {
            found.add(
                    new FoundObstacle(
                            PORT_CLOSED,
                            "port "
                                    + address.port()
                                    + " is not open: "
                                    + whyClosed
                                    + "; it keeps trying"));
        }
        String fenceText = local.describeFenceOn(address);
        if (fenceText != null) {
            found.add(new FoundObstacle("unconfirmed", fenceText));
        }
        if (isAtConnectionLimit.test(clusterId)) {
            found.add(
                    new FoundObstacle(
                            "too-many-connections",
                            "it has used up its share of connections, so new ones are refused. Close some, or give the member more memory and file descriptors"));
        }
        return found;
    }

    /** Returns the obstacles within a replica that runs. */
    public static List<FoundObstacle> inReplica(Replica replica) {
        List<FoundObstacle> found = new ArrayList<>();
        for (Obstacle each : Obstacle.of(replica.services().state())) {
            if (each == Obstacle.DISK_STALL) {
                // See below: the watchdog knows this case and others.
                continue;
            }
            String text = each.isShortage() ? each.text() + ". " + each.remedy() : "";
            if (each == Obstacle.DAMAGE) {
                text =
                        "a damaged page stops its writes: "
                                + replica.services().state().member().damage();
            }
            found.add(new FoundObstacle(each.label(), text));
        }
        if (replica.hasDamagedPage()) {
            found.add(
                    new FoundObstacle(
                            "damaged-page",
                            "a page of its database is damaged, so calls that need it fail"));
        }
        DiskStatus disk = replica.services().state().member().disk();
        if (replica.watchdog().stopsWritesOf(disk)) {
            String reason = disk.isBlocked() ? null : replica.watchdog().stallReason();
            found.add(
                    new FoundObstacle(
                            Obstacle.DISK_STALL.label(),
                            Objects.requireNonNullElse(
                                    reason, "this member's disk stalls, so it sends calls away")));
        }
        return found;
    }
}
