package dev.plinth.server.boot.takeover;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.boot.extension.StoreStates;
import dev.plinth.server.boot.takeover.Completion.Verdict;
import dev.plinth.server.tls.HandshakeCounts.Failure;
import dev.plinth.server.tls.HandshakeCounts.Snapshot;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class CompletionTest {
    private static final Verdict WAIT = new Verdict.Wait();
    private static final Verdict COMPLETE = new Verdict.Complete();
    private static final ServingState LEADERLESS =
            new ServingState(false, false, Snapshot.NONE, StoreStates.NONE);
    private static final ServingState CATCHING_UP =
            new ServingState(false, true, Snapshot.NONE, StoreStates.NONE);

    @Test
    void memberThatHadAQuorumMustGetALeaderAndThenServe() {
        Completion completion = after(Served.ofOlderProgram(true));
        assertThat(completion.judge(LEADERLESS, seconds(6))).isEqualTo(WAIT);
        assertFailure(completion.judge(LEADERLESS, seconds(7)), "has no leader after 7s");
        assertThat(completion.judge(CATCHING_UP, seconds(29))).isEqualTo(WAIT);
        assertFailure(completion.judge(CATCHING_UP, seconds(30)), "does not serve after 30s");
        assertThat(completion.judge(serving(Snapshot.NONE), seconds(31))).isEqualTo(COMPLETE);
    }

    @Test
    void memberWithoutAQuorumCanBeReplaced() {
        Completion completion = after(Served.ofOlderProgram(false));
        assertThat(completion.judge(LEADERLESS, seconds(1))).isEqualTo(WAIT);
        assertThat(completion.judge(LEADERLESS, seconds(2))).isEqualTo(COMPLETE);
    }

    @Test
    void takeOverFailsOnlyIfEveryTlsClientIsRefused() {
        Served old = new Served(true, true, Set.of());
        Failure failure = new Failure("unknown authority", /* isTentative= */ false);
        ServingState refusing = serving(new Snapshot(0, 0, failure));
        Completion completion = after(old);
        assertThat(completion.judge(refusing, seconds(3))).isEqualTo(WAIT);
        assertFailure(completion.judge(refusing, seconds(4)), "unknown authority");
        assertThat(completion.judge(serving(Snapshot.NONE), seconds(4))).isEqualTo(COMPLETE);
        assertThat(after(old).judge(serving(new Snapshot(1, 1, failure)), 0)).isEqualTo(COMPLETE);
        // The old process has refused this client too.
        assertThat(after(new Served(true, false, Set.of())).judge(refusing, 0)).isEqualTo(COMPLETE);
    }

    @Test
    void nextAttemptDecidesAfterATentativeFailure() {
        Failure first = new Failure("bad certificate", /* isTentative= */ true);
        Failure second = new Failure("bad certificate", /* isTentative= */ false);
        ServingState inDoubt = serving(new Snapshot(0, 0, first));
        Completion completion = after(new Served(true, true, Set.of()));
        assertThat(completion.judge(inDoubt, 0)).isEqualTo(WAIT);
        assertThat(completion.judge(inDoubt, seconds(1))).isEqualTo(WAIT);
        assertThat(completion.judge(serving(new Snapshot(1, 1, first)), seconds(2)))
                .isEqualTo(COMPLETE);
        assertFailure(
                completion.judge(serving(new Snapshot(0, 0, second)), seconds(2)),
                "bad certificate");
        assertThat(completion.judge(inDoubt, seconds(3))).isEqualTo(WAIT);
        assertFailure(completion.judge(inDoubt, seconds(4)), "bad certificate");
    }

    @Test
    void keyspaceMayFailOnlyIfItHasFailedBefore() {
        Completion completion = after(new Served(true, false, Set.of("broken")));
        assertThat(completion.judge(withKeyspaces(Map.of("broken", "damaged"), false), 0))
                .isEqualTo(COMPLETE);
        ServingState worse = withKeyspaces(Map.of("shop", "its port is in use"), false);
        assertThat(completion.judge(worse, seconds(1))).isEqualTo(WAIT);
        assertFailure(completion.judge(worse, seconds(3)), "shop does not serve: its port");
    }

    @Test
    void keyspacesAreAwaitedForLessTimeThanTheOldProcessWaits() {
        Completion completion = after(new Served(true, false, Set.of()));
        ServingState starting = withKeyspaces(Map.of(), true);
        assertThat(completion.judge(starting, seconds(19))).isEqualTo(WAIT);
        assertThat(completion.judge(starting, seconds(20))).isEqualTo(COMPLETE);
    }

    @Test
    void descriptionSurvivesAMessageAndIsAbsentFromOlderReleases() throws IOException {
        for (Set<String> troubled : Set.of(Set.<String>of(), Set.of("a", "b"))) {
            Served served = new Served(true, false, troubled);
            String line = TakeOverMessage.of("member", served.fields().toArray()).encode();
            assertThat(Served.read(TakeOverMessage.decode(line))).isEqualTo(served);
        }
        assertThat(Served.read(TakeOverMessage.decode("member release=0.5.0"))).isNull();
    }

    private static Completion after(Served old) {
        return new Completion(old, seconds(7), /* switchedAt= */ 0, /* startedAt= */ 0);
    }

    private static ServingState serving(Snapshot tlsClients) {
        return new ServingState(true, true, tlsClients, StoreStates.NONE);
    }

    private static ServingState withKeyspaces(Map<String, String> troubles, boolean areStarting) {
        return new ServingState(true, true, Snapshot.NONE, new StoreStates(troubles, areStarting));
    }

    private static void assertFailure(Verdict verdict, String reason) {
        assertThat(verdict)
                .isInstanceOfSatisfying(
                        Verdict.Failed.class,
                        failed -> assertThat(failed.reason()).contains(reason));
    }

    private static long seconds(long count) {
        return TimeUnit.SECONDS.toNanos(count);
    }
}
