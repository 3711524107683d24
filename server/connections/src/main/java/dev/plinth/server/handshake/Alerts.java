package dev.plinth.server.handshake;

import dev.plinth.server.x509.RefusedCertificate;
import io.netty.handler.ssl.OpenSslCertificateException;
import java.security.cert.CertificateException;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLEngine;

/**
 * Makes a TLS engine send the same alert as Go when it refuses a certificate, and describes
 * received alerts with Go's texts. The alert is all that the other side learns. BoringSSL chooses
 * the alert by an error number, and without one it sends {@code internal_error}. The JDK's engine
 * always sends {@code certificate_unknown}.
 */
final class Alerts {
    /**
     * BoringSSL's error X509_V_ERR_CERT_HAS_EXPIRED, for which it sends {@code
     * certificate_expired}.
     */
    private static final int EXPIRED = 10;

    /**
     * BoringSSL's error X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY, for which it sends {@code
     * unknown_ca}.
     */
    private static final int NO_ISSUER = 20;

    /** BoringSSL's error X509_V_ERR_CERT_REJECTED, for which it sends {@code bad_certificate}. */
    private static final int REJECTED = 28;

    /**
     * Finds the name of a received alert in a message of the JDK (group 1) or of BoringSSL (group
     * 2).
     */
    private static final Pattern RECEIVED =
            Pattern.compile(
                    "Received fatal alert: (\\w+)|OPENSSL_internal:(?:SSLV3|TLSV1)_(?:ALERT_)?(\\w+)");

    /**
     * Go's names for some alerts. For the others, it uses the standard name with spaces for
     * underscores.
     */
    private static final Map<String, String> NAMES =
            Map.of(
                    "unknown_ca", "unknown certificate authority",
                    "certificate_expired", "expired certificate",
                    "certificate_revoked", "revoked certificate",
                    "certificate_unknown", "unknown certificate",
                    "protocol_version", "protocol version not supported",
                    "insufficient_security", "insufficient security level",
                    "decrypt_error", "error decrypting message",
                    "decode_error", "error decoding message");

    /** The prefix of Go's message for a received alert. Runbooks search for it. */
    static final String REMOTE_ERROR_PREFIX = "remote error: tls: ";

    private Alerts() {}

    /**
     * Returns Go's text if an engine's message reports an alert, and otherwise the message itself.
     */
    static String toGoMessage(String message) {
        Matcher received = RECEIVED.matcher(message);
        if (!received.find()) {
            return message;
        }
        String alert = received.group(received.group(1) == null ? 2 : 1).toLowerCase(Locale.ROOT);
        return REMOTE_ERROR_PREFIX + NAMES.getOrDefault(alert, alert.replace('_', ' '));
    }

    /** The exception that a server must throw to refuse a client's certificate with Go's alert. */
    static CertificateException refusalByServer(CertificateException refusal, SSLEngine engine) {
        String reason = String.valueOf(refusal.getMessage());
        if (reason.startsWith(RefusedCertificate.EXPIRED)) {
            return withErrorNumber(EXPIRED, refusal, engine);
        }
        boolean isUnknownAuthority = reason.startsWith(RefusedCertificate.UNKNOWN_AUTHORITY);
        return withErrorNumber(isUnknownAuthority ? NO_ISSUER : REJECTED, refusal, engine);
    }

    /**
     * The exception that a client must throw to refuse a server's certificate. Go's clients send
     * {@code bad_certificate} for every reason.
     */
    static CertificateException refusalByClient(CertificateException refusal, SSLEngine engine) {
        return withErrorNumber(REJECTED, refusal, engine);
    }

    private static CertificateException withErrorNumber(
            int error, CertificateException refusal, SSLEngine engine) {
        return TlsEngine.of(engine) == TlsEngine.BORINGSSL
                ? new OpenSslCertificateException(refusal.getMessage(), refusal, error)
                : refusal;
    }
}
