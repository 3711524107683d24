package dev.plinth.lab.torture.cluster;

import java.util.List;

/**
 * Which process of a take-over is killed, and when.
 *
 * @param step the new process logs it, and the kill follows
 * @param isHeld whether the new process waits there. Otherwise the kill hits whatever comes next
 */
public record TakeOverKill(boolean hitsOld, String step, boolean isHeld) {
    private static final List<String> STEPS =
            List.of("checked", "warm", "prepared", "switching", "released", "started");

    /** Consecutive numbers give all the ways. */
    public static TakeOverKill of(long number) {
        return new TakeOverKill(
                number % 2 == 0, STEPS.get((int) (number / 4 % STEPS.size())), number / 2 % 2 == 0);
    }

    public String describe() {
        return " (the %s process, %s the step %s)"
                .formatted(hitsOld ? "old" : "new", isHeld ? "at" : "just after", step);
    }
}
