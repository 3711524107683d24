package dev.plinth.server.x509;

import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The trusted CAs, against which {@link #verify} checks a certificate. A CA does not have to be
 * self-signed, and a certificate that is itself among the trusted ones needs no issuer.
 *
 * @param file the CA file; null for the system's CAs
 * @param certificates the certificates in the file; empty for the system's CAs
 */
public record Authorities(@Nullable Path file, List<X509Certificate> certificates) {
    /** The CAs of the system, which are read when they are first needed. */
    public static final Authorities SYSTEM = new Authorities(/* file= */ null, List.of());

    /**
     * Parses the content of a CA file.
     *
     * @throws GeneralSecurityException if the content is invalid; the message names the file
     */
    public static Authorities parse(Path file, byte[] content) throws GeneralSecurityException {
        try {
            return new Authorities(file, PemKeys.certificates(content));
        } catch (PemException e) {
            throw new GeneralSecurityException(file + ": " + e.getMessage(), e);
        }
    }

    /** The certificates of the file, or else those of the system. */
    public List<X509Certificate> trusted() {
        return file == null ? SystemAuthorities.ALL : certificates;
    }

    /**
     * Fails unless one of these CAs has issued the certificate for this purpose.
     *
     * @param presented the certificate, then any others that may lead to a CA
     */
    public void verify(List<X509Certificate> presented, Purpose purpose, Instant now)
            throws RefusedCertificate {
        try {
            new ChainSearch(trusted(), presented.subList(1, presented.size()), purpose, now)
                    .verify(presented.getFirst());
        } catch (RefusedCertificate e) {
            throw e.withDetails("; trusted CAs: " + (file == null ? "those of the system" : file));
        }
    }
}
