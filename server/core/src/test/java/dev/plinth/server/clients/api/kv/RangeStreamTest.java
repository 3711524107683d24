package dev.plinth.server.clients.api.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RangeStreamResponse;
import dev.plinth.mvcc.WriteView;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.clients.encoding.EncodedResponse;
import io.grpc.Status;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RangeStreamTest {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    /** The read waits for entries that other members have already applied. */
    @Test
    void permissionMayComeWithTheLastEntriesBeforeTheRead(@TempDir Path folder) {
        try (var around =
                new ServiceSurroundings(folder, MemoryBudget.unbounded(), Runnable::run)) {
            around.addUser("alice", "reader");
            around.enableAuth();
            around.member.catchUp = () -> permitReading(around, "reader");
            var call = new FakeCall(KVGrpc.getRangeStreamMethod(), around.headersOf("alice"));
            read(RangeRequest.newBuilder().setKey(KEY), call, around);
            assertThat(call.sent).isOne();
        }
    }

    private static void read(
            RangeRequest.Builder request, FakeCall call, ServiceSurroundings around) {
        around.start(call, request.build().toByteArray());
        assertThat(call.end()).isEqualTo(Status.OK);
    }

    /** After small pairs, a part would have many keys. */
    @ParameterizedTest
    @ValueSource(longs = {0, 190})
    void partsStaySmallWhenPairsBecomeLarge(long limit, @TempDir Path folder) {
        int small = 150;
        int large = 50;
        int largeBytes = 128 << 10;
        try (var around =
                new ServiceSurroundings(folder, MemoryBudget.unbounded(), Runnable::run)) {
            try (WriteView view = around.store.write()) {
                for (int i = 0; i < small + large; i++) {
                    view.put(new byte[] {'k', (byte) i}, new byte[i < small ? 1 : largeBytes], 0);
                }
                view.end();
            }
            List<Integer> sizes = new ArrayList<>();
            RangeResponse.Builder all = RangeResponse.newBuilder();
            var call = new FakeCall(KVGrpc.getRangeStreamMethod());
            call.receiver =
                    part -> {
                        sizes.add(part.size());
                        all.mergeFrom(decoded(part).getRangeResponse());
                    };
            read(
                    RangeRequest.newBuilder()
                            .setKey(KEY)
                            .setRangeEnd(ByteString.copyFromUtf8("l"))
                            .setLimit(limit),
                    call,
                    around);
            int target = ServiceLimits.DEFAULT.requestBytesMax();
            assertThat(sizes)
                    .allMatch(size -> size <= 2 * target + EncodedResponse.HEADER_BYTES_MAX + 20);
            assertThat(all.getCount()).isEqualTo(small + large);
            assertThat(all.getMore()).isEqualTo(limit != 0);
            assertThat(all.getKvsList())
                    .hasSize(limit == 0 ? small + large : (int) limit)
                    .extracting(pair -> pair.getKey().byteAt(1) & 0xFF)
                    .isSorted()
                    .doesNotHaveDuplicates();
        }
    }

    private static RangeStreamResponse decoded(EncodedResponse part) {
        ByteString.Output bytes = ByteString.newOutput();
        try {
            part.writeTo(bytes);
            return RangeStreamResponse.parseFrom(bytes.toByteString());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void permitReading(ServiceSurroundings around, String role) {
        around.apply(
                InternalRaftRequest.AUTH_ROLE_GRANT_PERMISSION_FIELD_NUMBER,
                AuthRoleGrantPermissionRequest.newBuilder()
                        .setName(role)
                        .setPerm(
                                Permission.newBuilder()
                                        .setPermType(Permission.Type.READ)
                                        .setKey(KEY))
                        .build());
    }
}
