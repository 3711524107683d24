package dev.plinth.server.process.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.clients.gateway.GatewayRoutes;
import dev.plinth.server.harness.KeyspaceSwitch;
import dev.plinth.server.process.hostile.ExtremeRequests.Case;
import dev.plinth.server.process.hostile.SmallServer.Kind;
import dev.plinth.walio.peers.Sizes;
import io.grpc.MethodDescriptor;
import io.grpc.health.v1.HealthGrpc;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * No well-formed request ends a server that has 256 MiB. This sends all {@link ExtremeRequests} and
 * long headers, with and without a login. The server must serve or refuse each, serve another
 * client's puts meanwhile, and start again afterwards. Needs the right to create control groups.
 *
 * <p>{@code -Dplinth.cases=REGEX} chooses the cases by the names that the test prints.
 */
@Timeout(value = 60, unit = TimeUnit.MINUTES)
class EveryFieldIT {
    /** One case for each guard. */
    private static final String SLICE =
            String.join(
                    "|",
                    "MAIN_STORE anonymous GRPC Authenticate name longest",
                    "MAIN_STORE root JSON Range unknown values",
                    "MAIN_STORE root GRPC Txn success.request_txn (widest|wider request_range)",
                    "MAIN_STORE root GRPC (RoleGrantPermission perm.key long |Range key compressed)",
                    "MAIN_STORE root header (client-api-version|:path|grpc-timeout)",
                    "MAIN_STORE \\w+ idle streams",
                    "MAIN_STORE anonymous idle (JSON watches|headers)",
                    "PROXY root responses with long values");

    private static final Pattern CHOSEN =
            Pattern.compile(System.getProperty("plinth.cases", Sizes.of(SLICE, ".")));

    private static final List<String> HEADERS =
            List.of(
                    ":path",
                    ":authority",
                    ":method",
                    ":scheme",
                    "content-type",
                    "user-agent",
                    "token",
                    "authorization",
                    "client-api-version",
                    "hasleader",
                    "grpc-timeout",
                    "grpc-encoding",
                    "traceparent",
                    "tracestate",
                    "origin",
                    "other",
                    "other-bin");

    private interface Load {
        /** Returns the different outcomes of its calls. */
        Set<String> run(ExtremeClient client) throws Exception;
    }

    private record Step(String name, boolean isLoggedIn, Load load) {}

    static Stream<Kind> kinds() {
        return Stream.of(Kind.values()).filter(kind -> !steps(kind).isEmpty());
    }

    private static List<Step> steps(Kind kind) {
        List<Step> steps = new ArrayList<>();
        for (boolean isLoggedIn : List.of(false, true)) {
            String prefix = kind + (isLoggedIn ? " root " : " anonymous ");
            for (Case form : cases(kind, isLoggedIn)) {
                steps.add(new Step(prefix + form, isLoggedIn, client -> client.send(form)));
            }
            // Such floods fill a keyspace's own quota, so that it refuses the other client too.
            if (kind != Kind.KEYSPACE) {
                steps.add(
                        idle(
                                prefix + "idle streams",
                                isLoggedIn,
                                client -> client.openIdleStreams(8)));
                steps.add(
                        idle(
                                prefix + "idle headers",
                                isLoggedIn,
                                client -> client.beginHeaders(300)));
            }
            if (kind == Kind.MAIN_STORE) {
                steps.add(
                        idle(
                                prefix + "idle JSON watches",
                                isLoggedIn,
                                client -> client.openJsonWatches(2000)));
            }
            for (String header : HEADERS) {
                steps.add(
                        new Step(
                                prefix + "header " + header,
                                isLoggedIn,
                                client -> {
                                    client.sendLongHeader(header, 3 * ExtremeRequests.MANY / 2);
                                    return Set.of();
                                }));
            }
            steps.add(
                    new Step(
                            prefix + "many headers",
                            isLoggedIn,
                            client -> {
                                client.sendManyHeaders(ExtremeRequests.MANY);
                                return Set.of();
                            }));
        }
        steps.add(
                reading(
                        kind + " root responses with long values",
                        ExtremeRequests.longResponses(
                                ExtremeRequests.STORED_CHARS, 1, ExtremeRequests.MANY)));
        steps.add(
                reading(
                        kind + " root responses with many keys",
                        ExtremeRequests.longResponses(0, 128, 1000)));
        steps.removeIf(step -> !CHOSEN.matcher(step.name()).find());
        return steps;
    }

    private static Step idle(String name, boolean isLoggedIn, Consumer<ExtremeClient> open) {
        return new Step(
                name,
                isLoggedIn,
                client -> {
                    open.accept(client);
                    return Set.of();
                });
    }

