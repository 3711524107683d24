package dev.plinth.server.replication.hashes;

/**
 * Another member's hash of its keys at a revision.
 *
 * @param currentRevision its current revision at that time
 * @param hash CRC-32C as an unsigned 32-bit number
 * @param compactRevision the compaction revision at the time of hashing; -1 if there was no
 *     compaction
 */
public record MemberHash(long memberId, long currentRevision, long hash, long compactRevision) {}
