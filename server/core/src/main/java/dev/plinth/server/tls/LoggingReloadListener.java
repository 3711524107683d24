package dev.plinth.server.tls;

import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.handshake.ReloadListener;
import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.handshake.TlsProfile;
import dev.plinth.server.observability.Log;
import dev.plinth.server.x509.Authorities;
import dev.plinth.server.x509.CertificateNames;
import dev.plinth.server.x509.Identity;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.InstantSource;

/** Logs whether changed certificate, key and CA files were loaded or refused. */
public record LoggingReloadListener(Log log) implements ReloadListener {
    /**
     * Reads the files of a profile, and returns a context that logs their reloads with this
     * listener.
     *
     * @throws TlsException naming the unusable file
     */
    public static ReloadingTlsContext open(TlsProfile profile, InstantSource clock, Log log)
            throws TlsException {
        try {
            return new ReloadingTlsContext(profile, clock, new LoggingReloadListener(log));
        } catch (IOException e) {
            throw new TlsException(HandshakeErrors.ofFile(e), e);
        } catch (GeneralSecurityException e) {
            throw new TlsException(String.valueOf(e.getMessage()), e);
        }
    }

    @Override
    public void onCertificateRenewed(Identity identity) {
        log.info(
                "TLS certificate has been renewed",
                "cert-file",
                identity.file().toString(),
                "serial",
                identity.certificate().getSerialNumber().toString(16),
                "not-after",
                identity.certificate().getNotAfter().toInstant().toString());
    }

    @Override
    public void onAuthoritiesReloaded(Authorities authorities) {
        log.info(
                "trusted CAs have been reloaded",
                "ca-file",
                String.valueOf(authorities.file()),
                "subjects",
                authorities.certificates().stream().map(CertificateNames::subject).toList());
    }

    @Override
    public void onFileRefused(Path file, String reason) {
        log.warn(
                "the changed TLS files are unusable; the previous ones stay in use",
                "file",
                file.toString(),
                "error",
                reason);
    }
}
