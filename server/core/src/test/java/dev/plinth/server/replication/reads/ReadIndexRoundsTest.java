package dev.plinth.server.replication.reads;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ReadState;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.RequestIds;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.timeline.SpanRing;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ReadIndexRoundsTest {
    private static final long TERM = 3;
    private static final long MILLI = 1_000_000;
    private static final long FAR = 32 * MILLI;
    private static final long GAP = 2 * MILLI;

    private final List<Bytes> requests = new ArrayList<>();
    private final List<String> outcomes = new ArrayList<>();
    private ReadIndexRounds rounds = rounds(/* overlaps= */ true);
    private long now;

    private ReadIndexRounds rounds(boolean overlaps) {
        return new ReadIndexRounds(
                requests::add,
                new RequestIds(1, 1),
                (_, _, barrier) -> barrier.passed(),
                new SpanRing(0),
                overlaps);
    }

    private void read(String name) {
        rounds.add(
                new BarrierCallback() {
                    @Override
                    public void passed() {
                        outcomes.add(name);
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        outcomes.add(name + " " + reason.error().name());
                    }
                },
                now + 7_000 * MILLI);
        pass(0);
    }

    private void pass(long nanos) {
        now += nanos;
        rounds.doWork(TERM, 0, now);
    }

    private void respond(int request) {
        rounds.handleResponse(new ReadState(1, requests.get(request)), TERM, now);
    }

    private void learnDistance(long roundNanos) {
        read("first");
        now += roundNanos;
        respond(0);
        requests.clear();
        outcomes.clear();
    }

    @Test
    void roundsOfDistantMembersOverlapAfterAGap() {
        learnDistance(FAR);
        read("a");
        read("b");
        read("c");
        assertThat(requests).hasSize(1);
        assertThat(rounds.delayNanos(now)).isEqualTo(GAP);
        pass(GAP);
        assertThat(requests).hasSize(2);

        respond(0);
        assertThat(outcomes).containsExactly("a");
        respond(1);
        assertThat(outcomes).containsExactly("a", "b", "c");
    }

    @Test
    void laterResponseConfirmsEarlierRoundsToo() {
        learnDistance(FAR);
        for (String name : List.of("a", "b", "c")) {
            read(name);
            pass(GAP);
        }
        respond(1);
        assertThat(outcomes).containsExactly("a", "b");
    }

    @Test
    void closeMembersHaveOneRoundAtATimeHoweverSlowItIs() {
        learnDistance(ReadIndexRounds.GAP_NANOS_MIN / 2);
        read("a");
        read("b");
        pass(FAR);
        assertThat(requests).hasSize(1);
    }

    @Test
    void roundsDoNotOverlapIfThatIsOff() {
        rounds = rounds(/* overlaps= */ false);
        learnDistance(FAR);
        read("a");
        read("b");
        pass(FAR);
        assertThat(requests).hasSize(1);
    }

    @Test
    void withoutResponsesRoundsAreLimitedAndOnlyOneIsRepeated() {
        learnDistance(FAR);
        for (int i = 0; i < 2 * ReadIndexRounds.IN_FLIGHT_MAX; i++) {
            read("read " + i);
            pass(GAP);
        }
        assertThat(requests).hasSize(ReadIndexRounds.IN_FLIGHT_MAX);
        pass(ReadIndexRounds.RETRY_NANOS);
        pass(0);
        assertThat(requests).hasSize(ReadIndexRounds.IN_FLIGHT_MAX + 1);
        respond(ReadIndexRounds.IN_FLIGHT_MAX);
        assertThat(outcomes).hasSize(ReadIndexRounds.IN_FLIGHT_MAX);
    }

    @Test
    void changeOfLeaderEndsAllRoundsInFlight() {
        learnDistance(FAR);
        read("a");
        pass(GAP);
        read("b");
        rounds.leaderChanged(/* asksAgain= */ false);
        assertThat(outcomes).containsExactly("a LEADER_CHANGED", "b LEADER_CHANGED");
    }

    @Test
    void waitingReadsHaveALimit() {
        read("in flight");
        for (int i = 0; i < 32_768; i++) {
            read("waiting");
        }
        assertThat(outcomes).isEmpty();
        read("last");
        assertThat(outcomes).containsExactly("last TOO_MANY_REQUESTS");
    }
}
