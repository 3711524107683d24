package dev.plinth.server.state.auth;

import dev.plinth.server.state.result.RefusedException;

/**
 * Creates tokens for users, and finds the user for a token. Any thread may use it.
 *
 * <p>A login takes three steps. The member that receives it puts a {@link #prefix} into the log
 * entry. Every member calls {@link #assign} when it applies the entry. The first member then calls
 * {@link #complete} for its response.
 */
public sealed interface Tokens permits SimpleTokens, JwtTokens, NoTokens {
    /**
     * The start of a new token. It goes through the log, so that all members create the same token.
     */
    String prefix();

    /**
     * Registers a new token. Every member calls this when applying.
     *
     * @param index the log index before the entry with the token
     * @return the token; empty if the member that responds to the request creates it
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
    long index(String token);

    /**
     * Returns the user of a token, or refuses an invalid token.
     *
     * @param authRevision the current revision of the auth store, for tokens that contain none
     */
    Caller caller(String token, long authRevision) throws RefusedException;

    /** Call this when a user was deleted or has a new password. */
    void forgetUser(String user);

    /** Call this when authentication was turned off or the database was replaced. */
    void forgetAll();

    /** Removes expired tokens. Call this periodically. */
    void sweep();

    /**
     * Estimates the heap for the tokens that the member remembers. The default is for types of
     * tokens that are not stored.
     */
    default long heapBytes() {
        return 0;
    }
}
