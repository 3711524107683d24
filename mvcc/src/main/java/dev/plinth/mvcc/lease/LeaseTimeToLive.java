package dev.plinth.mvcc.lease;

import java.util.List;

/**
 * The response to a LeaseTimeToLive request.
 *
 * @param grantedTtlSeconds the granted lifetime
 * @param remainingSeconds remaining seconds, rounded down. Only the leader knows them; other
 *     members return the granted lifetime
 * @param keys attached keys in ascending order
 */
public record LeaseTimeToLive(long grantedTtlSeconds, long remainingSeconds, List<byte[]> keys) {}
