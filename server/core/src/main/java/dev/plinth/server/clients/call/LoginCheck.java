package dev.plinth.server.clients.call;

import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import org.jspecify.annotations.Nullable;

/**
 * Tells the calls of clients that have logged in from the others, before a call is charged. It
 * looks at a connection's logins only until one is valid, because checking the signature of a JWT
 * is slow. Runs on the call's event loop.
 */
final class LoginCheck {
    /**
     * A call without a login, while authentication is on.
     *
     * @param refusal its error if there is no room for it; null for the usual one
     */
    record Anonymous(@Nullable Status refusal) {}

    private static final Anonymous UNKNOWN = new Anonymous(/* refusal= */ null);

    private LoginCheck() {}

    /**
     * Whether the call's connection has yet to be {@linkplain ConnectionActivity#admit admitted}.
     */
    static boolean isNewConnection(Call call) {
        ConnectionActivity activity = Client.of(call).activity();
        return activity != null && !activity.isAdmitted();
    }

    /**
     * Returns null, and admits the connection, if the client has logged in or need not.
     *
     * @param callers null if the users are not known, as in the proxy
     */
    static @Nullable Anonymous check(Call call, @Nullable Callers callers) {
        Client client = Client.of(call);
        if (callers != null && callers.needsLogin() && !client.hasLoggedIn().get()) {
            try {
                // Anybody can make up a token that this member has yet to catch up with.
                if (!callers.tryCheckLogin(call)) {
                    return UNKNOWN;
                }
            } catch (RefusedException noLogin) {
                // A client whose token has expired logs in again only if it gets this error.
                return Callers.token(call.headers()) == null
                        ? UNKNOWN
                        : new Anonymous(ErrorMapping.status(noLogin));
            }
            client.hasLoggedIn().set(true);
        }
        if (client.activity() != null) {
            client.activity().admit();
        }
        return null;
    }
}
