package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Peers;
import dev.plinth.walio.peers.Sizes;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.IntUnaryOperator;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/**
 * Sends combinations of all options of {@code RangeStream}. The parts together must equal the
 * response of {@code Range}, unless etcd 3.7 refuses the options. With {@code
 * -Dplinth.etcd37=true}, that version gets the same requests, and must send the same parts.
 *
 * <p>{@code -Dplinth.stream.cases=all} sends every combination.
 */
@Timeout(3600)
class RangeStreamIT {
    private static final String CASES =
            System.getProperty("plinth.stream.cases", Sizes.of("400", "20000"));
    private static final long SEED = Long.getLong("plinth.stream.seed", 1);
    private static final int KEYS = 40;
    private static final int FIRST_PART_KEYS = 10;
    private static final long LEASE = 7;
    private static final String[] FLAGS = {
        "--unsafe-no-fsync", "--heartbeat-interval=20", "--election-timeout=200"
    };

    /** Key and end: none, one, a few, all, all from a key on, and a reversed pair. */
    private static final String[] SPANS = {
        " l", "k05 ", "x ", "k10 k17", "k l", "\0 \0", "k25 \0", "l k"
    };

    /** Revision 5 is compacted, and 999 lies in the future. */
    private static final long[] REVISIONS = {0, -1, 5, 45, 999};

    private static final long[] LIMITS = {0, -1, 1, 7, 10, 11, 30, 1000, Long.MAX_VALUE};

    /** The last order and the last target are not in the protocol. */
    private static final int ORDERS = 4;

    private static final int TARGETS = 6;
    private static final int SWITCHES = 8;
    private static final int FILTERS = 5;
    private static final int COMBINATIONS =
            SPANS.length * REVISIONS.length * LIMITS.length * ORDERS * TARGETS * SWITCHES * FILTERS;

    @TempDir Path dir;

    @Test
    void partsAddUpToTheResponseOfRangeUnlessTheOptionsAreRefused() {
        try (Member tested = new Member(ServerProcess.plinth(dir.resolve("plinth"), FLAGS))) {
            forEachRequest(request -> compareWithRange(request, tested));
        }
    }

    @Test
    @EnabledIfSystemProperty(named = Peers.WITH_37, matches = "true")
    void partsAreThoseOfEtcd37() {
        Path etcd = Peers.etcd37();
        try (Member tested = new Member(ServerProcess.plinth(dir.resolve("plinth"), FLAGS));
                Member real = new Member(ServerProcess.program(etcd, dir.resolve("etcd"), FLAGS))) {
            forEachRequest(request -> compareWithEtcd(request, tested, real));
        }
    }

    private static void forEachRequest(Consumer<RangeRequest> check) {
        SplittableRandom random = new SplittableRandom(SEED);
        boolean isAll = CASES.equals("all");
        for (int i = 0; i < (isAll ? COMBINATIONS : Integer.parseInt(CASES)); i++) {
            RangeRequest request = combination(isAll ? i : random.nextInt(COMBINATIONS));
            // Most combinations are refused, so a short run clears the reasons for that.
            check.accept(isAll || i % 3 == 0 ? request : servable(request, i % 3 == 1));
        }
    }

    private static void compareWithRange(RangeRequest request, Member tested) {
        String refusal = refusal(request);
        String whole = outcome(() -> List.of(tested.kv.range(request)));
        assertThat(outcome(() -> List.of(merged(tested.parts(request)))))
                .as(DifferentialPeer.shown(request))
                .isEqualTo(refusal == null ? whole : refusal);
    }

    private static void compareWithEtcd(RangeRequest request, Member tested, Member real) {
        String shown = DifferentialPeer.shown(request);
        String refusal = refusal(request);
        if (refusal == null) {
            String whole = outcome(() -> List.of(tested.kv.range(request)));
            assertThat(tested.process.comparable(whole))
                    .as(shown)
                    .isEqualTo(outcome(() -> List.of(real.kv.range(request))));
        }
        if (refusal == null && isSpoiledByEtcd(request, real)) {
            return;
        }
        // etcd sends all keys at once if the limit is negative.
        UnaryOperator<List<RangeResponse>> seen =
                parts -> request.getLimit() < 0 ? List.of(merged(parts)) : parts;
        assertThat(tested.process.comparable(outcome(() -> seen.apply(tested.parts(request)))))
                .as(shown)
                .isEqualTo(outcome(() -> seen.apply(real.parts(request))));
    }

    /** etcd sorts each part by itself, and goes on after the last key of that order. */
    private static boolean isSpoiledByEtcd(RangeRequest request, Member real) {
        if (request.getSortTargetValue() == 0 || request.getCountOnly() || request.getLimit() < 0) {
            return false;
        }
        try {
            RangeResponse whole = real.kv.range(request);
            return whole.getMore() || whole.getCount() > FIRST_PART_KEYS;
        } catch (StatusRuntimeException _) {
            return false;
        }
    }

