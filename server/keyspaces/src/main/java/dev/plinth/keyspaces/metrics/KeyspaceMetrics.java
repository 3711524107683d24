package dev.plinth.keyspaces.metrics;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.keyspaces.local.KeyspaceObstacles;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.metrics.Reading.Store;
import dev.plinth.server.clients.call.OtherStores;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Labeled;
import dev.plinth.server.observability.Metrics;
import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongToIntFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Adds the series about keyspaces to the member's own metrics. The totals cover all keyspaces. At
 * most {@link #SHOWN_MAX} keyspaces have series of their own: first those in trouble, then those
 * near their quota, and then the rest, each by name. Any thread may use it.
 */
public final class KeyspaceMetrics {
    public static final int SHOWN_MAX = 100;

    /** How long readings are reused, because one scrape asks for them many times. */
    private static final long READINGS_NANOS = 100_000_000L;

    private static final Pattern KEYSPACE_LABEL = Pattern.compile("[{,]keyspace=\"[^\"]");

    private final LocalKeyspaces keyspaces;
    private final LongToIntFunction connections;
    private final KeyspaceObstacles obstacles;
    private final Clock clock;
    private volatile @Nullable Labeled<Counter> refusals;
    private volatile boolean hasChanged = true;
    private List<Reading> readings = List.of();
    private long readNanos;

    /**
     * @param connections returns the number of open connections for a keyspace's cluster ID
     */
    public KeyspaceMetrics(
            LocalKeyspaces keyspaces,
            LongToIntFunction connections,
            KeyspaceObstacles obstacles,
            Clock clock) {
        this.keyspaces = keyspaces;
        this.connections = connections;
        this.obstacles = obstacles;
        this.clock = clock;
    }

    /**
     * Registers the series.
     *
     * @param reasons all reasons that {@link #refused} may be called with, so that each has a
     *     series from the start
     */
    public void register(Metrics metrics, List<String> reasons) {
        Labeled<Counter> refused =
                metrics.counters(
                        "plinth_keyspace_refused_connections_total",
                        "Client connections that no store has served.",
                        "reason");
        reasons.forEach(refused::with);
        refusals = refused;
        metrics.gauges(
                "plinth_keyspace_states",
                "Keyspaces that are creating, active, missing after a restore of the main store, or deleted with their files kept.",
                "state",
                this::states);
        metrics.gauges(
                "plinth_keyspace_replicas",
                "Active keyspaces that are, on this member, serving, leading, down, leaderless, alarmed, refusing, near-quota or port-closed.",
                "condition",
                this::conditions);
        registerPerKeyspace(metrics);
    }

    /** Lets the main store's probes and status count the keyspaces. */
    public void countFor(OtherStores others) {
        others.countWith(
                () ->
                        (int)
                                keyspaces.catalog().keyspaces().stream()
                                        .filter(each -> each.state() != State.DELETED)
                                        .count(),
                () -> (int) readings().stream().filter(each -> !each.reasons().isEmpty()).count());
    }

    private void registerPerKeyspace(Metrics metrics) {
        metrics.gauges(
                "plinth_keyspace_up",
                "1 if this member serves the keyspace. This label has at most 100 values, those in trouble first.",
                "keyspace",
                perKeyspace(each -> bit(each.store() != null)));
        metrics.gauges(
                "plinth_keyspace_connections",
                "Open client connections of the keyspace.",
                "keyspace",
                perKeyspace(each -> (long) each.connections()));
        metrics.gauges(
                "plinth_keyspace_has_leader",
                "1 if this member knows a leader of the keyspace.",
                "keyspace",
                perServingKeyspace(store -> bit(store.hasLeader())));
        metrics.gauges(
                "plinth_keyspace_has_alarm",
                "1 if the keyspace has an alarm.",
                "keyspace",
                perServingKeyspace(store -> bit(store.hasAlarm())));
        metrics.gauges(
                "plinth_keyspace_revision",
                "The current revision of the keyspace.",
                "keyspace",
                perServingKeyspace(Store::revision));
        metrics.gauges(
                "plinth_keyspace_db_size_bytes",
                "Size of the keyspace's database file.",
                "keyspace",
                perServingKeyspace(Store::sizeBytes));
        metrics.gauges(
                "plinth_keyspace_quota_bytes",
                "Quota for the keyspace's database file.",
                "keyspace",
                perServingKeyspace(Store::quotaBytes));
        metrics.gauges(
                "plinth_keyspace_disk_bytes",
                "Size of all files of the keyspace on this member, with its log.",
                "keyspace",
                perServingKeyspace(Store::diskBytes));
        metrics.gauges(
                "plinth_keyspace_refusals",
                "Requests of the keyspace that were rejected or delayed for lack of memory, or rejected by the quota of a prefix.",
                "keyspace",
                perServingKeyspace(Store::refusedCalls));
        metrics.gauges(
                "plinth_keyspace_refusing",
                "1 for each reason why the keyspace refuses valid calls on this member. It has no series otherwise.",
                List.of("keyspace", "reason"),
                this::reasons);
    }

    private Map<List<String>, Double> reasons() {
        Map<List<String>, Double> values = new HashMap<>();
        readings().stream()
                .limit(SHOWN_MAX)
                .forEach(each ->
                        each.reasons()
                                .forEach(reason -> values.put(List.of(each.name(), reason), 1.0)));
        return values;
    }

    /**
     * Returns the text of the member's {@code /metrics} without the series that name a keyspace or
     * one of its users.
     */
    public static String withoutNames(String page) {
        return page.lines()
                .filter(line -> !KEYSPACE_LABEL.matcher(line).find())
                .collect(Collectors.joining("\n", "", "\n"));
    }

    /** Counts a refused connection. */
    public void refused(String reason) {
        Labeled<Counter> counters = refusals;
        if (counters != null) {
            counters.with(reason).increment();
        }
    }

    /** Makes the next scrape take new readings. This does not block. */
    public void changed() {
        hasChanged = true;
    }

    private Map<String, Double> states() {
        Map<String, Double> counts = new HashMap<>();
        counts.put(Keyspace.MISSING, 0.0);
        for (State state : State.values()) {
            counts.put(state.name().toLowerCase(Locale.ROOT), 0.0);
        }
        for (Keyspace each : keyspaces.catalog().keyspaces()) {
            if (!each.isExpired()) {
                String state =
                        each.isMissing()
                                ? Keyspace.MISSING
                                : each.state().name().toLowerCase(Locale.ROOT);
                counts.merge(state, 1.0, Double::sum);
            }
        }
        return counts;
    }

    private Map<String, Double> conditions() {
        List<Reading> all = readings();
        double serving = countServing(all, _ -> true);
        return Map.of(
                "serving",
                serving,
                "down",
                all.size() - serving,
                "leading",
                countServing(all, Store::isLeader),
                "leaderless",
                countServing(all, store -> !store.hasLeader()),
                "alarmed",
                countServing(all, Store::hasAlarm),
                "refusing",
                (double) all.stream().filter(each -> !each.reasons().isEmpty()).count(),
                "near-quota",
                countServing(all, Store::isNearQuota),
                "port-closed",
                (double) all.stream().filter(Reading::isPortClosed).count());
    }

    private static double countServing(List<Reading> all, Predicate<Store> condition) {
        return (double)
                all.stream()
                        .filter(each -> each.store() != null && condition.test(each.store()))
                        .count();
    }

    private static long bit(boolean isSet) {
        return isSet ? 1 : 0;
    }

    private Supplier<Map<String, Double>> perServingKeyspace(ToLongFunction<Store> value) {
        return perKeyspace(each -> each.store() == null ? null : value.applyAsLong(each.store()));
    }

    /**
     * Returns a gauge's values by keyspace name, for the first {@link #SHOWN_MAX} keyspaces. A null
     * value gives no series.
     */
    private Supplier<Map<String, Double>> perKeyspace(Function<Reading, @Nullable Long> value) {
        return () -> {
            List<Reading> all = readings();
            Map<String, Double> values = new HashMap<>();
            for (Reading each : all.subList(0, Math.min(all.size(), SHOWN_MAX))) {
                Long number = value.apply(each);
                if (number != null) {
                    values.put(each.name(), number.doubleValue());
                }
            }
            return values;
        };
    }

    private synchronized List<Reading> readings() {
        long now = clock.monotonicNanos();
        if (hasChanged || now - readNanos > READINGS_NANOS) {
            hasChanged = false;
            readNanos = now;
            readings =
                    keyspaces.catalog().keyspaces().stream()
                            .filter(each -> each.state() == State.ACTIVE)
                            .map(this::read)
                            .sorted(
                                    Comparator.comparingInt(Reading::urgency)
                                            .thenComparing(Reading::name))
                            .toList();
        }
        return readings;
    }

    private Reading read(Keyspace keyspace) {
        Store store = Store.of(keyspaces, keyspace.clusterId());
        List<String> reasons = new ArrayList<>();
        obstacles
                .atFrontend(keyspace.clusterId(), keyspace.address())
                .forEach(found -> reasons.add(found.reason()));
        if (store == null) {
            reasons.add(keyspace.isMissing() ? Keyspace.MISSING : "not-running");
        } else {
            store.obstacles().forEach(found -> reasons.add(found.reason()));
        }
        return new Reading(
                keyspace.name(), connections.applyAsInt(keyspace.clusterId()), reasons, store);
    }
}
