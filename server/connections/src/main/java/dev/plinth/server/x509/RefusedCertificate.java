package dev.plinth.server.x509;

import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;

/**
 * Thrown if a certificate fails verification. The message begins like Go's, and names the subject.
 */
public final class RefusedCertificate extends CertificateException {
    private static final long serialVersionUID = 1L;

    /** How the message begins if the time is outside a certificate's validity. */
    public static final String EXPIRED = "x509: certificate has expired or is not yet valid";

    /** How the message begins if no chain leads to a trusted CA. */
    public static final String UNKNOWN_AUTHORITY = "x509: certificate signed by unknown authority";

    public RefusedCertificate(String reason, X509Certificate certificate) {
        this(reason + "; certificate " + CertificateNames.subject(certificate));
    }

    private RefusedCertificate(String message) {
        // Replace control characters: the names in the message come from a stranger, and end up on
        // a terminal.
        super(message.replaceAll("\\p{Cc}", "?"));
    }

    /** Returns the same refusal with more details at the end of its message. */
    public RefusedCertificate withDetails(String details) {
        return new RefusedCertificate(getMessage() + details);
    }
}
