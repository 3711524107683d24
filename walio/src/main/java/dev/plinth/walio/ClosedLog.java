package dev.plinth.walio;

/**
 * What a process knows about a log that it has closed after all its syncs had succeeded. With it,
 * {@link WriteAheadLog#resume} reads little more than the entries after the newest snapshot mark.
 * It is only valid until the machine restarts, so never store it.
 *
 * @param markIndex the index of the newest snapshot mark
 * @param markTerm its term
 * @param segment the file name of the last segment
 * @param replayOffset a record in that segment, before which a replay from the mark needs only the
 *     metadata; 0 if none is known
 * @param replayCrc the running crc before that record
 * @param endOffset the end of the last record
 */
public record ClosedLog(
        long markIndex,
        long markTerm,
        String segment,
        long replayOffset,
        int replayCrc,
        long endOffset) {}
