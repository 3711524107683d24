package dev.plinth.tools.client;

import dev.plinth.client.engine.TlsFiles;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How to reach a cluster and as whom. Times are nanoseconds.
 *
 * @param endpoints servers, as the user wrote them; all belong to one cluster
 * @param dialTimeoutNanos time limit for the login when the client connects
 * @param keepAliveTimeNanos silence after which a connection with open calls is probed
 * @param keepAliveTimeoutNanos how long the response to a probe may take
 * @param probesIdle whether connections without open calls are probed, too
 * @param maxRequestBytes largest request; 0 to leave the limit to the server
 * @param maxReceiveBytes largest message received; 0 for the default of 2^31 - 1
 * @param tls the TLS files. If null, the client uses TLS only where an endpoint's scheme asks for
 *     it
 * @param user name, or empty
 * @param password the user's password; an empty one is never sent
 * @param token a ready-made token, or empty; if it is set, user and password are not used
 */
public record ClientSettings(
        List<String> endpoints,
        long dialTimeoutNanos,
        long keepAliveTimeNanos,
        long keepAliveTimeoutNanos,
        boolean probesIdle,
        int maxRequestBytes,
        int maxReceiveBytes,
        @Nullable TlsFiles tls,
        String user,
        String password,
        String token) {
    public ClientSettings withEndpoints(List<String> others) {
        return new ClientSettings(
                List.copyOf(others),
                dialTimeoutNanos,
                keepAliveTimeNanos,
                keepAliveTimeoutNanos,
                probesIdle,
                maxRequestBytes,
                maxReceiveBytes,
                tls,
                user,
                password,
                token);
    }

    public ClientSettings withIdentity(
            @Nullable TlsFiles otherTls, String otherUser, String otherPassword) {
        return new ClientSettings(
                endpoints,
                dialTimeoutNanos,
                keepAliveTimeNanos,
                keepAliveTimeoutNanos,
                probesIdle,
                maxRequestBytes,
                maxReceiveBytes,
                otherTls,
                otherUser,
                otherPassword,
                /* token= */ "");
    }
}
