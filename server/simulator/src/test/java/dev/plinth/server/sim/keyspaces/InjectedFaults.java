package dev.plinth.server.sim.keyspaces;

/** Tells the faults that a simulated disk injects from failures that show a bug. */
final class InjectedFaults {
    private InjectedFaults() {}

    /** A database refuses all writes after a failed one. Only the cause then names the fault. */
    static boolean caused(Throwable failure) {
        Throwable cause = failure.getCause();
        return String.valueOf(failure.getMessage()).contains("(injected)")
                || (cause != null && caused(cause));
    }
}
