package dev.plinth.server.clients.status;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeQuery.KeysOnly;
import dev.plinth.mvcc.RangeQuery.RevisionFilter;
import dev.plinth.mvcc.RangeQuery.SortOrder;
import dev.plinth.mvcc.RangeQuery.SortTarget;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.Obstacle;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.http.GzipBody;
import dev.plinth.server.clients.http.HttpConnection;
import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.clients.http.SharedPage;
import dev.plinth.server.clients.json.JsonMapping;
import dev.plinth.server.config.Build;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.ExpositionFormat;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.threads.ThreadPools;
import dev.plinth.text.JsonStrings;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Serves the HTTP paths {@code /health}, {@code /livez}, {@code /readyz}, {@code /version} and
 * {@code /metrics} of one store. Nothing here blocks.
 */
public final class StatusEndpoints {
    private static final String LIVEZ = "/livez";
    private static final String READYZ = "/readyz";

    private static final List<String> LIVE_CHECKS = List.of("serializable_read");

    /**
     * Plinth's own check that the disk has not stalled. It runs if its path, {@code
     * /livez/disk_stall}, is requested. An orchestrator restarts members that fail {@code /livez}.
     * If the disk hangs, a restart would not help, and the cluster would lose a voter.
     *
     * <p>It also runs for {@code /readyz?disk_stall}, which older releases ignore. That is for an
     * orchestrator that stops a member if the others are ready: they must be able to store entries.
     */
    private static final String DISK_STALL = "disk_stall";

    /**
     * The check that the store has enough space and memory. It only runs if its path is requested.
     * As a part of {@code /readyz}, it would keep clients away from the member, so they could
     * neither read nor make room.
     */
    private static final String ROOM = "room";

    /**
     * The check that no keyspace refuses calls on this member. It only runs if its path is
     * requested, because one tenant's trouble must not take the member away from all others.
     */
    private static final String KEYSPACES = "keyspaces";

    /** The check that the process has warmed up. It only runs if its path is requested. */
    private static final String WARM = "warm";

    /**
     * The check that fails while this member is still warming up, if a voter that has finished its
     * warm-up could serve instead. It runs if the request has a query parameter of this name, which
     * older releases ignore. It also runs while clients have to wait for the warm-up.
     */
    private static final String PREFER_WARM = "prefer_warm";

    private static final String WRONG_KEYS = "the keys of this learner differ from the voters'";
    private static final String WARMING_UP = "the process is still warming up";

    private static final List<String> READY_CHECKS =
            List.of("data_corruption", "serializable_read", "linearizable_read", "non_learner");

    /** The read that health checks try. Any key will do, because only an error matters. */
    private static final RangeQuery PROBE =
            new RangeQuery(
                    /* key= */ new byte[0],
                    /* end= */ null,
                    /* limit= */ 1,
                    /* revision= */ 0,
                    SortOrder.NONE,
                    SortTarget.KEY,
                    KeysOnly.FROM_INDEX,
                    /* countOnly= */ false,
                    RevisionFilter.NONE);

    /**
     * The error that the check of a linearizable read reports while a stalled disk stops writes. In
     * etcd, these reads time out like writes. In Plinth they may succeed, but clients should still
     * use another member.
     */
    private static final String DISK_STALL_ERROR =
            ErrorMapping.text(RefusedException.of(EtcdError.TIMEOUT));

    /** Builds the metrics of all stores in the process, so that scrapes take one core at most. */
    private static final Executor PAGE_THREAD = ThreadPools.newPageThread();

    private record MetricsForm(ExpositionFormat format, boolean isCompressed) {}

    private final Map<MetricsForm, SharedPage> metricsPages = new ConcurrentHashMap<>();
    private final MemberState state;
    private final LocalMember member;
    private final Metrics metrics;
    private final DiskWatchdog watchdog;
    private final HealthMetrics healthMetrics;
    private final Log log;
    private volatile UnaryOperator<String> metricsFilter = UnaryOperator.identity();
    private volatile BooleanSupplier clientsAwaitWarmUp = () -> false;

    public StatusEndpoints(MemberState state, Metrics metrics, DiskWatchdog watchdog, Log log) {
        this.log = log;
        this.state = state;
        this.member = state.member();
        this.metrics = metrics;
        // The writes of this member's keyspaces can reveal a stalled disk too.
        this.watchdog = watchdog.or(state.otherStores()::logs);
        this.healthMetrics = new HealthMetrics(metrics);
    }

    /** Whether {@code /version} reports this version. */
    public boolean runsAs(CompatVersion version) {
        return member.runsAs(version);
    }

    /** Sets a function that rewrites the text of each {@code /metrics} response. */
    public void filterMetricsWith(UnaryOperator<String> filter) {
        metricsFilter = filter;
    }

