package dev.plinth.raft;

/**
 * The response to {@link RawNode#readIndex}. The read may proceed once everything up to the index
 * is applied.
 *
 * @param index the index of a committed entry. No member had committed a later one when the request
 *     was made
 * @param context the request's context, which identifies it
 */
public record ReadState(long index, Bytes context) {}
