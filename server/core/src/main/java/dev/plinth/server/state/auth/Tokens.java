package dev.plinth.server.state.auth;

import dev.plinth.server.state.result.RefusedException;

/**
 * Creates tokens for users, and finds the user for a token. Any thread may use it.
 *
 * <p>A login takes three steps. The member that receives it puts a {@link #newPrefix} into the log
 * entry. Every member calls {@link #assign} when it applies the entry. The member that received the
 * login then calls {@link #complete} for its response.
 */
public sealed interface Tokens permits SimpleTokens, JwtTokens, NoTokens {
    /**
     * The start of a new token. It goes through the log, so that all members create the same token.
     */
    String newPrefix();

    /**
     * Registers a new token. Every member calls this when applying.
     *
     * @param index the index of the log entry just before the login's entry
     * @return the token; empty if {@link #complete} creates it instead, as for JWT
     */
    String assign(String prefix, String user, long index);

    /**
     * The token for the response to an authentication request.
     *
     * @param assigned the result of {@link #assign}
     * @param authRevision revision of the auth store at which the password was correct
     */
    String complete(String assigned, String user, long authRevision) throws RefusedException;

    /**
     * The log index that must be applied before this member can know the token; -1 if it is not a
     * token of this type.
     */
    long requiredIndex(String token);

    /**
     * Returns the user of a token, or refuses an invalid token.
     *
     * @param authRevision the current revision of the auth store, for tokens that contain none
     */
    Caller callerOf(String token, long authRevision) throws RefusedException;

    /** Call this when a user was deleted or has a new password. */
    void forgetUser(String user);

    /** Call this when authentication was turned off or the database was replaced. */
    void forgetAll();

    /** Removes expired tokens. Call this periodically. */
    void removeExpired();

    /**
     * Estimates the heap for the tokens that the member remembers. The default is for types of
     * tokens that are not stored.
     */
    default long heapBytes() {
        return 0;
    }
}