    /**
     * Sets the test of whether the client ports are waiting for the warm-up. While they are, {@code
     * /health} fails, and {@code /readyz} includes the check {@code prefer_warm}.
     */
    public void setClientsAwaitWarmUp(BooleanSupplier waitsForWarmUp) {
        clientsAwaitWarmUp = waitsForWarmUp;
    }

    /** Responds and returns true if this class serves the path. */
    public boolean handle(
            HttpMethod method,
            QueryStringDecoder uri,
            HttpHeaders headers,
            HttpResponder response) {
        String path = uri.path();
        HttpRoute route = HttpRoute.of(path);
        switch (route) {
            case HEALTH -> onlyGet(method, response, () -> serveHealth(uri.parameters(), response));
            case VERSION -> onlyGet(method, response, () -> serveVersion(response));
            case METRICS -> serveMetrics(uri.parameters(), headers, response);
            case LIVEZ, READYZ -> {
                List<String> checks = requestedChecks(path, uri.parameters());
                if (checks == null) {
                    return false;
                }
                String endpointName = route == HttpRoute.LIVEZ ? "livez" : "readyz";

                onlyGet(
                        method,
                        response,
                        () -> runChecks(endpointName, checks, path, uri.parameters(), response));
            }
            case null, default -> {
                return false;
            }
        }
        return true;
    }

    private static void onlyGet(HttpMethod method, HttpResponder response, Runnable action) {
        if (method.equals(HttpMethod.GET)) {
            action.run();
            return;
        }
        response.header("Allow", "GET");
        HttpConnection.refuse(
                response, HttpResponseStatus.METHOD_NOT_ALLOWED, "Method Not Allowed\n");
    }

    private void serveHealth(Map<String, List<String>> parameters, HttpResponder response) {
        List<String> excluded = parameters.getOrDefault("exclude", List.of());
        boolean serializable =
                parameters.getOrDefault("serializable", List.of("")).getFirst().equals("true");
        for (AlarmMember alarm : state.alarms().active()) {
            String name = alarm.getAlarm().name();
            if (!excluded.contains(name)) {
                log.warn(
                        "serving /health false due to an alarm",
                        "alarm",
                        "memberID:"
                                + Long.toUnsignedString(alarm.getMemberID())
                                + " alarm:"
                                + name);
                respondUnhealthy(response, "ALARM " + name);
                return;
            }
        }
        if (state.alarms().hasWrongKeys() && !excluded.contains(AlarmType.CORRUPT.name())) {
            respondUnhealthy(response, WRONG_KEYS);
            return;
        }
        // A damaged member skips this test, so that the probe below reports the damage instead.
        if (!serializable && !member.expectsLeader() && member.damage() == null) {
            log.warn("serving /health false; no leader");
            respondUnhealthy(response, "RAFT NO LEADER");
            return;
        }
        if (!serializable && clientsAwaitWarmUp.getAsBoolean()) {
            respondUnhealthy(response, "WARMING UP");
            return;
        }
        // Liveness probes send serializable=true or exclude=NOSPACE. A shortage of space or memory
        // must not fail them, because a restart would not end it.
        String shortage =
                serializable || excluded.contains(AlarmType.NOSPACE.name())
                        ? null
                        : describe(Obstacle.thatFailHealthCheck(state));
        if (shortage != null) {
            respondUnhealthy(response, "NO ROOM: " + shortage);
            return;
        }
        probeRead(
                serializable,
                failure -> {
                    if (failure == null) {
                        healthMetrics.countHealthy();
                        response.respond(
                                HttpResponseStatus.OK,
                                HttpResponder.TEXT,
                                JsonMapping.utf8("{\"health\":\"true\",\"reason\":\"\"}"));
                    } else {
                        log.warn("serving /health false; Range fails", "error", failure);
                        respondUnhealthy(response, "RANGE ERROR:" + failure);
                    }
                });
    }

    /**
     * Counts and logs a failure of {@code /health}, and responds with status 503. As in etcd, this
     * response ends with a line break, and that of a healthy member does not.
     */
    private void respondUnhealthy(HttpResponder response, String reason) {
        healthMetrics.countUnhealthy();
        String output = "{\"health\":\"false\",\"reason\":" + JsonStrings.quote(reason) + "}";
        log.warn(
                "/health error",
                "output",
                output,
                "status-code",
                HttpResponseStatus.SERVICE_UNAVAILABLE.code());
        HttpConnection.refuse(response, HttpResponseStatus.SERVICE_UNAVAILABLE, output + "\n");
    }

    private static @Nullable String describe(List<Obstacle> obstacles) {
        return obstacles.isEmpty()
                ? null
                : obstacles.stream().map(Obstacle::text).collect(Collectors.joining("; "));
    }

