package dev.plinth.keyspaces.metrics;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.keyspaces.local.KeyspaceObstacles;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.metrics.KeyspaceSample.StoreFigures;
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
 * near their quota, and then the rest. Each of these groups is sorted by name. Any thread may use
 * this class.
 *
 * <p>A <em>reading</em> is one keyspace's state at one moment. An <em>obstacle</em> is a reason why
 * a keyspace refuses valid calls.
 */
public final class KeyspaceMetrics {
    public static final int SHOWN_MAX = 100;

    /** How long readings are reused, because one scrape asks for them many times. */
    private static final long READINGS_TTL_NANOS = 100_000_000L;

    private static final Pattern KEYSPACE_LABEL = Pattern.compile("[{,]keyspace=\"[^\"]");

    private final LocalKeyspaces keyspaces;
    private final LongToIntFunction connections;
    private final KeyspaceObstacles obstacles;
    private final Clock clock;
    private volatile @Nullable Labeled<Counter> refusedConnections;
    private volatile boolean areReadingsStale = true;
    private List<KeyspaceSample> readings = List.of();
    private long lastReadNanos;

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
     * @param reasons all reasons that {@link #countRefusedConnection} may be called with, so that
     *     each has a series from the start
     */
    public void register(Metrics metrics, List<String> reasons) {
        Labeled<Counter> refused =
                metrics.counters(
                        "plinth_keyspace_refused_connections_total",
                        "Client connections that no store has served.",
                        "reason");
        reasons.forEach(refused::with);
        refusedConnections = refused;
        metrics.gauges(
                "plinth_keyspace_states",
                "Keyspaces that are creating, active, missing after a restore of the main store, or deleted with their files kept.",
                "state",
                this::countByState);
        metrics.gauges(
                "plinth_keyspace_replicas",
                "Active keyspaces that are, on this member, serving, leading, down, leaderless, alarmed, refusing, near-quota or port-closed.",
                "condition",
                this::countByCondition);
        registerPerKeyspace(metrics);
    }

    /**
     * Tells the main store's health checks and status how many keyspaces exist, and how many of
     * them refuse calls.
     */
    public void provideCountsTo(OtherStores others) {
        others.setCountSuppliers(
                () ->
                        (int)
                                keyspaces.catalog().keyspaces().stream()
                                        .filter(each -> each.state() != State.DELETED)
                                        .count(),
                () ->
                        (int)
                                readings().stream()
                                        .filter(each -> !each.refusalReasons().isEmpty())
                                        .count());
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
                perServingKeyspace(StoreFigures::revision));
        metrics.gauges(
                "plinth_keyspace_db_size_bytes",
                "Size of the keyspace's database file.",
                "keyspace",
                perServingKeyspace(StoreFigures::sizeBytes));
        metrics.gauges(
                "plinth_keyspace_quota_bytes",
                "Quota for the keyspace's database file.",
                "keyspace",
                perServingKeyspace(StoreFigures::quotaBytes));
        metrics.gauges(
                "plinth_keyspace_disk_bytes",
                "Size of all files of the keyspace on this member, with its log.",
                "keyspace",
                perServingKeyspace(StoreFigures::diskBytes));
        metrics.gauges(
                "plinth_keyspace_refusals",
                "Requests of the keyspace that were rejected or delayed for lack of memory, or rejected by the quota of a prefix.",
                "keyspace",
                perServingKeyspace(StoreFigures::refusedCalls));
        metrics.gauges(
                "plinth_keyspace_refusing",
                "1 for each reason why the keyspace refuses valid calls on this member. It has no series otherwise.",
                List.of("keyspace", "reason"),
                this::refusalReasonSeries);
    }

    private Map<List<String>, Double> refusalReasonSeries() {
        Map<List<String>, Double> values = new HashMap<>();
        readings().stream()
                .limit(SHOWN_MAX)
                .forEach(each ->
                        each.refusalReasons()
                                .forEach(reason -> values.put(List.of(each.name(), reason), 1.0)));
        return values;
    }

