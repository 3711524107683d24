package dev.plinth.server.handshake;

import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.ReferenceCountedOpenSslEngine;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * An implementation of TLS. Both implementations let {@link HandshakeVerifier} decide whether a
 * chain is trusted.
 */
public enum TlsEngine {
    /** Native code, which needs no warm-up, but refuses some certificates before we see them. */
    BORINGSSL,

    /** Takes every certificate. Its ciphers are slow until the optimizing compiler has run. */
    JDK;

    private static final int CURVE_BITS_MAX = 384;

    public static TlsEngine of(SSLEngine engine) {
        return engine instanceof ReferenceCountedOpenSslEngine ? BORINGSSL : JDK;
    }

    /**
     * Whether BoringSSL works with a certificate, be it ours or the other side's. It has fixed
     * rules against Ed25519, P-521, and key usages without digitalSignature.
     */
    public static boolean suitsBoringSsl(X509Certificate certificate) {
        boolean[] usages = certificate.getKeyUsage();
        // Usage 0 is digitalSignature.
        return (usages == null || usages[0])
                && (certificate.getPublicKey() instanceof ECPublicKey key
                        ? key.getParams().getOrder().bitLength() <= CURVE_BITS_MAX
                        : certificate.getPublicKey().getAlgorithm().equals("RSA"));
    }

    /**
     * Returns why BoringSSL cannot be used with {@code own}, this side's certificate; null if it
     * can. This assumes that the other side's certificates are of the same kind. The first call
     * with a suitable certificate, or with none, loads the library.
     */
    public static @Nullable String whyNotBoringSsl(@Nullable X509Certificate own) {
        if (own != null && !suitsBoringSsl(own)) {
            return "BoringSSL refuses Ed25519, P-521, and a keyUsage without digitalSignature";
        }
        return OpenSsl.isAvailable() ? null : "no BoringSSL: " + OpenSsl.unavailabilityCause();
    }
}
