package dev.plinth.client.recipes;

import dev.plinth.client.EtcdException;

/**
 * Makes calls that release a lock or a lease. Other programs wait for these, so they must happen
 * even on an interrupted thread.
 */
final class Uninterruptibly {
    private static final long REPEAT_NANOS_MAX = 5_000_000_000L;

    private Uninterruptibly() {}

    /**
     * Makes a call, and repeats it if an interrupt cancels it. For up to {@link #REPEAT_NANOS_MAX},
     * also repeats it if the response is lost, for example while the leader changes. The call must
     * be idempotent, because the server may have carried it out already. The thread's interrupt
     * status is restored at the end.
     */
    static void run(Runnable call) {
        boolean wasInterrupted = false;
        long started = System.nanoTime();
        try {
            while (true) {
                try {
                    call.run();
                    return;
                } catch (EtcdException.Cancelled e) {
                    if (!Thread.interrupted()) {
                        throw e;
                    }
                    wasInterrupted = true;
                } catch (EtcdException.OutcomeUnknown e) {
                    if (System.nanoTime() - started >= REPEAT_NANOS_MAX) {
                        throw e;
                    }
                }
            }
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
