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
 */
record TakeOverRun(TortureMember member, Process oldProcess, Process newProcess) {
    /**
     * The flags of the new process. The machine is seldom idle during a round, so a warm-up would
     * take longer than a round.
     */
    static final String[] FLAGS = {"--take-over", "--warm-up=false"};

    /** What the new process logs when it has killed the old one. */
    static final String KILLED_OLD = "take-over: the old process has not stopped in time";

    private static final String FAILED_WITHOUT_OLD = "failed, and the old process has ended";
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final long POLL_MILLIS = 10;

    /**
     * Makes the new process wait at {@code kill.step()}, if {@code kill.waitsAtStep()}. Returns the
     * same builder.
     */
    static ProcessBuilder withHoldOption(ProcessBuilder builder, @Nullable TakeOverKill kill) {
        if (kill != null && kill.waitsAtStep()) {
            builder.environment()
                    .merge(
                            "PLINTH_SERVER_OPTS",
                            "-Dplinth.take-over.hold=" + kill.step(),
                            (given, hold) -> given + " " + hold);
        }
        return builder;
    }

    /**
     * Waits for the end of the take-over, and returns the process that must go on. The other one
     * has ended by then.
     *
     * @param kill which process to kill, and when; null to kill neither
     * @throws IOException if a process has ended by itself, or takes too long
     */
    Process awaitSurvivor(@Nullable TakeOverKill kill) throws IOException, InterruptedException {
        if (kill != null) {
            await(
                    "reach the step " + kill.step(),
                    newProcess,
                    () -> hasNewProcessLogged(kill.step()));
            if (!kill.killsOldProcess()) {
                var _ = newProcess.destroyForcibly().waitFor();
                await("notice the kill", oldProcess, this::hasOldProcessDecided);
                return oldProcess;
            }
            var _ = oldProcess.destroyForcibly().waitFor();
        }
        // Wait until the new process has finished, because it would refuse another take-over before
        // that. If the old process was killed, the new one may instead log that it has found no
        // process to replace, or that it goes on although it serves less than the old one did.
        await(
                "finish",
                newProcess,
                () ->
                        hasNewProcessLogged("complete")
                                || (kill != null && hasNewProcessGoneOnAlone()));
        await("make the old one end", newProcess, () -> !oldProcess.isAlive());
        if (kill == null && oldProcess.exitValue() != 0) {
            throw failure("the old process has ended with exit code " + oldProcess.exitValue());
        }
        return newProcess;
    }

    /**
     * Whether the old process has decided between continuing and stopping. Until then, it may still
     * serve although it is about to stop, and the next fault would treat it as healthy.
     */
    private boolean hasOldProcessDecided() {
        return !member.hasLogged("hand-over: preparing")
                || Stream.of("abandoned", "the new process has failed", "complete")
                        .anyMatch(outcome -> member.hasLogged("hand-over: " + outcome));
    }

    private boolean hasNewProcessGoneOnAlone() {
        return hasNewProcessLogged("no process") || hasNewProcessLogged(FAILED_WITHOUT_OLD);
    }

    /** Whether the new process has killed the old one, which took too long to stop. */
    boolean hasNewProcessKilledOld() {
        return member.hasLogged(KILLED_OLD);
    }

    private boolean hasNewProcessLogged(String step) {
        return member.hasLogged("take-over: " + step);
    }

    /**
     * Waits until {@code isDone} holds, and fails if {@code actor} exits first, gives up or takes
     * too long.
     *
     * @param what completes the sentence "the process did not ..."
     */
    private void await(String what, Process actor, BooleanSupplier isDone)
            throws IOException, InterruptedException {
        long start = System.nanoTime();
        while (!isDone.getAsBoolean()) {
            boolean isHopeless =
                    !actor.isAlive()
                            || (hasNewProcessKilledOld() && hasNewProcessLogged(FAILED_WITHOUT_OLD))
                            || System.nanoTime() - start > TIMEOUT.toNanos();
            // Test again, because the process may have written the line just before its end.
            if (isHopeless && !isDone.getAsBoolean()) {
                String which = actor.equals(oldProcess) ? "old" : "new";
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
