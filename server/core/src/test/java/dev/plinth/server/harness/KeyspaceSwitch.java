package dev.plinth.server.harness;

import com.google.gson.JsonObject;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.server.clients.api.InsightCalls;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import java.io.UncheckedIOException;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/**
 * With {@code -Dplinth.keyspace=true}, a test gets a keyspace where it has asked for a member of
 * Plinth. The keyspace takes the test's client port, and the main store moves to ports that the
 * test does not know. So no test can pass against the main store by mistake.
 */
public final class KeyspaceSwitch {
    static final String PROPERTY = "plinth.keyspace";
    public static final boolean IS_ON = Boolean.getBoolean(PROPERTY);

    private static final String NAME = "tested";
    private static final String LISTEN = "--listen-client-urls=";
    private static final String ADVERTISE = "--advertise-client-urls=";
    private static final long DEFAULT_QUOTA_BYTES = 2L << 30;
    private static final Duration LIMIT = Duration.ofMinutes(2);
    private static final long POLL_NANOS = 100_000_000L;
    public static final MethodDescriptor<StringValue, StringValue> CHANGE =
            InsightCalls.DU.toBuilder().setFullMethodName("plinth.Keyspaces/Change").build();

    private final List<String> command;
    private final URI url;
    private final String advertised;
    private final String mainEndpoint;
    private final String metricsEndpoint;
    private long mainId;
    private long keyspaceId;

    /**
     * @param command starts the member as the test wants it, with one client URL
     */
    KeyspaceSwitch(List<String> command) {
        this.command = List.copyOf(command);
        url = URI.create(flag(LISTEN).orElseThrow());
        advertised = flag(ADVERTISE).orElseThrow();
        mainEndpoint = url.getHost() + ":" + LoopbackPorts.free();
        metricsEndpoint = url.getHost() + ":" + LoopbackPorts.free();
    }

    private Optional<String> flag(String prefix) {
        return command.reversed().stream()
                .filter(word -> word.startsWith(prefix))
                .findFirst()
                .map(word -> word.substring(prefix.length()));
    }

    /** The command that leaves the test's port to the keyspace. */
    List<String> command() {
        // The keyspace's port has TLS if a client URL has. The plain one is for this class.
        String plain = "http://" + mainEndpoint;
        String secure = "https://" + url.getHost() + ":" + LoopbackPorts.free();
        boolean hasTls = url.getScheme().equals("https");
        List<String> moved = new ArrayList<>(command);
        moved.add(LISTEN + (hasTls ? plain + "," + secure : plain));
        moved.add(ADVERTISE + (hasTls ? secure : plain));
        moved.add("--listen-metrics-urls=http://" + metricsEndpoint);
        return moved;
    }

    /** Creates the keyspace unless it exists, and waits until it serves on this member. */
    void awaitKeyspace() {
        ManagedChannel main = NettyChannelBuilder.forTarget(mainEndpoint).usePlaintext().build();
        try {
            repeat(() -> create(main));
        } finally {
            main.shutdownNow();
        }
        repeat(() -> {
            String state = Http.get(metricsEndpoint, "/keyspaces/" + NAME + "/readyz").strip();
            return state.equals("ok") ? Optional.empty() : Optional.of(state);
        });
    }

    /** Returns why it has failed, as it does while other members are starting. */
    private Optional<String> create(ManagedChannel main) {
        String change =
                """
                {"action": "CREATE", "keyspace": "%s", "settings":
                  {"address": {"port": %d, "serverNames": [], "clientNames": []}, "quotaBytes": %d}}
                """
                        .formatted(NAME, url.getPort(), quotaBytes());
        try {
            StringValue outcome =
                    ClientCalls.blockingUnaryCall(
                            main,
                            CHANGE,
                            CallOptions.DEFAULT.withDeadlineAfter(
                                    LIMIT.toSeconds(), TimeUnit.SECONDS),
                            StringValue.of(change));
            JsonObject keyspace =
                    InsightCalls.decode(outcome, JsonObject.class).getAsJsonObject("keyspace");
            keyspaceId = Long.parseUnsignedLong(keyspace.get("id").getAsString(), 16);
            mainId =
                    MaintenanceGrpc.newBlockingStub(main)
                            .status(StatusRequest.getDefaultInstance())
                            .getHeader()
                            .getClusterId();
            return Optional.empty();
        } catch (StatusRuntimeException e) {
            return Optional.of(e.toString()).filter(why -> !why.contains("exists already"));
        }
    }

    private long quotaBytes() {
        return flag("--quota-backend-bytes=").map(Long::parseLong).orElse(DEFAULT_QUOTA_BYTES);
    }

    private static void repeat(Supplier<Optional<String>> attempt) {
        Instant limit = Instant.now().plus(LIMIT);
        while (true) {
            Optional<String> failure;
            try {
                failure = attempt.get();
            } catch (UncheckedIOException e) {
                failure = Optional.of(e.toString());
            }
            if (failure.isEmpty()) {
                return;
            }
            if (Instant.now().isAfter(limit)) {
                throw new AssertionError("the keyspace does not serve: " + failure.get());
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** Replaces the ID and URL of a keyspace that this member has created. */
    String asOfMainStore(String output) {
        return keyspaceId == 0
                ? output
                : output.replace(Long.toUnsignedString(keyspaceId), Long.toUnsignedString(mainId))
                        .replace(Long.toHexString(keyspaceId), Long.toHexString(mainId))
                        .replace(url.toString(), advertised);
    }
}
