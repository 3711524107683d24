package dev.plinth.server.threads;

import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Finds the moment at which one of the JVM's compilers has done its urgent work. From then on it
 * compiles rare paths for hours, and should only get time that no request wants. A priority cannot
 * be raised again without privileges, so it must not fall while the hot paths still wait.
 */
public final class CompilerIdleDetector {
    /** One look could fall between two methods. */
    static final int IDLE_LOOKS = 3;

    private final LongSupplier operations;
    private final long operationsMin;
    private final BooleanSupplier isBusy;
    private final Runnable lower;
    private int idleLooks;

    /**
     * @param operations counts what clients have done
     * @param operationsMin after so many, the compiler has been given all hot methods
     */
    CompilerIdleDetector(
            LongSupplier operations, long operationsMin, BooleanSupplier isBusy, Runnable lower) {
        this.operations = operations;
        this.operationsMin = operationsMin;
        this.isBusy = isBusy;
        this.lower = lower;
    }

    /** Looks once. Returns true when it has lowered the compiler; do not call it again then. */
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
