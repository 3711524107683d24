package dev.plinth.server.x509;

import dev.plinth.server.pem.CredentialFiles;
import dev.plinth.server.pem.PemKeys;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;

/**
 * The CAs that are trusted if no CA file is given: those of the Java runtime, and those of the
 * operating system, which are the ones that etcd trusts. If the property {@code
 * javax.net.ssl.trustStore} is set, only that store is used.
 */
final class SystemAuthorities {
    /** The bundles of Debian, Red Hat, SUSE and Alpine. */
    private static final List<String> BUNDLES =
            List.of(
                    "/etc/ssl/certs/ca-certificates.crt",
                    "/etc/pki/tls/certs/ca-bundle.crt",
                    "/etc/ssl/ca-bundle.pem",
                    "/etc/ssl/cert.pem");

    private static final List<String> FOLDERS = List.of("/etc/ssl/certs", "/etc/pki/tls/certs");

    static final List<X509Certificate> ALL = read();

    private SystemAuthorities() {}

    private static List<X509Certificate> read() {
        Set<X509Certificate> all = new LinkedHashSet<>(ofJava());
        if (System.getProperty("javax.net.ssl.trustStore") == null) {
            all.addAll(ofOperatingSystem(System.getenv()));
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

    /**
     * Reads the first bundle that exists, and all files of the folders, as Go does. The variables
     * {@code SSL_CERT_FILE} and {@code SSL_CERT_DIR} replace the usual places.
     */
    static Set<X509Certificate> ofOperatingSystem(Map<String, String> environment) {
        Set<X509Certificate> found = new LinkedHashSet<>();
        String chosenBundle = environment.getOrDefault("SSL_CERT_FILE", "");
        for (String bundle : chosenBundle.isEmpty() ? BUNDLES : List.of(chosenBundle)) {
            if (addCertificates(Path.of(bundle), found)) {
                break;
            }
        }
        String chosenFolders = environment.getOrDefault("SSL_CERT_DIR", "");
        for (String folder :
                chosenFolders.isEmpty() ? FOLDERS : List.of(chosenFolders.split(":"))) {
            filesIn(folder).forEach(file -> addCertificates(file, found));
        }
        return found;
    }

    /** Adds a file's valid certificates. Returns false if the file cannot be read. */
    private static boolean addCertificates(Path file, Set<X509Certificate> found) {
        try {
            found.addAll(PemKeys.validCertificates(CredentialFiles.read(file)));
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    /** Returns each regular file once, although such folders have several links to each. */
    private static Set<Path> filesIn(String folder) {
        Set<Path> files = new TreeSet<>();
        // Java would take an empty name for the current directory.
        if (folder.isEmpty()) {
            return files;
        }
        try (DirectoryStream<Path> entries =
                Files.newDirectoryStream(Path.of(folder), Files::isRegularFile)) {
            for (Path entry : entries) {
                files.add(entry.toRealPath());
            }
        } catch (IOException | DirectoryIteratorException _) {
            // The folder is missing or unreadable, as on another distribution.
        }
        return files;
    }
}
