package dev.plinth.raft;

/**
 * Observes each state change of a raft node, as the published TLA+ model of raft defines them, so
 * that a run can be checked against that model. Called on the node's thread, at the time of the
 * change. {@link TraceEvent#toJson()} formats a line for a trace file.
 */
public interface RaftTracer {
    void trace(TraceEvent event);
}
