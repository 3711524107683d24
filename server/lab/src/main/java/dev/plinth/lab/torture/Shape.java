package dev.plinth.lab.torture;

import java.util.Locale;

/** The kinds of traffic. */
enum Shape {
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
    String word() {
        return name().toLowerCase(Locale.ROOT);
    }

    Traffic traffic(Stage stage) {
        return switch (this) {
            case COUNTERS -> new Counters();
            case KUBERNETES -> new KubernetesLike(stage);
            case LEASES -> new LeaseTraffic(stage);
            case LOCKS -> new LockTraffic(stage);
            case LISTS -> new ListTraffic();
        };
    }
}
