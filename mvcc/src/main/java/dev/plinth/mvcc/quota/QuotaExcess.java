package dev.plinth.mvcc.quota;

/**
 * Says which prefix quota a change would exceed, and by what growth.
 *
 * @param usage the present usage and the limits of the prefix whose limit would be exceeded
 * @param bytesMore how much its size would grow
 * @param keysMore how much its number of keys would grow
 */
public record QuotaExcess(NamespaceUsage usage, long bytesMore, long keysMore) {}
