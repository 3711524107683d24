package dev.plinth.mvcc.lease;

/**
 * The remaining lifetime of a lease, from which a new leader continues; 0 means the full lifetime.
 * The leader proposes it and all members apply it.
 */
public record LeaseCheckpoint(long id, long remainingTtlSeconds) {}
