package dev.plinth.server.clients.api.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.testing.RandomWrites;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A write that is not decoded must get the same log entry and the same response, or the same error,
 * as one that is. {@code SimpleWriteApplyTest} compares the two ways to apply that entry.
 */
final class SimpleWriteCallsTest {
    private static final int WRITES = 400;

    /** Refuses the long values of {@link RandomWrites}. */
    private static final int REQUEST_BYTES_MAX = RandomWrites.LONG_VALUE_BYTES / 2;

    private int simpleWrites;

    @ParameterizedTest
    @CsvSource({"1, 128", "2, 1", "3, 0"})
    void bothWaysGiveTheSameEntriesAndResponses(
            long seed, int txnOperationsMax, @TempDir Path first, @TempDir Path second) {
        Random random = new Random(seed);
        RandomWrites writes = new RandomWrites(random);
        try (ServiceSurroundings skipping = open(first, txnOperationsMax);
                ServiceSurroundings decoding = open(second, txnOperationsMax)) {
            for (int step = 0; step < WRITES; step++) {
                if (step == WRITES / 2) {
                    for (ServiceSurroundings member : List.of(skipping, decoding)) {
                        member.addUser("guest", "guests");
                        member.enableAuth();
                    }
                }
                String user = step < WRITES / 2 ? "" : random.nextInt(4) == 0 ? "guest" : "root";
                Message write = writes.next(skipping.store);
                int simpleBefore = simpleWrites;
                String expected = outcome(decoding, user, RandomWrites.notSimple(write));
                assertThat(simpleWrites).isEqualTo(simpleBefore);
                assertThat(outcome(skipping, user, write))
                        .as("step %d: %s", step, write)
                        .isEqualTo(expected);
            }
            assertThat(skipping.store.hashKv(0)).isEqualTo(decoding.store.hashKv(0));
        }
        assertThat(simpleWrites).isGreaterThan(WRITES / 10);
    }

    private static ServiceSurroundings open(Path folder, int txnOperationsMax) {
        return new ServiceSurroundings(
                folder,
                new MemoryBudget(8 << 20),
                Runnable::run,
                new ServiceLimits(REQUEST_BYTES_MAX, txnOperationsMax, 0, 1L << 40, 1));
    }

    /** Makes the call, applies what it proposes, and describes all that it has caused. */
    private String outcome(ServiceSurroundings member, String user, Message write) {
        FakeCall call =
                new FakeCall(
                        write instanceof PutRequest ? KVGrpc.getPutMethod() : KVGrpc.getTxnMethod(),
                        user.isEmpty() ? Headers.NONE : member.headersOf(user));
        // The member knows the new token.
        member.member.appliedIndex = member.member.appliedIndex() + 1;
        List<byte[]> effects = new ArrayList<>();
        call.receiver =
                response -> {
                    byte[] bytes = new byte[response.size()];
                    response.writeTo(bytes, 0);
                    effects.add(bytes);
                };
        member.start(call, write.toByteArray());
        if (!member.member.proposals.isEmpty()) {
            Proposal proposal = member.member.proposals.removeLast();
            simpleWrites += KvCallTest.kvCall(call).isSimple() ? 1 : 0;
            effects.add(Arrays.copyOf(proposal.entry(), proposal.entryLength()));
            member.applyEntry(proposal);
        }
        return call.end() + " " + effects.stream().map(HexFormat.of()::formatHex).toList();
    }
}
