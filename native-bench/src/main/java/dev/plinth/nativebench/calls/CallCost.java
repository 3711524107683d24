package dev.plinth.nativebench.calls;

/**
 * The cost of a call with one method.
 *
 * @param remark note about the method
 * @param medianNanos per call, median of the batches
 * @param bestNanos per call, in the fastest batch
 */
public record CallCost(
        String operation, String label, String remark, double medianNanos, double bestNanos) {}
