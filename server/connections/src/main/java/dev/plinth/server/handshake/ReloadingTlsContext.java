package dev.plinth.server.handshake;

import dev.plinth.server.x509.Authorities;
import dev.plinth.server.x509.CertificateRules;
import dev.plinth.server.x509.Identity;
import dev.plinth.server.x509.Purpose;
import dev.plinth.server.x509.RefusedCertificate;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.InstantSource;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Provides the TLS contexts for one side of a connection, such as the listener for clients, or the
 * connections that a member opens to its peers. Other classes therefore call it a <i>side</i>. It
 * reads the certificate, key and CA files again for each connection, so renewed files take effect
 * without a restart.
 *
 * <p>All handshakes share a context until a file changes. A TLS session can only be resumed in its
 * own context, so none is resumed after its CA was removed. Thread-safe.
 */
public final class ReloadingTlsContext {
    /** The contexts for one state of the files. Each is made when it is first needed. */
    private record CachedContexts(
            @Nullable Identity identity,
            Authorities authorities,
            Map<TlsEngine, SslContext> contexts) {}

    private final TlsProfile profile;
    private final InstantSource clock;
    private final @Nullable WatchedFiles<Identity> identityFiles;
    private final @Nullable WatchedFiles<Authorities> authorityFiles;
    private final EngineFallbacks fallbacks;
    private @Nullable CachedContexts cache;

    /**
     * Reads the files.
     *
     * @throws IOException if a file cannot be read
     * @throws GeneralSecurityException if a file has the wrong content
     */
    public ReloadingTlsContext(TlsProfile profile, InstantSource clock, ReloadListener listener)
            throws IOException, GeneralSecurityException {
        this.profile = profile;
        this.clock = clock;
        this.fallbacks = new EngineFallbacks(clock);
        Path certificate = profile.certificate();
        Path key = profile.key();
        Path trusted = profile.trust() == null ? null : profile.trust().authorities();
        this.identityFiles =
                certificate == null || key == null
                        ? null
                        : new WatchedFiles<>(
                                List.of(certificate, key),
                                read -> Identity.parse(certificate, read[0], key, read[1]),
                                this::checkReplacement,
                                listener::onCertificateRenewed,
                                listener,
                                clock);
        this.authorityFiles =
                trusted == null
                        ? null
                        : new WatchedFiles<>(
                                List.of(trusted),
                                read -> Authorities.parse(trusted, read[0]),
                                /* approval= */ (_, _) -> {},
                                listener::onAuthoritiesReloaded,
                                listener,
                                clock);
    }

    /**
     * Throws if a changed certificate must not replace the old one. A renewal reaches all members
     * at once, so a bad certificate must not replace a good one. But a certificate that fails our
     * checks may replace one that fails them too: either those checks do not matter here, or
     * connections fail already.
     */
    private void checkReplacement(Identity old, Identity changed) throws GeneralSecurityException {
        RefusedCertificate flaw = expectedRefusal(changed);
        if (flaw != null && expectedRefusal(old) == null) {
            throw flaw;
        }
        testHandshake(changed);
    }

    /**
     * Fails if no handshake is possible with this certificate, even if the other side trusts it.
     * For example, its key may fit none of the cipher suites.
     */
    public void testHandshake(Identity own) throws GeneralSecurityException {
        try {
            // Cipher suites only restrict the key of a server.
            SslContexts.testHandshake(
                    preferredEngine(own),
                    own,
                    profile.role() == Purpose.SERVER ? profile.offer() : TlsProfile.Offer.DEFAULT);
        } catch (SSLException | RuntimeException e) {
            throw new GeneralSecurityException(
                    "a handshake with " + own + " fails: " + HandshakeErrors.ofHandshake(e), e);
        }
    }

    /** Why the other side would refuse a certificate, as far as we know; null if it would not. */
    public @Nullable RefusedCertificate expectedRefusal(Identity own) {
        try {
            if (profile.trust() != null && profile.trust().isSameOnBothSides()) {
                authorities().verify(own.chain(), profile.role(), clock.instant());
            } else {
                CertificateRules.checkLeaf(own.certificate(), profile.role(), clock.instant());
            }
            return null;
        } catch (RefusedCertificate e) {
            return e;
        }
    }

    /** The certificate for the next connection; null for none. */
    public @Nullable Identity identity() {
        return identityFiles == null ? null : identityFiles.current();
    }

    /** The CAs for the next connection. */
    public Authorities authorities() {
        return authorityFiles == null ? Authorities.SYSTEM : authorityFiles.current();
    }

    /**
     * The hosts that need the JDK's engine. Whoever watches a handshake reports its outcome here.
     */
    public EngineFallbacks fallbacks() {
        return fallbacks;
    }

    private static TlsEngine preferredEngine(@Nullable Identity own) {
        return TlsEngine.whyNotBoringSsl(own == null ? null : own.certificate()) == null
                ? TlsEngine.BORINGSSL
                : TlsEngine.JDK;
    }

    /**
     * The context for the next connection with a host, with BoringSSL unless our certificate or the
     * host needs the JDK's engine.
     */
    public SslContext context(String host) throws SSLException {
        return context(!fallbacks.needsJdkEngine(host));
    }

    /**
     * The context with the JDK's engine, which takes every certificate. It is for a connection that
     * must work at the first attempt.
     */
    public SslContext jdkContext() throws SSLException {
        return context(/* mayUseBoringSsl= */ false);
    }

    private synchronized SslContext context(boolean mayUseBoringSsl) throws SSLException {
        Identity own = identity();
        Authorities trusted = authorities();
        CachedContexts last = cache;
        if (last == null
                || !Objects.equals(last.identity(), own)
                || !last.authorities().equals(trusted)) {
            // The garbage collector frees a native context after its last connection.
            last = new CachedContexts(own, trusted, new EnumMap<>(TlsEngine.class));
            cache = last;
        }
        TlsEngine engine = mayUseBoringSsl ? preferredEngine(own) : TlsEngine.JDK;
        SslContext context = last.contexts().get(engine);
        if (context == null) {
            try {
                context = make(engine, own, trusted);
            } catch (SSLException _) {
                // BoringSSL parses the CAs and the cipher suites itself, and may refuse some.
                context = make(TlsEngine.JDK, own, trusted);
            }
            last.contexts().put(engine, context);
        }
        return context;
    }

    private SslContext make(TlsEngine engine, @Nullable Identity own, Authorities trusted)
            throws SSLException {
        TlsProfile.Trust trust = profile.trust();
        HandshakeVerifier verifier = null;
        if (trust != null) {
            verifier =
                    profile.role() == Purpose.SERVER
                            ? new HandshakeVerifier.ClientVerifier(trusted, trust, clock)
                            : new HandshakeVerifier(trusted, trust, clock);
        }
        return SslContexts.make(engine, profile.role(), own, verifier, profile.offer());
    }
}
