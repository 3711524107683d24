package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Sizes;
import java.nio.file.Path;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Sends the same random requests to the real etcd 3.5 and to Plinth: keys, transactions, leases,
 * compactions, watches, users and roles, from callers with and without permissions. Both must give
 * the same responses and errors, send the same events to a watcher of all keys, and end with the
 * same store hash.
 *
 * <p>For a longer run, set {@code -Dplinth.differential.operations=100000}; for other requests,
 * {@code -Dplinth.differential.seed=N}.
 */
@Tag("gate")
class DifferentialIT {
    private static final int OPERATIONS =
            Integer.getInteger("plinth.differential.operations", Sizes.of(600, 1_500));
    private static final long SEED = Long.getLong("plinth.differential.seed", 20_260_101L);

    private static final int EVENTS_EVERY = 100;

    /** If a transaction has several of these faults, 3.5 finds another one first than 3.7. */
    private static final Pattern FAULT_OF_OPERATION =
            Pattern.compile("[A-Z_]+ .*(lease not found|key not found|required revision .*)");

    @TempDir Path dir;

    @Test
    void randomRequestsGetTheSameAnswers() throws Exception {
        // The request timeout depends on the election timeout, and a long campaign may be paused
        // for a while. But etcd's start also takes up to one election timeout. Only responses are
        // compared, so neither server needs to sync its disk.
        String[] flags = {
            "--bcrypt-cost=4",
            "--auth-token-ttl=36000",
            "--election-timeout=" + Sizes.of(5_000, 50_000),
            "--unsafe-no-fsync"
        };
        try (ServerProcess etcd = ServerProcess.etcd(dir.resolve("etcd"), flags);
                ServerProcess plinth = ServerProcess.plinth(dir.resolve("plinth"), flags);
                DifferentialPeer reference = new DifferentialPeer(etcd.endpoint());
                DifferentialPeer tested = new DifferentialPeer(plinth.endpoint());
                ExecutorService beside = Executors.newSingleThreadExecutor()) {
            for (Message request : RandomAuthOperations.setUp()) {
                assertThat(tested.answer(request, RandomAuthOperations.NOBODY))
                        .isEqualTo(reference.answer(request, RandomAuthOperations.NOBODY));
            }
            boolean isOld = Http.get(etcd, "/version").contains("\"etcdserver\":\"3.5.");
            SplittableRandom random = new SplittableRandom(SEED);
            RandomOperations operations = new RandomOperations(random.split());
            RandomAuthOperations auth = new RandomAuthOperations(random.split());
            for (int i = 0; i < OPERATIONS; i++) {
                boolean isAuth = random.nextInt(12) == 0;
                Message request = isAuth ? auth.next() : operations.next();
                String caller = auth.caller();
                if (request instanceof CompactionRequest) {
                    // The previous pair is read when an event is sent, and may have been compacted
                    // by then.
                    compareEvents(reference, tested);
                }
                Future<String> expected = beside.submit(() -> reference.answer(request, caller));
                String where = "operation %d of seed %d by \"%s\"".formatted(i, SEED, caller);
                String response = tested.answer(request, caller);
                if (isOld
                        && request instanceof TxnRequest
                        && FAULT_OF_OPERATION.matcher(expected.get()).matches()) {
                    assertThat(response).as(where).matches(FAULT_OF_OPERATION);
                } else {
                    assertThat(response)
                            .as(() -> where + ": " + named(request))
                            .isEqualTo(expected.get());
                }
                operations.revisionIs(reference.revision());
                if (i % EVENTS_EVERY == 0) {
                    compareEvents(reference, tested);
                }
            }
            compareEvents(reference, tested);
            assertThat(tested.hash()).isEqualTo(reference.hash());
        }
    }

    private static String named(Message request) {
        return request.getDescriptorForType().getName() + " " + DifferentialPeer.shown(request);
    }

    /** Compares the new events of the watchers that have watched all keys since the start. */
    private static void compareEvents(DifferentialPeer reference, DifferentialPeer tested)
            throws Exception {
        assertThat(tested.eventsUpTo(reference.revision()))
                .isEqualTo(reference.eventsUpTo(reference.revision()));
    }
}
