package dev.plinth.lab.torture.traffic;

import java.util.Locale;

/**
 * The kinds of traffic that {@code plinth torture --traffic} names. Each creates its {@link
 * Traffic}.
 */
public enum TrafficKind {
    /** All clients read and increase the same few keys. */
    COUNTERS,
    /** Objects, nodes, lists and watches, as in Kubernetes. */
    KUBERNETES,
    /** Leases with one key each. */
    LEASES,
    /** Locks, using the Java client's mutex. */
    LOCKS,
    /** Long lists of many keys. */
    LISTS,
    /** Transactions that take longer to apply than to log. */
    SLOW_APPLY,
    /** Keys of up to 500 KB, small writes and a slow read. */
    LONG_KEYS;

    public String cliName() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Creates the traffic of this kind for one store. */
    public Traffic newTraffic(TrafficContext context) {
        return switch (this) {
            case COUNTERS -> new CounterTraffic();
            case KUBERNETES -> new KubernetesTraffic(context);
            case LEASES -> new LeaseTraffic(context, LeaseTraffic.Usage.CHURN);
            case LOCKS -> new LockTraffic(context);
            case LISTS -> new ListTraffic();
            case SLOW_APPLY -> new SlowApplyTraffic();
            case LONG_KEYS -> new LongKeyTraffic();
        };
    }
}
