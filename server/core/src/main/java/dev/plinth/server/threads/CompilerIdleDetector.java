package dev.plinth.server.threads;

import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Lowers the priority of one of the JVM's JIT compiler threads once it has done its urgent work.
 * From then on the compiler works on rare paths for hours, and should only get time that no request
 * wants. A priority cannot be raised again without privileges, so it must not be lowered while hot
 * methods still wait to be compiled.
 */
public final class CompilerIdleDetector {
    /**
     * The compiler must be idle at this many checks in a row, because a single check could fall
     * between two compilations.
     */
    static final int IDLE_LOOKS = 3;

    private final LongSupplier operations;
    private final long operationsMin;
    private final BooleanSupplier isBusy;
    private final Runnable lower;
    private int idleLooks;

    /**
     * @param operations returns the number of operations that the member has served
     * @param operationsMin after this many operations, the compiler has been given all hot methods
     * @param isBusy whether the compiler has work
     * @param lower lowers the compiler's priority
     */
    CompilerIdleDetector(
            LongSupplier operations, long operationsMin, BooleanSupplier isBusy, Runnable lower) {
        this.operations = operations;
        this.operationsMin = operationsMin;
        this.isBusy = isBusy;
        this.lower = lower;
    }

    /**
     * Checks once. Returns true when it has lowered the compiler's priority; do not call it again
     * then.
     */
    public boolean turn() {
        boolean isIdle = operations.getAsLong() >= operationsMin && !isBusy.getAsBoolean();
        idleLooks = isIdle ? idleLooks + 1 : 0;
        if (idleLooks < IDLE_LOOKS) {
            return false;
        }
        lower.run();
        return true;
    }
}
