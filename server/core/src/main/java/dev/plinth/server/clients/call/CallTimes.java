package dev.plinth.server.clients.call;

/**
 * When the steps of a call happened, in monotonic nanoseconds.
 *
 * @param startNanos when the call arrived
 * @param readableNanos for a read, when the member had caught up, so that the read could begin; for
 *     a write, when it was proposed
 * @param readDoneNanos when the read was complete; 0 for a write
 */
record CallTimes(long startNanos, long readableNanos, long readDoneNanos) {}
