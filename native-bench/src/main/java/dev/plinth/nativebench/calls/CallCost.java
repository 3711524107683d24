package dev.plinth.nativebench.calls;

/**
 * A row of {@code plinth disk calls}: how long one system call takes through one native binding.
 *
 * @param operation the call, such as {@code getppid}
 * @param label the name of the binding, such as {@code JNA, interface}
 * @param remark a note about the binding
 * @param medianNanos the time per call in the median batch of calls
 * @param bestNanos the time per call in the fastest batch
 */
public record CallCost(
        String operation, String label, String remark, double medianNanos, double bestNanos) {}
