package dev.plinth.server.replication.proposals;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.state.apply.Waiters;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.ResponseBody;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class ResponseBatcherTest {
    private final List<Long> completed = new ArrayList<>();
    private final ResponseBatcher responses =
            new ResponseBatcher(
                    new Waiters() {
                        @Override
                        public boolean isWaiting(long requestId) {
                            return !completed.contains(requestId);
                        }

                        @Override
                        public void complete(long requestId, ApplyResult result) {
                            assertThat(result).isEqualTo(resultOf(requestId));
                            completed.add(requestId);
                        }
                    });

    @Test
    void eachResultGoesOutOnceWhenItIsReleased() {
        hold(1, 0);
        hold(2, 0);
        assertThat(responses.isWaiting(1)).isTrue();
        responses.releaseHeldResults();
        responses.releaseHeldResults();
        assertThat(completed).containsExactly(1L, 2L);
    }

    @Test
    void aFullGroupGoesOutByItself() {
        LongStream.rangeClosed(1, ResponseBatcher.GROUP_MAX + 1).forEach(id -> hold(id, 0));
        assertThat(completed)
                .isEqualTo(LongStream.rangeClosed(1, ResponseBatcher.GROUP_MAX).boxed().toList());
    }

    @Test
    void slowEntriesDoNotWaitForAFullGroup() {
        hold(1, 5);
        hold(2, 4 + ResponseBatcher.HOLD_NANOS_MAX);
        assertThat(completed).isEmpty();
        hold(3, 5 + ResponseBatcher.HOLD_NANOS_MAX);
        hold(4, 6 + ResponseBatcher.HOLD_NANOS_MAX);
        assertThat(completed).containsExactly(1L, 2L, 3L);
    }

    @Test
    void aResultThatIsNotHeldDoesNotOvertakeEarlierOnes() {
        hold(1, 0);
        responses.complete(2, resultOf(2));
        assertThat(completed).containsExactly(1L, 2L);
    }

    @Test
    void resultsReleasedFromOutsideDoNotGoOutAgain() {
        hold(1, 0);
        responses.releaseFromOtherThread();
        assertThat(completed).containsExactly(1L);
        hold(2, 0);
        responses.releaseHeldResults();
        responses.releaseFromOtherThread();
        assertThat(completed).containsExactly(1L, 2L);
    }

    private void hold(long id, long startNanos) {
        responses.completeSoon(id, resultOf(id), startNanos);
    }

    private static ApplyResult resultOf(long id) {
        return new ApplyResult.Done(id, ResponseBody.EMPTY);
    }
}
