package dev.plinth.lab.torture.cluster;

import java.util.List;

/**
 * The parameters of the torture fault {@code killed-take-over}. In a take-over, a new process
 * replaces a member's running one. This record says which of the two is killed, and when.
 *
 * @param step a step of the take-over; the kill follows when the new process has logged it
 * @param waitsAtStep whether the new process waits at that step. Otherwise it goes on, and the kill
 *     comes a little after the step
 */
public record TakeOverKill(boolean killsOldProcess, String step, boolean waitsAtStep) {
    private static final List<String> STEPS =
            List.of("checked", "warm", "prepared", "switching", "released", "started");

    /** Derives the parameters from a number. Consecutive numbers give all combinations. */
    public static TakeOverKill of(long number) {
        return new TakeOverKill(
                number % 2 == 0, STEPS.get((int) (number / 4 % STEPS.size())), number / 2 % 2 == 0);
    }

    /** Returns the text that is appended to the fault's description. */
    public String describe() {
        return " (the %s process, %s the step %s)"
                .formatted(
                        killsOldProcess ? "old" : "new", waitsAtStep ? "at" : "just after", step);
    }
}
