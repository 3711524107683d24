package dev.plinth.raft;

/**
 * A raft node cannot continue: its log contradicts the protocol, or the application violated the
 * API contract. The node's state is now undefined, so the member must stop.
 */
public final class RaftFatalError extends Error {
    private static final long serialVersionUID = 1L;

    public RaftFatalError(String message) {
        super(message);
    }
}
