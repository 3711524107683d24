package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.interop.DifferentialPeer;
import dev.plinth.server.interop.RandomAuthOperations;
import dev.plinth.server.interop.RandomOperations;
import dev.plinth.walio.peers.Peers;
import dev.plinth.walio.peers.Sizes;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Sends the random requests of the server's comparison to one etcd member directly, and to another
 * through the proxy. Responses, errors, events and hashes must be the same. Messages above the size
 * limits must get the errors of etcd's proxy.
 *
 * <p>For a longer run, set {@code -Dplinth.proxy.operations=100000}; for other requests, {@code
 * -Dplinth.proxy.seed=N}.
 */
@Timeout(3600)
class ProxyDifferentialIT {
    private static final int OPERATIONS =
            Integer.getInteger("plinth.proxy.operations", Sizes.of(400, 10_000));
    private static final long SEED = Long.getLong("plinth.proxy.seed", 1);
    private static final int EVENTS_EVERY = 100;
    private static final String[] FLAGS = {
        "--bcrypt-cost=4",
        "--auth-token-ttl=36000",
        "--unsafe-no-fsync",
        "--heartbeat-interval=20",
        "--election-timeout=200"
    };

    @TempDir private Path folder = Path.of("");

    private static List<String> proxy(ServerProcess member, String address, String... more) {
        List<String> words = new ArrayList<>(List.of("grpc-proxy", "start"));
        words.add("--endpoints=" + member.endpoint());
        words.add("--listen-addr=" + address);
        words.add("--advertise-client-url=" + address);
        words.addAll(List.of(more));
        return words;
    }

    @Test
    void randomRequestsGetTheResponsesOfAMember() throws Exception {
        String front = EtcdProcesses.address();
        try (ServerProcess alone = ServerProcess.etcd(folder.resolve("alone"), FLAGS);
                ServerProcess behind = ServerProcess.etcd(folder.resolve("behind"), FLAGS);
                ProxyRun.Running proxy = new ProxyRun().start(proxy(behind, front))) {
            proxy.awaitReady();
            try (DifferentialPeer reference = new DifferentialPeer(alone.endpoint());
                    DifferentialPeer tested = new DifferentialPeer(front)) {
                compare(reference, tested);
            }
        }
    }

    private static void compare(DifferentialPeer reference, DifferentialPeer tested)
            throws Exception {
        for (Message request : RandomAuthOperations.setUp()) {
            assertThat(tested.answer(request, RandomAuthOperations.NOBODY))
                    .isEqualTo(reference.answer(request, RandomAuthOperations.NOBODY));
        }
        SplittableRandom random = new SplittableRandom(SEED);
        RandomOperations operations = new RandomOperations(random.split());
        RandomAuthOperations auth = new RandomAuthOperations(random.split());
        for (int i = 0; i < OPERATIONS; i++) {
            Message request = random.nextInt(12) == 0 ? auth.next() : operations.next();
            String caller = auth.caller();
            if (request instanceof CompactionRequest || i % EVENTS_EVERY == 0) {
                compareEvents(reference, tested);
            }
            String expected = reference.answer(request, caller);
            String response = tested.answer(request, caller);
            if (!isFromCache(request, response, expected, reference.revision())) {
                String name = request.getClass().getSimpleName();
                assertThat(response)
                        .as(
                                "operation %d of seed %d by \"%s\": %s %s",
                                i, SEED, caller, name, DifferentialPeer.shown(request))
                        .isEqualTo(expected);
            }
            operations.revisionIs(reference.revision());
        }
        compareEvents(reference, tested);
        assertThat(tested.hash()).isEqualTo(reference.hash());
    }

    /**
     * As in etcd's proxy, a serializable read may get an older response, and the cache refuses a
     * compacted revision before a member could refuse the user.
     */
    private static boolean isFromCache(
            Message request, String response, String expected, long revision) {
        if (!(request instanceof RangeRequest range && range.getSerializable())) {
            return false;
        }
        return expected.startsWith("header")
                ? response.startsWith("header")
                        && !response.startsWith("header { revision: " + revision + " }")
                : response.endsWith("has been compacted");
    }

    private static void compareEvents(DifferentialPeer reference, DifferentialPeer tested)
            throws Exception {
        assertThat(tested.eventsUpTo(reference.revision()))
                .isEqualTo(reference.eventsUpTo(reference.revision()));
    }

    /** The sizes lie around the limits of the proxy, of the member, and of gRPC in each. */
    @Test
    void messagesAboveTheLimitsGetTheErrorsOfEtcdsProxy() throws Exception {
        List<List<String>> limits =
                List.of(
                        List.of(),
                        List.of("--max-send-bytes=0", "--max-recv-bytes=1200000"),
                        List.of("--max-send-bytes=3000000"));
        List<String> etcd = List.of(Peers.of37("etcd").orElseGet(Peers::etcd).toString());
        try (ServerProcess member = ServerProcess.etcd(folder.resolve("member"), FLAGS)) {
            for (List<String> limit : limits) {
                String[] flags = limit.toArray(String[]::new);
                String real = EtcdProcesses.address();
                String own = EtcdProcesses.address();
                try (ServerProcess reference =
                                ServerProcess.in(folder, etcd, 0, proxy(member, real, flags));
                        ProxyRun.Running tested = new ProxyRun().start(proxy(member, own, flags))) {
                    reference.awaitStartLine("started gRPC proxy");
                    tested.awaitReady();
                    assertThat(errors(own)).as("%s", limit).isEqualTo(errors(real));
                }
            }
        }
    }

    private static List<String> errors(String proxy) throws Exception {
        ManagedChannel channel = NettyChannelBuilder.forTarget(proxy).usePlaintext().build();
        KVGrpc.KVBlockingStub kv =
                KVGrpc.newBlockingStub(channel).withDeadlineAfter(90, TimeUnit.SECONDS);
        List<String> errors = new ArrayList<>();
        try {
            for (int size : new int[] {1_600_000, 2_200_000, 4_300_000}) {
                PutRequest put = put("large", size);
                errors.add(error(() -> kv.put(put)));
                RequestOp.Builder operation = RequestOp.newBuilder().setRequestPut(put);
                errors.add(
                        error(() -> kv.txn(TxnRequest.newBuilder().addSuccess(operation).build())));
                AuthUserAddRequest user =
                        AuthUserAddRequest.newBuilder()
                                .setName("u".repeat(size))
                                .setPassword("p")
                                .build();
                errors.add(error(() -> AuthGrpc.newBlockingStub(channel).userAdd(user)));
            }
            errors.add(error(() -> kv.put(put("large", 1_300_000))));
            RangeRequest read =
                    RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("large")).build();
            errors.add(error(() -> kv.range(read)));
            return errors;
        } finally {
            channel.shutdownNow();
        }
    }

    private static PutRequest put(String key, int size) {
        return PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(ByteString.copyFrom(new byte[size]))
                .build();
    }

    private static String error(Runnable call) {
        try {
            call.run();
            return "OK";
        } catch (StatusRuntimeException e) {
            // etcd's proxy turns the code of a member's error into UNKNOWN. Ours keeps it.
            return String.valueOf(e.getMessage()).replaceFirst("^\\w+: etcdserver", "etcdserver");
        }
    }
}
