package dev.plinth.server.state.auth;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;

/**
 * The token type that creates and accepts no tokens, so that only client certificates identify
 * users.
 */
public record NoTokens() implements Tokens {
    // The next three methods are the steps of creating a token. Here, each result is empty.
    @Override
    public String newPrefix() {
        return "";
    }

    @Override
    public String assign(String prefix, String user, long index) {
        return "";
    }

    @Override
    public String complete(String assigned, String user, long authRevision) {
        return "";
    }

    /** Always -1, which means that the text is not a token. */
    @Override
    public long requiredIndex(String token) {
        return -1;
    }

    @Override
    public Caller callerOf(String token, long authRevision) throws RefusedException {
        throw RefusedException.of(EtcdError.INVALID_AUTH_TOKEN);
    }

    @Override
    public void forgetUser(String user) {}

    @Override
    public void forgetAll() {}

    @Override
    public void removeExpired() {}
}
