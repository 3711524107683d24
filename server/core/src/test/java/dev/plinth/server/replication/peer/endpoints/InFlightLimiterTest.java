package dev.plinth.server.replication.peer.endpoints;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** More calls than places, and those in flight are overdue. */
final class InFlightLimiterTest {
    private static final int PLACES = 256;
    private static final int PROBES = 64;

    private final InFlightLimiter window = new InFlightLimiter(PLACES, 1024);
    private final List<InFlightLimiter.Slot> inFlight = new ArrayList<>();

    InFlightLimiterTest() {
        for (int i = 0; i < 2000; i++) {
            if (window.acquireOrEnqueue(_ -> inFlight.add(window.new Slot()))) {
                inFlight.add(window.new Slot());
            }
        }
    }

    private void allAreOverdue() {
        List.copyOf(inFlight).forEach(InFlightLimiter.Slot::tryReleaseAsOverdue);
    }

    @Test
    void slowReceiverGetsOnlyAFewMoreCalls() {
        allAreOverdue();
        assertThat(inFlight.size()).isEqualTo(PLACES + PROBES);
        answer(inFlight.removeFirst());
        allAreOverdue();
        assertThat(inFlight.size()).as("after a late answer").isEqualTo(PLACES + PROBES);
    }

    @Test
    void overdueCallsMakeWayOnceAnotherIsAnsweredPromptly() {
        allAreOverdue();
        answer(inFlight.removeLast());
        allAreOverdue();
        assertThat(inFlight.size()).isGreaterThanOrEqualTo(2 * PLACES);
    }

    private static void answer(InFlightLimiter.Slot place) {
        place.onAnswered();
        place.end();
    }
}
