package dev.plinth.server.handshake;

import dev.plinth.server.x509.RefusedCertificate;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SslHandshakeTimeoutException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;

/**
 * Remembers the hosts whose connections must use the JDK's TLS engine, because BoringSSL may not
 * support their certificate. A handshake cannot change engines halfway, and when BoringSSL fails we
 * have not seen the certificate. So after a failure we only guess that the certificate was the
 * cause, and use the JDK's engine for a few minutes. A wrong guess only costs speed, since both
 * engines have the same verifier.
 *
 * <p>Thread-safe.
 */
public final class EngineFallbacks {
    /**
     * How long a host gets the JDK's engine after a failed handshake. This is longer than gRPC's
     * longest pause between two attempts.
     */
    private static final Duration FALLBACK_DURATION = Duration.ofMinutes(3);

    private static final int HOSTS_MAX = 4096;

    private final InstantSource clock;

    /** Until when each host gets the JDK's engine. The oldest entry is first. */
    private final SequencedMap<String, Instant> jdkEngineUntil = new LinkedHashMap<>();

    EngineFallbacks(InstantSource clock) {
        this.clock = clock;
    }

    /** Whether connections with the host must use the JDK's engine at present. */
    synchronized boolean needsJdkEngine(String host) {
        return clock.instant().isBefore(jdkEngineUntil.getOrDefault(host, Instant.MIN));
    }

    /** Notes a failed handshake. Returns whether the next one may succeed with the other engine. */
    public boolean recordFailure(String host, SSLEngine engine, Throwable cause) {
        SSLException failure = HandshakeErrors.findCause(cause, SSLException.class);
        if (TlsEngine.of(engine) == TlsEngine.JDK
                || failure == null
                || failure instanceof NotSslRecordException
                || failure instanceof SslHandshakeTimeoutException
                || HandshakeErrors.findCause(cause, RefusedCertificate.class) != null) {
            return false;
        }
        useJdkEngineUntil(host, clock.instant().plus(FALLBACK_DURATION));
        return true;
    }

    /**
     * Notes a successful handshake. If its certificate really does not suit BoringSSL, the host
     * keeps the JDK's engine from now on.
     */
    public void recordSuccess(String host, SSLEngine engine) {
        try {
            if (TlsEngine.of(engine) == TlsEngine.JDK
                    && !TlsEngine.suitsBoringSsl(
                            (X509Certificate) engine.getSession().getPeerCertificates()[0])) {
                useJdkEngineUntil(host, Instant.MAX);
            }
        } catch (SSLPeerUnverifiedException _) {
            // The other side has shown no certificate.
        }
    }

    private synchronized void useJdkEngineUntil(String host, Instant end) {
        jdkEngineUntil.putLast(host, end);
        if (jdkEngineUntil.size() > HOSTS_MAX) {
            jdkEngineUntil.pollFirstEntry();
        }
    }
}
