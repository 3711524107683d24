package dev.plinth.server.clients.call;

/**
 * When the steps of a call happened, in monotonic nanoseconds.
 *
 * @param start when the call arrived
 * @param readable for a read, when it could begin, because the member had applied everything that
 *     was committed before it; for a write, when it was proposed
 * @param found when the read was complete; 0 for a write
 */
record CallTimes(long start, long readable, long found) {}
