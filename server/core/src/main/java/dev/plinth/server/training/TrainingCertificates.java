package dev.plinth.server.training;

import dev.plinth.server.tls.SelfSignedCertificate;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;

/**
 * Makes the TLS certificates for {@code plinth train}, which builds the JVM's AOT cache. This class
 * runs in a process of its own, to keep it out of that cache. The JVM links all cached classes at
 * each start. If one of them refers to Bouncy Castle, the JVM first checks the signature of that
 * jar, which takes half a second.
 */
final class TrainingCertificates {
    private TrainingCertificates() {}

    /**
     * Writes client.crt, client.key, peer.crt and peer.key into the folder {@code arguments[0]}.
     * Each certificate is its own CA. They have different types of keys, so that the training
     * covers both.
     */
    public static void main(String[] arguments) throws IOException, GeneralSecurityException {
        Path folder = Files.createDirectories(Path.of(arguments[0]));
        List<String> hosts = List.of("127.0.0.1", "127.0.0.2", "127.0.0.3");
        write(
                folder,
                "client",
                SelfSignedCertificate.withRsaKey(hosts, Instant.now(), new SecureRandom()));
        write(
                folder,
                "peer",
                SelfSignedCertificate.withSmallKey(hosts, Instant.now(), new SecureRandom()));
    }

    private static void write(Path folder, String name, SelfSignedCertificate made)
            throws IOException {
        Files.writeString(folder.resolve(name + ".crt"), made.certificate());
        Files.writeString(folder.resolve(name + ".key"), made.key());
    }
}