    private static Step reading(String name, List<Case> writesAndReads) {
        return new Step(
                name,
                /* isLoggedIn= */ true,
                client -> {
                    Set<String> outcomes = new TreeSet<>();
                    for (Case form : writesAndReads) {
                        outcomes.addAll(client.send(form));
                    }
                    return outcomes;
                });
    }

    private static List<Case> cases(Kind kind, boolean isLoggedIn) {
        List<Case> cases = new ArrayList<>();
        GatewayRoutes.methods()
                .distinct()
                // This has no fields, and would turn authentication off for the other cases.
                .filter(method -> !isLoggedIn || !method.equals(AuthGrpc.getAuthDisableMethod()))
                .sorted(Comparator.comparing(MethodDescriptor::getFullMethodName))
                .forEach(method -> {
                    cases.addAll(ExtremeRequests.of(method, RequestFormat.GRPC));
                    if (kind != Kind.PROXY) {
                        cases.addAll(ExtremeRequests.of(method, RequestFormat.JSON));
                    }
                });
        // These have no path in the JSON gateway.
        cases.addAll(ExtremeRequests.of(KVGrpc.getRangeStreamMethod(), RequestFormat.GRPC));
        cases.addAll(ExtremeRequests.of(HealthGrpc.getCheckMethod(), RequestFormat.GRPC));
        cases.addAll(ExtremeRequests.of(HealthGrpc.getWatchMethod(), RequestFormat.GRPC));
        cases.addAll(ExtremeRequests.of(KeyspaceSwitch.CHANGE, RequestFormat.GRPC));
        return cases;
    }

    @ParameterizedTest
    @MethodSource("kinds")
    void serverServesOrRefusesEachAndStartsAgain(Kind kind, @TempDir Path folder) throws Exception {
        List<String> failures = new ArrayList<>();
        // A step keeps its request once it has run, and all of them would fill the heap.
        Deque<Step> steps = new ArrayDeque<>(steps(kind));
        System.out.println(kind + " has " + steps.size() + " cases");
        // After a failure, a new server takes the remaining steps.
        while (!steps.isEmpty()) {
            String name = "the start";
            try (SmallServer server =
                    new SmallServer(
                            kind, Files.createDirectory(folder.resolve("left-" + steps.size())))) {
                server.setUp();
                try {
                    while (!steps.isEmpty()) {
                        name = steps.getFirst().name();
                        run(steps.removeFirst(), server);
                    }
                    server.checkMetrics();
                    server.restart();
                    assertThat(server.put()).isTrue();
                } catch (Exception | AssertionError e) {
                    failures.add(name + ": " + e + "; " + server.describeLog());
                    System.out.println("FAILED " + failures.getLast());
                }
            }
        }
        assertThat(failures).isEmpty();
    }

    private static void run(Step step, SmallServer server) throws Exception {
        Set<String> outcomes;
        boolean hasRoom;
        long startMillis = System.currentTimeMillis();
        try (ExecutorService thread = Executors.newSingleThreadExecutor();
                ExtremeClient client = server.extremeClient(step.isLoggedIn())) {
            outcomes = putUntilDone(thread.submit(() -> step.load().run(client)), server);
            hasRoom = server.put();
            if (step.name().matches("MAIN_STORE .* idle .*")) {
                server.checkLoginAndHealth();
            }
        }
        System.out.printf(
                "%s: %s in %d ms%n",
                step.name(), outcomes, System.currentTimeMillis() - startMillis);
        server.checkOutputs();
        if (step.name().contains(" wider ")) {
            // An idle member survives these, but only with heap that is planned for other pools.
            assertThat(outcomes).noneMatch(outcome -> outcome.contains("OK"));
        }
        if (step.isLoggedIn()
                && step.name().matches(".* (UserAdd|RoleAdd|RoleGrantPermission) .* x\\d\\d+")) {
            // What was accepted must load again.
            if (step.name().contains("GRPC") && outcomes.contains("OK ")) {
                server.restart();
            }
            server.resetUsersAndRoles();
        }
        if (!hasRoom
                || (step.isLoggedIn()
                        && step.name().matches(".* (wide request_put|responses) .*"))) {
            server.resetKeys();
        }
    }

    private static Set<String> putUntilDone(Future<Set<String>> load, SmallServer server)
            throws Exception {
        while (true) {
            try {
                return load.get(100, TimeUnit.MILLISECONDS);
            } catch (TimeoutException _) {
                var _ = server.put();
            }
        }
    }
}
