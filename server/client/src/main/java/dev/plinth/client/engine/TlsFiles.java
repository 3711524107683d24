package dev.plinth.client.engine;

import dev.plinth.server.handshake.DialingSslContext;
import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.handshake.TlsProfile;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;

/**
 * The PEM files for a client's TLS connections.
 *
 * @param authorities trusted certificate authorities; null for those of the system
 * @param certificate the client's certificate; null for none
 * @param key private key of the certificate; required if there is one
 * @param serverName host name expected in the servers' certificates; null for the name or address
 *     used to connect
 * @param skipsVerification whether to accept any server certificate
 */
public record TlsFiles(
        @Nullable Path authorities,
        @Nullable Path certificate,
        @Nullable Path key,
        @Nullable String serverName,
        boolean skipsVerification) {
    /**
     * TLS without files: the client has no certificate, and trusts the system's certificate
     * authorities.
     */
    public static final TlsFiles NONE =
            new TlsFiles(
                    /* authorities= */ null,
                    /* certificate= */ null,
                    /* key= */ null,
                    /* serverName= */ null,
                    /* skipsVerification= */ false);

    /**
     * Reads the files, for gRPC. If they change later, new connections use the new ones. Failed
     * handshakes and reloads are logged, because a stream waits for a connection without a time
     * limit and would never report them.
     *
     * @throws IOException if a file cannot be read
     * @throws GeneralSecurityException if a file has the wrong content
     */
    public DialingSslContext grpcContext() throws IOException, GeneralSecurityException {
        return new DialingSslContext(open(TlsProfile.Offer.GRPC), TlsFiles::warn);
    }

    /**
     * Reads the files, for HTTP/1.1 requests such as {@code /metrics}. Fails like {@link
     * #grpcContext}.
     */
    public ReloadingTlsContext httpContext() throws IOException, GeneralSecurityException {
        return open(TlsProfile.Offer.DEFAULT);
    }

    private ReloadingTlsContext open(TlsProfile.Offer offer)
            throws IOException, GeneralSecurityException {
        return new ReloadingTlsContext(
                TlsProfile.ofClient(certificate, key, authorities, skipsVerification, offer),
                InstantSource.system(),
                (file, reason) -> warn("the previous " + file + " stays in use: " + reason));
    }

    private static void warn(String message) {
        System.getLogger("dev.plinth.client").log(System.Logger.Level.WARNING, message);
    }
}
