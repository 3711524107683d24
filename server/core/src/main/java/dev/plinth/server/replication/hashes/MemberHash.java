package dev.plinth.server.replication.hashes;

/**
 * A member's hash of its keys at a revision.
 *
 * @param currentRevision the member's latest revision at the time of hashing, which may be later
 *     than the hashed one
 * @param hash CRC-32C as an unsigned 32-bit number
 * @param compactRevision the compaction revision at the time of hashing; -1 if there was no
 *     compaction
 */
public record MemberHash(long memberId, long currentRevision, long hash, long compactRevision) {}
