package dev.plinth.server.tls;

import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.observability.Log;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * The certificate for {@code --auto-tls} and {@code --peer-auto-tls}. It is generated once, stored
 * in the data directory, and never renewed. The file names are etcd's, so that either program can
 * use the other's certificate.
 *
 * <pre>
 *  DATA-DIR/fixtures/client|peer/   0700
 *   cert.pem                       0600
 *   key.pem                        0600
 * </pre>
 */
public final class AutoTlsCertificate {
    private static final String CERTIFICATE = "cert.pem";
    private static final String KEY = "key.pem";

    private AutoTlsCertificate() {}

    /** The folder of the certificate for peers. */
    public static Path peerFolder(Path dataDir) {
        return dataDir.resolve("fixtures").resolve("peer");
    }

    /** The folder of the certificate for clients. */
    public static Path clientFolder(Path dataDir) {
        return dataDir.resolve("fixtures").resolve("client");
    }

    /** Whether {@link #addIfRequested} would write to {@code folder}. */
    public static boolean wouldGenerate(TlsSettings settings, Path folder) {
        return settings.isAutoTls()
                && !settings.hasCertificate()
                && settings.validYears() > 0
                && !(Files.exists(folder.resolve(CERTIFICATE))
                        && Files.exists(folder.resolve(KEY)));
    }

    /**
     * Returns the settings with the certificate in {@code folder}, and first generates that
     * certificate if it does not exist. Settings without auto TLS, or with a certificate of their
     * own, are returned unchanged.
     *
     * @param folder {@code fixtures/client} or {@code fixtures/peer} in the data directory
     * @param hosts the hosts in the listen URLs
     * @throws TlsException if the certificate cannot be generated or written
     */
    public static TlsSettings addIfRequested(
            TlsSettings settings,
            Path folder,
            List<String> hosts,
            Instant now,
            RandomGenerator random,
            Log log)
            throws TlsException {
        if (!settings.isAutoTls()) {
            return settings;
        }
        if (settings.hasCertificate()) {
            log.warn("ignoring client auto TLS since certs given");
            return settings;
        }
        if (settings.validYears() <= 0) {
            throw new TlsException("selfSignedCertValidity is invalid,it should be greater than 0");
        }
        Path certificate = folder.resolve(CERTIFICATE);
        Path key = folder.resolve(KEY);
        if (wouldGenerate(settings, folder)) {
            try {
                Files.createDirectories(
                        folder,
                        PosixFilePermissions.asFileAttribute(
                                PosixFilePermissions.fromString("rwx------")));
                SelfSignedCertificate made =
                        SelfSignedCertificate.make(hosts, now, settings.validYears(), random);
                write(key, made.key());
                write(certificate, made.certificate());
                log.info("created cert file", "path", certificate.toString());
            } catch (IOException | GeneralSecurityException e) {
                throw new TlsException("cannot make a certificate in " + folder + ": " + e, e);
            }
        }
        return settings.withGeneratedCertificate(certificate, key);
    }

    /**
     * Writes to a temporary file and renames it, so that a file with the final name is always
     * complete.
     */
    private static void write(Path file, String text) throws IOException {
        Path temporary = file.resolveSibling(file.getFileName() + ".tmp");
        Files.deleteIfExists(temporary);
        Files.createFile(
                temporary,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(temporary, text, StandardOpenOption.WRITE);
        Files.move(
                temporary,
                file,
                StandardCopyOption.ATOMIC_MOVE,
                StandardCopyOption.REPLACE_EXISTING);
    }
}
