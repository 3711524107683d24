package dev.plinth.lab.torture.traffic;

import java.util.Locale;

/** The kinds of traffic. */
public enum TrafficKind {
    /** All clients read and increase the same few keys. */
    COUNTERS,
    /** Objects, nodes, lists and watches, as in Kubernetes. */
    KUBERNETES,
    /** Leases with one key each. */
    LEASES,
    /** Locks, using the client library's recipe. */
    LOCKS,
    /** Long lists of many keys. */
    LISTS;

    /** The name on the command line. */
    public String word() {
        return name().toLowerCase(Locale.ROOT);
    }

    public Traffic traffic(TrafficContext stage) {
        return switch (this) {
            case COUNTERS -> new CounterTraffic();
            case KUBERNETES -> new KubernetesTraffic(stage);
            case LEASES -> new LeaseTraffic(stage, LeaseTraffic.Habit.CHURN);
            case LOCKS -> new LockTraffic(stage);
            case LISTS -> new ListTraffic();
        };
    }
}