    /**
     * Returns the text of the member's {@code /metrics} without the series that name a keyspace or
     * one of its users.
     */
    public static String withoutPerKeyspaceSeries(String page) {
        return page.lines()
                .filter(line -> !KEYSPACE_LABEL.matcher(line).find())
                .collect(Collectors.joining("\n", "", "\n"));
    }

    public void countRefusedConnection(String reason) {
        Labeled<Counter> counters = refusedConnections;
        if (counters != null) {
            counters.with(reason).increment();
        }
    }

    /** Makes the next scrape take new readings. This does not block. */
    public void invalidateReadings() {
        areReadingsStale = true;
    }

    private Map<String, Double> countByState() {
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

    private Map<String, Double> countByCondition() {
        List<KeyspaceSample> all = readings();
        double serving = countServing(all, _ -> true);
        return Map.of(
                "serving",
                serving,
                "down",
                all.size() - serving,
                "leading",
                countServing(all, StoreFigures::isLeader),
                "leaderless",
                countServing(all, store -> !store.hasLeader()),
                "alarmed",
                countServing(all, StoreFigures::hasAlarm),
                "refusing",
                (double) all.stream().filter(each -> !each.refusalReasons().isEmpty()).count(),
                "near-quota",
                countServing(all, StoreFigures::isNearQuota),
                "port-closed",
                (double) all.stream().filter(KeyspaceSample::isPortClosed).count());
    }

    private static double countServing(
            List<KeyspaceSample> all, Predicate<StoreFigures> condition) {
        return (double)
                all.stream()
                        .filter(each -> each.store() != null && condition.test(each.store()))
                        .count();
    }

    private static long bit(boolean isSet) {
        return isSet ? 1 : 0;
    }

    private Supplier<Map<String, Double>> perServingKeyspace(ToLongFunction<StoreFigures> value) {
        return perKeyspace(each -> each.store() == null ? null : value.applyAsLong(each.store()));
    }

    /**
     * Returns a gauge's values by keyspace name, for the first {@link #SHOWN_MAX} keyspaces. A null
     * value gives no series.
     */
    private Supplier<Map<String, Double>> perKeyspace(
            Function<KeyspaceSample, @Nullable Long> value) {
        return () -> {
            List<KeyspaceSample> all = readings();
            Map<String, Double> values = new HashMap<>();
            for (KeyspaceSample each : all.subList(0, Math.min(all.size(), SHOWN_MAX))) {
                Long number = value.apply(each);
                if (number != null) {
                    values.put(each.name(), number.doubleValue());
                }
            }
            return values;
        };
    }

    private synchronized List<KeyspaceSample> readings() {
        long now = clock.monotonicNanos();
        if (areReadingsStale || now - lastReadNanos > READINGS_TTL_NANOS) {
            areReadingsStale = false;
            lastReadNanos = now;
            readings =
                    keyspaces.catalog().keyspaces().stream()
                            .filter(each -> each.state() == State.ACTIVE)
                            .map(this::read)
                            .sorted(
                                    Comparator.comparingInt(KeyspaceSample::sortRank)
                                            .thenComparing(KeyspaceSample::name))
                            .toList();
        }
        return readings;
    }

    private KeyspaceSample read(Keyspace keyspace) {
        StoreFigures store = StoreFigures.of(keyspaces, keyspace.clusterId());
        List<String> reasons = new ArrayList<>();
        obstacles
                .atFrontend(keyspace.clusterId(), keyspace.address())
                .forEach(found -> reasons.add(found.metricLabel()));
        if (store == null) {
            reasons.add(keyspace.isMissing() ? Keyspace.MISSING : "not-running");
        } else {
            store.obstacles().forEach(found -> reasons.add(found.metricLabel()));
        }
        return new KeyspaceSample(
                keyspace.name(), connections.applyAsInt(keyspace.clusterId()), reasons, store);
    }
}
