package dev.plinth.server.harness;

import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import dev.plinth.server.testing.TestAuthority;
import java.io.IOException;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/** TLS settings of the JDK's clients. */
public final class TlsContexts {
    private TlsContexts() {}

    /**
     * Settings of a client that trusts the authority.
     *
     * @param as the client's certificate, if it has one
     */
    public static SSLContext of(TestAuthority authority, TestAuthority.@Nullable Identity as)
            throws IOException, GeneralSecurityException, PemException {
        KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null, null);
        trusted.setCertificateEntry(
                "authority",
                PemKeys.certificates(Files.readAllBytes(authority.certificate())).getFirst());
        TrustManagerFactory trust =
                TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(trusted);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(as == null ? null : keys(as).getKeyManagers(), trust.getTrustManagers(), null);
        return context;
    }

    private static KeyManagerFactory keys(TestAuthority.Identity as)
            throws IOException, GeneralSecurityException, PemException {
        char[] none = {};
        KeyStore own = KeyStore.getInstance(KeyStore.getDefaultType());
        own.load(null, null);
        X509Certificate certificate =
                PemKeys.certificates(Files.readAllBytes(as.certificate())).getFirst();
        own.setKeyEntry(
                "own",
                PemKeys.privateKey(Files.readAllBytes(as.key()), "EC"),
                none,
                new X509Certificate[] {certificate});
        KeyManagerFactory keys =
                KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(own, none);
        return keys;
    }
}
