package dev.plinth.raft;

/**
 * The part of a raft node's {@link Status} that is cheap to compute.
 *
 * @param applied highest applied index
 * @param leadTransferee target of a pending leader transfer, 0 if there is none
 */
public record BasicStatus(
        long id, HardState hardState, SoftState softState, long applied, long leadTransferee) {}
