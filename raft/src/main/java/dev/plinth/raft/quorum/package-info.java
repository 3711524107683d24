/**
 * Quorum arithmetic: pure functions of members, acknowledged indexes and votes, for one set of
 * voters, or for the old and the new set during a change of membership.
 */
package dev.plinth.raft.quorum;