    private @Nullable String keyspaceTrouble() {
        int troubled = state.otherStores().refusingCount();
        return troubled == 0
                ? null
                : troubled
                        + " of "
                        + state.otherStores().count()
                        + " refuse calls on this member; see plinth ctl keyspace status";
    }

    /** Tries a read, and passes null to {@code result} if it succeeds, otherwise the error. */
    private void probeRead(boolean serializable, Consumer<@Nullable String> result) {
        if (serializable) {
            result.accept(localReadError());
            return;
        }
        if (watchdog.stopsWritesOf(member.disk())) {
            result.accept(DISK_STALL_ERROR);
            return;
        }
        if (member.damage() != null) {
            // The log has the details. They may name keys, and no one is authenticated here.
            result.accept("this member takes no writes, because a page of its database is damaged");
            return;
        }
        member.readBarrier(
                BarrierCallback.of(
                        () -> result.accept(localReadError()),
                        reason -> result.accept(ErrorMapping.text(reason))));
    }

    /** Reads from the local store. Returns null on success, and otherwise the error's message. */
    private @Nullable String localReadError() {
        try (ReadView view = state.store().read()) {
            view.range(PROBE);
            return null;
        } catch (RuntimeException e) {
            return String.valueOf(e.getMessage());
        }
    }

    private void serveVersion(HttpResponder response) {
        String text =
                "{\"etcdserver\":"
                        + JsonStrings.quote(member.serverVersion())
                        + ",\"etcdcluster\":"
                        + JsonStrings.quote(
                                Objects.requireNonNullElse(member.clusterVersion(), "not_decided"))
                        + ",\"storage\":"
                        + JsonStrings.quote(
                                Objects.requireNonNullElse(member.storageVersion(), "unknown"))
                        + ",\"plinth\":"
                        + JsonStrings.quote(Build.OWN.version())
                        + ",\"commit\":"
                        + JsonStrings.quote(Build.OWN.commit())
                        + "}";
        response.respond(HttpResponseStatus.OK, "application/json", JsonMapping.utf8(text));
    }

    private void serveMetrics(
            Map<String, List<String>> parameters, HttpHeaders headers, HttpResponder response) {
        healthMetrics.countScrape();
        ExpositionFormat format =
                ExpositionFormat.fromQueryParameter(parameters.getOrDefault("format", List.of()));
        metricsPages
                .computeIfAbsent(
                        new MetricsForm(format, GzipBody.isAccepted(headers)),
                        form -> new SharedPage(PAGE_THREAD, () -> buildMetrics(form)))
                .serve(response);
    }

    private Consumer<HttpResponder> buildMetrics(MetricsForm form) {
        byte[] text = JsonMapping.utf8(metricsFilter.apply(form.format().write(metrics)));
        byte[] body = form.isCompressed() ? GzipBody.compress(text) : text;
        return response -> {
            if (form.isCompressed()) {
                response.header("Content-Encoding", "gzip");
            }
            response.respond(HttpResponseStatus.OK, form.format().contentType(), body);
        };
    }

    /** The checks that a path asks for; null if it names an unknown one. */
    private @Nullable List<String> requestedChecks(
            String path, Map<String, List<String>> parameters) {
        List<String> all;
        String rest;
        if (path.startsWith(LIVEZ)) {
            all = LIVE_CHECKS;
            rest = path.substring(LIVEZ.length());
        } else if (path.startsWith(READYZ)) {
            all = new ArrayList<>(READY_CHECKS);
            if (parameters.containsKey(PREFER_WARM) || clientsAwaitWarmUp.getAsBoolean()) {
                all.add(PREFER_WARM);
            }
            if (parameters.containsKey(DISK_STALL)) {
                all.add(DISK_STALL);
            }
            rest = path.substring(READYZ.length());
        } else {
            return null;
        }
        if (rest.isEmpty() || rest.equals("/")) {
            return all;
        }
        String name = rest.substring(1);
        if (path.equals(LIVEZ + "/" + DISK_STALL)) {
            return List.of(DISK_STALL);
        }
        if (path.equals(READYZ + "/" + name) && List.of(ROOM, KEYSPACES, WARM).contains(name)) {
            return List.of(name);
        }
        return rest.startsWith("/") && all.contains(name) ? List.of(name) : null;
    }

