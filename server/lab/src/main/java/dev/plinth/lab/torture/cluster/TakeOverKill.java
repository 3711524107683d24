package dev.plinth.lab.torture.cluster;

import java.util.List;

/**
 * The choices of the fault {@code killed-take-over}: whether the old or the new process of a
 * take-over is killed, and when. In a take-over, a new process replaces a member's running one.
 *
 * @param step a step of the take-over; the kill follows when the new process has logged it
 * @param isHeld whether the new process waits at that step. Otherwise it goes on, and the kill
 *     comes a little after the step
 */
public record TakeOverKill(boolean hitsOld, String step, boolean isHeld) {
    private static final List<String> STEPS =
            List.of("checked", "warm", "prepared", "switching", "released", "started");

    /** Derives the choices from a number. Consecutive numbers give all combinations. */
    public static TakeOverKill of(long number) {
        return new TakeOverKill(
                number % 2 == 0, STEPS.get((int) (number / 4 % STEPS.size())), number / 2 % 2 == 0);
    }

    /** Returns the text that is appended to the fault's description. */
    public String describe() {
        return " (the %s process, %s the step %s)"
                .formatted(hitsOld ? "old" : "new", isHeld ? "at" : "just after", step);
    }
}
