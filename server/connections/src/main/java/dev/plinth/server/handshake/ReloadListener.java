package dev.plinth.server.handshake;

import dev.plinth.server.x509.Authorities;
import dev.plinth.server.x509.Identity;
import java.nio.file.Path;

/**
 * A listener that is told whether a {@link ReloadingTlsContext} has accepted or refused a change of
 * its certificate, key or CA files. Called on the thread that sets up a connection.
 */
public interface ReloadListener {
    /** New connections use this certificate. */
    default void renewed(Identity identity) {}

    /** New connections are checked against these CAs. */
    default void reloaded(Authorities authorities) {}

    /** A changed certificate, key or CA file is unusable, so its previous content stays in use. */
    void refused(Path file, String reason);
}
