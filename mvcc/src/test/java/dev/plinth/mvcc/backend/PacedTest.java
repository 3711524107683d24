package dev.plinth.mvcc.backend;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PacedTest {
    private static final class CountingThread extends Thread implements Paced {
        private int pauses;

        CountingThread() {
            super(Paced::betweenSteps);
        }

        @Override
        public void giveWay() {
            pauses++;
        }
    }

    @Test
    void aThreadThatImplementsItIsAskedBetweenSteps() throws InterruptedException {
        CountingThread thread = new CountingThread();
        thread.start();
        thread.join();
        assertThat(thread.pauses).isOne();
    }
}
