package dev.plinth.client;

import dev.plinth.client.engine.TlsFiles;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * TLS settings. The files are read when the client is built. If they change later, new connections
 * use the new content, or the previous content if the new one is unusable. Certificates are checked
 * as etcdctl checks them.
 *
 * @param authorities PEM file with the trusted certificate authorities; null for those of the
 *     system
 * @param certificate PEM file with the client's certificate; null for none
 * @param key PEM file with the unencrypted private key of the certificate (PKCS #8, PKCS #1 or SEC
 *     1); required if there is a certificate
 * @param serverName host name expected in the servers' certificates; null for the name or address
 *     used to connect
 * @param skipsVerification whether to accept any server certificate; for tests only
 */
public record TlsConfig(
        @Nullable Path authorities,
        @Nullable Path certificate,
        @Nullable Path key,
        @Nullable String serverName,
        boolean skipsVerification) {
    /** Encrypts, and trusts the system's certificate authorities. */
    public static final TlsConfig SYSTEM =
            new TlsConfig(
                    /* authorities= */ null,
                    /* certificate= */ null,
                    /* key= */ null,
                    /* serverName= */ null,
                    /* skipsVerification= */ false);

    /** Checks that certificate and key are given together. */
    public TlsConfig {
        if ((certificate == null) != (key == null)) {
            throw new IllegalArgumentException("a certificate and its key must be given together");
        }
    }

    /** Encrypts, and trusts the certificate authorities in a file. */
    public static TlsConfig trusting(Path authorities) {
        return new TlsConfig(
                authorities,
                /* certificate= */ null,
                /* key= */ null,
                /* serverName= */ null,
                /* skipsVerification= */ false);
    }

    /** Adds a client certificate. */
    public TlsConfig identifiedBy(Path ownCertificate, Path ownKey) {
        return new TlsConfig(authorities, ownCertificate, ownKey, serverName, skipsVerification);
    }

    /** Expects this host name in the servers' certificates. */
    public TlsConfig withServerName(String name) {
        return new TlsConfig(authorities, certificate, key, name, skipsVerification);
    }

    TlsFiles files() {
        return new TlsFiles(authorities, certificate, key, serverName, skipsVerification);
    }
}
