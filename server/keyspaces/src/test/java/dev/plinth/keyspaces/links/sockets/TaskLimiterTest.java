package dev.plinth.keyspaces.links.sockets;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;

class TaskLimiterTest {
    private final Queue<Runnable> threads = new ArrayDeque<>();
    private final List<Integer> done = new ArrayList<>();
    private final TaskLimiter one = new TaskLimiter(1, threads::add);

    @Test
    void waitingTasksNeedNoFurtherThread() {
        one.execute(() -> done.add(1));
        one.execute(() -> done.add(2));
        threads.remove().run();
        assertThat(done).containsExactly(1, 2);
        assertThat(threads).isEmpty();

        one.execute(() -> done.add(3));
        assertThat(threads).hasSize(1);
    }

    @Test
    void aTaskThatFailsDoesNotStopTheNext() {
        one.execute(() -> {
            throw new IllegalStateException();
        });
        one.execute(() -> done.add(2));
        assertThatIllegalStateException().isThrownBy(threads.remove()::run);
        threads.remove().run();
        assertThat(done).containsExactly(2);
    }
}
