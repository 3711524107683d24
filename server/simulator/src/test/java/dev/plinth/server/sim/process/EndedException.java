package dev.plinth.server.sim.process;

/** Thrown when a process has ended in the middle of its work. */
public final class EndedException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public EndedException() {
        super("ended", null, false, false);
    }
}