    /** What etcd 3.7 refuses only as a stream, in the order of its checks. Null for nothing. */
    private static @Nullable String refusal(RangeRequest request) {
        int order = request.getSortOrderValue();
        int target = request.getSortTargetValue();
        if (request.getKey().isEmpty() || order == ORDERS - 1 || target == TARGETS - 1) {
            return null;
        }
        if (order == RangeRequest.SortOrder.DESCEND_VALUE || (order != 0 && target != 0)) {
            return "UNIMPLEMENTED: RangeStream does not support custom sort orders";
        }
        return request.equals(unfiltered(request))
                ? null
                : "UNIMPLEMENTED: RangeStream does not support revision filters";
    }

    private static RangeRequest unfiltered(RangeRequest request) {
        return request.toBuilder()
                .clearMinModRevision()
                .clearMaxModRevision()
                .clearMinCreateRevision()
                .clearMaxCreateRevision()
                .build();
    }

    private static RangeRequest servable(RangeRequest request, boolean isByKey) {
        RangeRequest.Builder plain = unfiltered(request).toBuilder();
        return (isByKey
                        ? plain.clearSortTarget().setSortOrderValue(request.getSortOrderValue() % 2)
                        : plain.clearSortOrder())
                .build();
    }

    private static RangeRequest combination(int number) {
        int[] left = {number};
        IntUnaryOperator choice =
                count -> {
                    int chosen = left[0] % count;
                    left[0] /= count;
                    return chosen;
                };
        String[] span = SPANS[choice.applyAsInt(SPANS.length)].split(" ", -1);
        int switches = choice.applyAsInt(SWITCHES);
        int filter = choice.applyAsInt(FILTERS);
        return RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(span[0]))
                .setRangeEnd(ByteString.copyFromUtf8(span[1]))
                .setRevision(REVISIONS[choice.applyAsInt(REVISIONS.length)])
                .setLimit(LIMITS[choice.applyAsInt(LIMITS.length)])
                .setSortOrderValue(choice.applyAsInt(ORDERS))
                .setSortTargetValue(choice.applyAsInt(TARGETS))
                .setSerializable((switches & 1) != 0)
                .setKeysOnly((switches & 2) != 0)
                .setCountOnly((switches & 4) != 0)
                .setMinModRevision(filter == 1 ? 20 : 0)
                .setMaxModRevision(filter == 2 ? 20 : 0)
                .setMinCreateRevision(filter == 3 ? 20 : 0)
                .setMaxCreateRevision(filter == 4 ? -1 : 0)
                .build();
    }

    private static RangeResponse merged(List<RangeResponse> parts) {
        RangeResponse.Builder all = RangeResponse.newBuilder();
        parts.forEach(all::mergeFrom);
        return all.build();
    }

    private static String outcome(Supplier<List<RangeResponse>> call) {
        try {
            return call.get().stream()
                    .map(DifferentialPeer::shown)
                    .collect(Collectors.joining("\n"));
        } catch (StatusRuntimeException e) {
            return String.valueOf(e.getMessage());
        }
    }

    /** A member with keys. No two have the same value or revision. */
    private static final class Member implements AutoCloseable {
        final KVGrpc.KVBlockingStub kv;
        private final ServerProcess process;
        private final ManagedChannel channel;

        Member(ServerProcess process) {
            this.process = process;
            this.channel =
                    NettyChannelBuilder.forTarget(process.endpoint())
                            .usePlaintext()
                            .directExecutor()
                            .build();
            this.kv = KVGrpc.newBlockingStub(channel);
            var _ =
                    LeaseGrpc.newBlockingStub(channel)
                            .leaseGrant(
                                    LeaseGrantRequest.newBuilder()
                                            .setID(LEASE)
                                            .setTTL(36_000)
                                            .build());
            for (int i = 0; i < KEYS + 20; i++) {
                var _ =
                        kv.put(
                                PutRequest.newBuilder()
                                        .setKey(
                                                ByteString.copyFromUtf8(
                                                        "k%02d".formatted(i * 7 % KEYS)))
                                        .setValue(ByteString.copyFromUtf8("v" + i * 37 % 101))
                                        .setLease(i % 3 == 0 ? LEASE : 0)
                                        .build());
            }
            var _ =
                    kv.deleteRange(
                            DeleteRangeRequest.newBuilder()
                                    .setKey(ByteString.copyFromUtf8("k12"))
                                    .build());
            var _ = kv.compact(CompactionRequest.newBuilder().setRevision(10).build());
        }

        List<RangeResponse> parts(RangeRequest request) {
            List<RangeResponse> parts = new ArrayList<>();
            kv.rangeStream(request).forEachRemaining(part -> parts.add(part.getRangeResponse()));
            return parts;
        }

        @Override
        public void close() {
            channel.shutdownNow();
            process.close();
        }
    }
}
