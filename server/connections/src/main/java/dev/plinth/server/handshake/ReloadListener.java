package dev.plinth.server.handshake;

import dev.plinth.server.x509.Authorities;
import dev.plinth.server.x509.Identity;
import java.nio.file.Path;

/**
 * Is told when a {@link ReloadingTlsContext} accepts or refuses a change of its certificate, key or
 * CA files. Called on the thread that sets up a connection.
 */
public interface ReloadListener {
    /** New connections use this certificate. */
    default void onCertificateRenewed(Identity identity) {}

    /** New connections are checked against these CAs. */
    default void onAuthoritiesReloaded(Authorities authorities) {}

    /** A changed certificate, key or CA file is unusable, so its previous content stays in use. */
    void onFileRefused(Path file, String reason);
}
