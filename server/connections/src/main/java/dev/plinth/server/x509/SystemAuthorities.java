package dev.plinth.server.x509;

import dev.plinth.server.pem.CredentialFiles;
import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;

/**
 * The CAs that are trusted if no CA file is given: those of the Java runtime, and those of the
 * operating system, which are the ones that etcd trusts. A program that has chosen its own trust
 * store gets only that.
 */
final class SystemAuthorities {
    /** The bundles of Debian, Red Hat, SUSE and Alpine. */
    private static final List<String> BUNDLES =
            List.of(
                    "/etc/ssl/certs/ca-certificates.crt",
                    "/etc/pki/tls/certs/ca-bundle.crt",
                    "/etc/ssl/ca-bundle.pem",
                    "/etc/ssl/cert.pem");

    static final List<X509Certificate> ALL = read();

    private SystemAuthorities() {}

    private static List<X509Certificate> read() {
        List<X509Certificate> all = new ArrayList<>(ofJava());
        if (System.getProperty("javax.net.ssl.trustStore") == null) {
            all.addAll(ofOperatingSystem());
        }
        return List.copyOf(all);
    }

    private static List<X509Certificate> ofJava() {
        try {
            TrustManagerFactory factory =
                    TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            factory.init((KeyStore) null);
            for (TrustManager manager : factory.getTrustManagers()) {
                if (manager instanceof X509TrustManager known) {
                    return List.of(known.getAcceptedIssuers());
                }
            }
        } catch (GeneralSecurityException _) {
            // Go on without the runtime's CAs. Each refusal of a certificate says which CAs were
            // used.
        }
        return List.of();
    }

    private static List<X509Certificate> ofOperatingSystem() {
        String chosen = System.getenv("SSL_CERT_FILE");
        for (String bundle : chosen == null || chosen.isEmpty() ? BUNDLES : List.of(chosen)) {
            try {
                return PemKeys.certificates(CredentialFiles.read(Path.of(bundle)));
            } catch (IOException | PemException _) {
                // The bundle is missing or unusable, as on another distribution. Try the next one.
            }
        }
        return List.of();
    }
}
