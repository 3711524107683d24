package dev.plinth.lab.torture.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Waits for the end of one take-over in a torture round, and kills one of its two processes if the
 * fault asks for that. Both processes write to the member's log file, from which this class learns
 * their progress: the lines of the new process contain {@code take-over:}, and those of the old one
 * {@code hand-over:}.
 *
 * @param next the new process, which replaces {@code old}
 */
record TakeOverRun(TortureMember member, Process old, Process next) {
    /**
     * The flags of the new process. The machine is seldom idle during a round, so a warm-up would
     * take longer than a round.
     */
    static final String[] FLAGS = {"--take-over", "--warm-up=false"};

    private static final Duration LIMIT = Duration.ofMinutes(3);
    private static final long POLL_MILLIS = 10;

    /**
     * Changes the builder so that the new process waits at the step of the kill, if the kill asks
     * for that. Returns the same builder.
     */
    static ProcessBuilder held(ProcessBuilder next, @Nullable TakeOverKill kill) {
        if (kill != null && kill.isHeld()) {
            next.environment()
                    .merge(
                            "PLINTH_SERVER_OPTS",
                            "-Dplinth.take-over.hold=" + kill.step(),
                            (given, hold) -> given + " " + hold);
        }
        return next;
    }

    /**
     * Waits for the end of the take-over, and returns the process that must go on. The other one
     * has ended by then.
     *
     * @param kill which process to kill, and when; null to kill neither
     * @throws IOException if a process has ended by itself, or takes too long
     */
    Process finish(@Nullable TakeOverKill kill) throws IOException, InterruptedException {
        if (kill != null) {
            await("reach the step " + kill.step(), next, () -> hasLogged(kill.step()));
            if (!kill.hitsOld()) {
                var _ = next.destroyForcibly().waitFor();
                await("notice the kill", old, this::hasOldOneDecided);
                return old;
            }
            var _ = old.destroyForcibly().waitFor();
        }
        // Until the new process has finished, it would refuse the next take-over. After the kill of
        // the old one, it may log that it has found no process to replace.
        await(
                "finish",
                next,
                () -> hasLogged("complete") || (kill != null && hasLogged("no process")));
        await("make the old one end", next, () -> !old.isAlive());
        if (kill == null && old.exitValue() != 0) {
            throw failure("the old process has ended with exit code " + old.exitValue());
        }
        return next;
    }

    /**
     * Whether the old process knows if it goes on or stops. Until then, it may serve although it is
     * about to stop, and the next fault would take it for healthy.
     */
    private boolean hasOldOneDecided() {
        return !member.hasLogged("hand-over: preparing")
                || Stream.of("abandoned", "the new process has failed", "complete")
                        .anyMatch(outcome -> member.hasLogged("hand-over: " + outcome));
    }

    private boolean hasLogged(String step) {
        return member.hasLogged("take-over: " + step);
    }

    /**
     * Waits until {@code isDone} holds, and fails if {@code actor} exits first or takes too long.
     *
     * @param what completes the sentence "the process did not ..."
     */
    private void await(String what, Process actor, BooleanSupplier isDone)
            throws IOException, InterruptedException {
        long start = System.nanoTime();
        while (!isDone.getAsBoolean()) {
            boolean isOver = !actor.isAlive() || System.nanoTime() - start > LIMIT.toNanos();
            // Test again, because the process may have written the line just before its end.
            if (isOver && !isDone.getAsBoolean()) {
                String which = actor.equals(old) ? "old" : "new";
                throw failure("the " + which + " process did not " + what);
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    private IOException failure(String what) {
        return new IOException(
                "%s; the log of %s ends with%n%s".formatted(what, member, member.endOfLog()));
    }
}
