package dev.plinth.keyspaces.local;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.clients.call.Obstacle;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the reasons why the clients of an active keyspace are refused on this member. The status,
 * the doctor, the probes and the metrics all ask here. Any thread may use it.
 *
 * @param portTrouble returns why a port is not open, or null if it is open
 * @param isFull tests whether the keyspace with this cluster ID has used up its connections
 */
public record KeyspaceObstacles(
        LocalKeyspaces local, IntFunction<@Nullable String> portTrouble, LongPredicate isFull) {
    public static final String PORT_CLOSED = "port-closed";

    /**
     * One obstacle.
     *
     * @param reason its name in the metrics
     * @param text its description for an operator; empty if status reports show this obstacle in a
     *     field of its own, as they do a missing leader and the alarms
     */
    public record Found(String reason, String text) {}

    /** Returns the obstacles that keep clients from reaching the replica. */
    public List<Found> atFrontend(long clusterId, Address address) {
        List<Found> found = new ArrayList<>();
        String whyClosed = address.port() == 0 ? null : portTrouble.apply(address.port());
        if (whyClosed != null) {
            found.add(
                    new Found(
                            PORT_CLOSED,
                            "port "
                                    + address.port()
                                    + " is not open: "
                                    + whyClosed
                                    + "; it keeps trying"));
        }
        String fenceText = local.fenceOn(address);
        if (fenceText != null) {
            found.add(new Found("unconfirmed", fenceText));
        }
        if (isFull.test(clusterId)) {
            found.add(
                    new Found(
                            "too-many-connections",
                            "it has used up its share of connections, so new ones are refused. Close some, or give the member more memory and file descriptors"));
        }
        return found;
    }

    /** Returns the obstacles within a replica that runs. */
    public static List<Found> of(Replica replica) {
        List<Found> found = new ArrayList<>();
        for (Obstacle each : Obstacle.of(replica.services().state())) {
            String text = each.isShortage() ? each.text() + ". " + each.remedy() : "";
            if (each == Obstacle.DAMAGE) {
                text =
                        "a damaged page stops its writes: "
                                + replica.services().state().member().damage();
            }
            found.add(new Found(each.label(), text));
        }
        if (replica.hasDamagedPage()) {
            found.add(
                    new Found(
                            "damaged-page",
                            "a page of its database is damaged, so calls that need it fail"));
        }
        String stall = replica.watchdog().complaint();
        if (stall != null) {
            found.add(new Found("disk-stall", stall));
        }
        return found;
    }
}
