package dev.plinth.server.handshake;

import dev.plinth.server.pem.PemKeys;
import dev.plinth.server.x509.Authorities;
import dev.plinth.server.x509.CertificateNames;
import dev.plinth.server.x509.Purpose;
import dev.plinth.server.x509.RefusedCertificate;
import io.netty.handler.ssl.ResumableX509ExtendedTrustManager;
import java.net.Socket;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/**
 * Checks the other side's certificate during a TLS handshake, by the same rules as Go. The TLS
 * engines leave all checks to an extended trust manager, so this class also checks a server's host
 * name.
 */
public class HandshakeVerifier extends X509ExtendedTrustManager {
    /**
     * The verifier with which a listener checks its clients. It also runs when a client resumes a
     * session, because the client's certificate may have expired since.
     */
    static final class ClientVerifier extends HandshakeVerifier
            implements ResumableX509ExtendedTrustManager {
        ClientVerifier(Authorities authorities, TlsProfile.Trust trust, InstantSource clock) {
            super(authorities, trust, clock);
        }

        @Override
        public void resumeClientTrusted(X509Certificate[] chain, SSLEngine engine)
                throws CertificateException {
            checkClientTrusted(chain, /* method= */ "", engine);
        }

        @Override
        public void resumeServerTrusted(X509Certificate[] chain, SSLEngine engine)
                throws CertificateException {
            checkServerTrusted(chain, /* method= */ "", engine);
        }
    }

    private final Authorities authorities;
    private final TlsProfile.Trust trust;
    private final InstantSource clock;

    public HandshakeVerifier(Authorities authorities, TlsProfile.Trust trust, InstantSource clock) {
        this.authorities = authorities;
        this.trust = trust;
        this.clock = clock;
    }

    /** Checks the chain and the allowed names, and returns the first certificate of the chain. */
    private X509Certificate verify(X509Certificate[] presentedChain, Purpose purpose)
            throws CertificateException {
        List<X509Certificate> chain = new ArrayList<>();
        for (X509Certificate certificate : presentedChain) {
            // Parse it again, because an engine may pass its own wrapper classes. That is cheap,
            // since the JDK caches what it has parsed.
            chain.add(PemKeys.certificate(certificate.getEncoded()));
        }
        if (chain.isEmpty()) {
            throw new CertificateException("tls: no certificate was provided");
        }
        authorities.verify(chain, purpose, clock.instant());
        checkAllowed(chain.getFirst());
        return chain.getFirst();
    }

    private void checkAllowed(X509Certificate certificate) throws RefusedCertificate {
        if (!trust.allows(CertificateNames.of(certificate))) {
            throw new RefusedCertificate(
                    "client certificate authentication failed: " + trust.refusalReason(),
                    certificate);
        }
    }

    /** Fails unless the chain is trusted and its first certificate is valid for the host. */
    public void verifyServer(X509Certificate[] presentedChain, @Nullable String host)
            throws CertificateException {
        if (host == null) {
            throw new CertificateException("tls: the server's name is not known");
        }
        CertificateNames.requireHost(verify(presentedChain, Purpose.SERVER), host);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String method, SSLEngine engine)
            throws CertificateException {
        try {
            // Port 0 stands for a Unix socket, whose host name is the name of its file. The server
            // is on this machine, so a certificate for localhost is accepted too.
            boolean isLocal =
                    engine.getPeerPort() == 0
                            && chain.length > 0
                            && CertificateNames.of(PemKeys.certificate(chain[0].getEncoded()))
                                    .isValidFor("localhost");
            verifyServer(chain, isLocal ? "localhost" : engine.getPeerHost());
        } catch (CertificateException refusal) {
            throw Alerts.refusalByClient(refusal, engine);
        }
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String method, Socket socket)
            throws CertificateException {
        checkServerTrusted(chain, method);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String method)
            throws CertificateException {
        // This always fails: without an engine, the server's host name is not reliably known.
        verifyServer(chain, /* host= */ null);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String method, SSLEngine engine)
            throws CertificateException {
        try {
            checkClientTrusted(chain, method);
        } catch (CertificateException refusal) {
            throw Alerts.refusalByServer(refusal, engine);
        }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String method, Socket socket)
            throws CertificateException {
        checkClientTrusted(chain, method);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String method)
            throws CertificateException {
        var _ = verify(chain, Purpose.CLIENT);
    }

    /**
     * Returns the CAs that a server names to its clients, so that they can choose a certificate. If
     * the server trusts the system's CAs, the list is empty, which lets a client choose any
     * certificate.
     */
    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return authorities.certificates().toArray(X509Certificate[]::new);
    }
}
