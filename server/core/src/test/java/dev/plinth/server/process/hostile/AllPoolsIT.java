package dev.plinth.server.process.hostile;

import static dev.plinth.server.process.hostile.ExtremeRequests.NAME;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.process.hostile.SmallServer.Kind;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Fills the pools of a member with 256 MiB and a backup, each until it refuses, and keeps them
 * full. Then the widest and the longest requests fill the rest. Needs the right to create control
 * groups.
 */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class AllPoolsIT {
    private static final String NO_MEMORY = "memory budget exceeded";
    private static final int STEPS_MAX = 200_000;
    private static final int LONG_CHARS = 30_000;
    private static final ByteString VALUE = ByteString.copyFrom(new byte[1_400_000]);
    private static final ByteString VALUE_KEY = ByteString.copyFromUtf8("value");
    private static final RangeRequest READ = RangeRequest.newBuilder().setKey(VALUE_KEY).build();

    private interface Step {
        void run(int number) throws StatusException, InterruptedException;
    }

    /** These fill the log but not the database, so they cause no checkpoint. */
    @ParameterizedTest
    @EnumSource(names = {"MAIN_STORE", "KEYSPACE"})
    void memberStartsAgainAfterLongWritesThatChangeNothing(Kind kind, @TempDir Path folder)
            throws Exception {
        TxnRequest.Builder failing = TxnRequest.newBuilder();
        failing.addCompareBuilder().setKey(VALUE_KEY).setVersion(1);
        failing.addSuccessBuilder().getRequestPutBuilder().setKey(VALUE_KEY).setValue(VALUE);
        try (SmallServer server = new SmallServer(kind, folder)) {
            server.setUp();
            // An ordinary checkpoint can come by chance, but not in each round.
            for (int round = 0; round < 3; round++) {
                for (int i = 0; i < 80; i++) {
                    assertThat(server.keys().txn(failing.build()).getSucceeded()).isFalse();
                }
                server.restart();
            }
            assertThat(server.put()).isTrue();
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"MAIN_STORE", "KEYSPACE"})
    void memberServesAndStartsAgainWithAllPoolsFull(Kind kind, @TempDir Path folder)
            throws Exception {
        try (SmallServer server =
                new SmallServer(kind, folder, "--backup-url=" + folder.resolve("backup").toUri())) {
            server.setUp();
            try (ExtremeClient headers = server.extremeClient(/* isLoggedIn= */ true);
                    ExecutorService threads = Executors.newCachedThreadPool()) {
                // These fill the backup's buffer and the log.
                for (int i = 0; i < 30; i++) {
                    put(server, VALUE_KEY, VALUE, /* lease= */ 0);
                }
                fillSharedMemory(server, headers, kind);

                List<Future<Set<String>>> floods = new ArrayList<>();
                floods.add(threads.submit(() -> flood(server, "Txn success.request_txn wide ")));
                floods.add(threads.submit(() -> flood(server, "Put value long ")));
                floods.add(threads.submit(() -> flood(server, "Range key compressed")));
                List<ClientCall<?, ?>> unread = readWithoutReceiving(server);
                for (Future<Set<String>> flood : floods) {
                    System.out.println(flood.get() + "; " + server.anonymousMiB() + " MiB");
                }
                unread.forEach(call -> call.cancel("done", null));

                fill(
                        server,
                        "the key index takes",
                        i -> put(server, longText("key", i), ByteString.EMPTY, /* lease= */ 0));
                System.out.println(flood(server, "Txn success.request_txn wide request_range"));
                assertThat(server.keys().range(READ).getKvs(0).getValue()).isEqualTo(VALUE);
                server.checkOutputs();
            }
            server.restart();
            assertThat(server.keys().range(READ).getKvs(0).getValue()).isEqualTo(VALUE);
        }
    }

    /** Each kind must still get memory after the earlier ones have taken all that they can. */
    private static void fillSharedMemory(SmallServer server, ExtremeClient headers, Kind kind)
            throws Exception {
        fill(
                server,
                "the users, roles",
                i -> {
                    String name = longText("role", i).substring(0, 4000).toStringUtf8();
                    var _ =
                            server.auth()
                                    .roleAdd(AuthRoleAddRequest.newBuilder().setName(name).build());
                });
        BlockingClientCall<WatchRequest, WatchResponse> stream =
                ClientCalls.blockingBidiStreamingCall(
                        server.root(), WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
        if (kind == Kind.MAIN_STORE) {
            // A keyspace would lose the connection that keeps them.
            headers.sendLongHeader("other", 4);
        }
        fill(server, "watchers and leases", i -> watch(stream, longText("watched", i)));

        long lease =
                SmallServer.patient(LeaseGrpc.newBlockingStub(server.root()))
                        .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(3600).build())
                        .getID();
        fill(
                server,
                "leases and their keys",
                i -> put(server, longText("leased", i), ByteString.EMPTY, lease));
        AuthenticateRequest login =
                AuthenticateRequest.newBuilder().setName(NAME).setPassword(NAME).build();
        fill(server, "the tokens", _ -> server.auth().authenticate(login));
    }

    /** Repeats a step until it is refused with this text. It must succeed at least once. */
    private static void fill(SmallServer server, String refusal, Step step) throws Exception {
        int done = 0;
        try {
            for (; done < STEPS_MAX; done++) {
                step.run(done);
            }
        } catch (StatusException | StatusRuntimeException e) {
            System.out.println(
                    "after "
                            + done
                            + ", with "
                            + server.anonymousMiB()
                            + " MiB: "
                            + e.getMessage());
            assertThat(e).hasMessageContainingAll(NO_MEMORY, refusal);
        }
        assertThat(done).as(refusal).isBetween(1, STEPS_MAX - 1);
        server.checkOutputs();
    }

    private static ByteString longText(String kind, int number) {
        return ByteString.copyFromUtf8(kind + number + "x".repeat(LONG_CHARS));
    }

    private static void put(SmallServer server, ByteString key, ByteString value, long lease) {
        var _ =
                server.keys()
                        .put(
                                PutRequest.newBuilder()
                                        .setKey(key)
                                        .setValue(value)
                                        .setLease(lease)
                                        .build());
    }

    private static void watch(
            BlockingClientCall<WatchRequest, WatchResponse> stream, ByteString key)
            throws StatusException, InterruptedException {
        var _ =
                stream.write(
                        WatchRequest.newBuilder()
                                .setCreateRequest(WatchCreateRequest.newBuilder().setKey(key))
                                .build());
        WatchResponse response = Objects.requireNonNull(stream.read());
        if (response.getCanceled()) {
            throw Status.CANCELLED.withDescription(response.getCancelReason()).asException();
        }
    }

    /** Sends those extreme requests whose names contain this text. */
    private static Set<String> flood(SmallServer server, String name) throws Exception {
        Set<String> outcomes = new TreeSet<>();
        try (ExtremeClient client = server.extremeClient(/* isLoggedIn= */ true)) {
            for (var method :
                    List.of(
                            KVGrpc.getTxnMethod(),
                            KVGrpc.getPutMethod(),
                            KVGrpc.getRangeMethod())) {
                for (ExtremeRequests.Case form : ExtremeRequests.of(method, RequestFormat.GRPC)) {
                    if (form.toString().contains(name)) {
                        outcomes.addAll(client.send(form));
                    }
                }
            }
        }
        assertThat(outcomes).as(name).isNotEmpty();
        return outcomes;
    }

    /** Starts more long reads than the budget holds, and takes none of their responses. */
    private static List<ClientCall<?, ?>> readWithoutReceiving(SmallServer server) {
        List<ClientCall<?, ?>> calls = new ArrayList<>();
        for (int i = 0; i < 30; i++) {
            var call = server.root().newCall(KVGrpc.getRangeMethod(), CallOptions.DEFAULT);
            call.start(new ClientCall.Listener<>() {}, new Metadata());
            call.sendMessage(READ);
            call.halfClose();
            calls.add(call);
        }
        return calls;
    }
}