    /**
     * Runs the checks of {@code /livez} or {@code /readyz} that the request has not excluded, and
     * responds.
     */
    private void runChecks(
            String endpointName,
            List<String> checks,
            String path,
            Map<String, List<String>> parameters,
            HttpResponder response) {
        // A check that the path names cannot be excluded. The 2 counts the slashes around the
        // endpoint's name, as in "/livez/".
        boolean pathNamesCheck = path.length() > endpointName.length() + 2;
        List<String> excluded =
                pathNamesCheck ? List.of() : parameters.getOrDefault("exclude", List.of());
        List<String> wanted = checks.stream().filter(check -> !excluded.contains(check)).toList();
        List<String> unknown =
                excluded.stream()
                        .filter(check -> !check.isEmpty() && !checks.contains(check))
                        .map(JsonStrings::quote)
                        .toList();
        if (!unknown.isEmpty()) {
            log.warn(
                    "some health checks cannot be excluded",
                    "missing-health-checks",
                    String.join(",", unknown));
        }
        boolean verbose = parameters.containsKey("verbose");
        Report report = new Report(path, wanted, verbose, response);
        // Count the keyspaces only for a verbose request. That takes a lock, for which an
        // orchestrator's probe must not wait.
        if (verbose
                && !pathNamesCheck
                && path.startsWith(READYZ)
                && state.otherStores().count() > 0) {
            report.addLine("[+]" + KEYSPACES + " excluded: see " + READYZ + "/" + KEYSPACES + "\n");
        }
        if (wanted.isEmpty()) {
            report.send();
        }
        for (String check : wanted) {
            startCheck(
                    check,
                    failure -> {
                        healthMetrics.recordCheck(endpointName, check, failure == null);
                        report.addResult(check, failure);
                    });
        }
    }

    private void startCheck(String check, Consumer<@Nullable String> result) {
        switch (check) {
            case "serializable_read" -> probeRead(/* serializable= */ true, result);
            case "linearizable_read" -> probeRead(/* serializable= */ false, result);
            case "data_corruption" ->
                    result.accept(
                            state.alarms().isActive(AlarmType.CORRUPT)
                                    ? "alarm activated: CORRUPT"
                                    : state.alarms().hasWrongKeys() ? WRONG_KEYS : null);
            case DISK_STALL -> result.accept(watchdog.stallReason());
            case ROOM ->
                    result.accept(
                            state.alarms().isActive(AlarmType.NOSPACE)
                                    ? "alarm activated: NOSPACE"
                                    : describe(Obstacle.shortagesOf(state)));
            case KEYSPACES -> result.accept(keyspaceTrouble());
            case WARM -> result.accept(member.isCold() ? WARMING_UP : null);
            case PREFER_WARM -> result.accept(member.defersToWarmVoter() ? WARMING_UP : null);
            case "non_learner" ->
                    result.accept(servesAllCalls() ? null : "not supported for learner");
            default -> throw new IllegalStateException(check);
        }
    }

    /**
     * Whether this member is a voter, or a learner that serves all calls. A member that joins is
     * neither: it is not in its own list of members until it has nearly caught up.
     */
    private boolean servesAllCalls() {
        return member.members().stream().anyMatch(each -> each.id() == member.memberId())
                && (state.servesAsLearner() || !member.isLearner());
    }

    /** Collects the results of the checks, and responds after the last one. */
    private final class Report {
        private final String path;
        private final List<String> lines = new ArrayList<>();
        private final AtomicInteger pendingChecks;
        private final boolean verbose;
        private final HttpResponder response;
        private boolean failed;

        /**
         * Whether a failure must be logged. A running warm-up is not logged, because every start
         * has one.
         */
        private boolean hasFailureToLog;

        Report(String path, List<String> checks, boolean verbose, HttpResponder response) {
            this.path = path;
            this.pendingChecks = new AtomicInteger(checks.size());
            this.verbose = verbose;
            this.response = response;
        }

        void addLine(String line) {
            synchronized (lines) {
                lines.add(line);
            }
        }

        void addResult(String check, @Nullable String failure) {
            synchronized (lines) {
                failed |= failure != null;
                hasFailureToLog |= failure != null && !failure.equals(WARMING_UP);
                lines.add(
                        failure == null
                                ? "[+]" + check + " ok\n"
                                : "[-]" + check + " failed: " + failure + "\n");
            }
            if (pendingChecks.decrementAndGet() == 0) {
                send();
            }
        }

        void send() {
            String text;
            boolean hasFailed;
            boolean mustLog;
            synchronized (lines) {
                hasFailed = failed;
                mustLog = hasFailureToLog;
                text = hasFailed || verbose ? String.join("", lines) : "";
            }
            if (mustLog) {
                log.error(
                        "Health check error",
                        "path",
                        path,
                        "reason",
                        text,
                        "status-code",
                        HttpResponseStatus.SERVICE_UNAVAILABLE.code());
            }
            response.header("X-Content-Type-Options", "nosniff");
            response.respond(
                    hasFailed ? HttpResponseStatus.SERVICE_UNAVAILABLE : HttpResponseStatus.OK,
                    HttpResponder.TEXT,
                    JsonMapping.utf8(text + (hasFailed ? "\n" : "ok\n")));
        }
    }
}
