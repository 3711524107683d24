package dev.plinth.server.threads;

import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Lowers the priority of one of the JVM's JIT compiler threads once it has done its urgent work.
 * From then on the compiler works on rare paths for hours, and should only get time that no request
 * wants. A priority cannot be raised again without privileges, so it must not be lowered while hot
 * methods still wait to be compiled.
 */
public final class CompilerDeprioritizer {
    /**
     * The compiler must be idle at this many checks in a row, because a single check could fall
     * between two compilations.
     */
    static final int IDLE_CHECKS_MIN = 3;

    private final LongSupplier operations;
    private final long operationsMin;
    private final BooleanSupplier isBusy;
    private final Runnable lowerPriority;
    private int idleChecks;

    /**
     * @param operations returns the number of operations that the member has served
     * @param operationsMin after this many operations, the compiler has been given all hot methods
     * @param isBusy whether the compiler has work
     * @param lowerPriority lowers the compiler's priority
     */
    CompilerDeprioritizer(
            LongSupplier operations,
            long operationsMin,
            BooleanSupplier isBusy,
            Runnable lowerPriority) {
        this.operations = operations;
        this.operationsMin = operationsMin;
        this.isBusy = isBusy;
        this.lowerPriority = lowerPriority;
    }

    /**
     * Checks once. Returns true when it has lowered the compiler's priority; do not call it again
     * then.
     */
    public boolean lowerIfIdle() {
        boolean isIdle = operations.getAsLong() >= operationsMin && !isBusy.getAsBoolean();
        idleChecks = isIdle ? idleChecks + 1 : 0;
        if (idleChecks < IDLE_CHECKS_MIN) {
            return false;
        }
        lowerPriority.run();
        return true;
    }
}
