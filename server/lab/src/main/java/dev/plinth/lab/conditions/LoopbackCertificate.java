package dev.plinth.lab.conditions;

import dev.plinth.client.TlsConfig;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.server.tls.SelfSignedCertificate;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * A self-signed certificate for 127.0.0.1. All members and clients of a local cluster present it,
 * and it is the only certificate authority that they trust.
 */
public record LoopbackCertificate(Path certificate, Path key) {
    public static LoopbackCertificate make(Path folder) throws IOException {
        return make(folder, List.of("127.0.0.1"));
    }

    /**
     * Makes a certificate for these loopback addresses, and writes it and its key into the folder.
     */
    public static LoopbackCertificate make(Path folder, List<String> hosts) throws IOException {
        try {
            SelfSignedCertificate made =
                    SelfSignedCertificate.withSmallKey(hosts, Instant.now(), new SecureRandom());
            Path key =
                    Files.createFile(
                            folder.resolve("key.pem"),
                            PosixFilePermissions.asFileAttribute(
                                    PosixFilePermissions.fromString("rw-------")));
            return new LoopbackCertificate(
                    Files.writeString(folder.resolve("cert.pem"), made.certificate()),
                    Files.writeString(key, made.key()));
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot make a certificate in " + folder + ": " + e, e);
        }
    }

    /** The flags with which a member demands certificates from clients and peers. */
    public List<String> memberFlags() {
        List<String> flags = new ArrayList<>();
        for (String prefix : List.of("--", "--peer-")) {
            flags.add(prefix + "cert-file=" + certificate);
            flags.add(prefix + "key-file=" + key);
            flags.add(prefix + "trusted-ca-file=" + certificate);
            flags.add(prefix + "client-cert-auth=true");
        }
        return flags;
    }

    public TlsConfig forClients() {
        return TlsConfig.trusting(certificate).identifiedBy(certificate, key);
    }

    /** A context for gRPC connections that are made without the Java client. */
    public SslContext clientContext() throws IOException {
        try {
            return new TlsFiles(
                            certificate,
                            certificate,
                            key,
                            /* serverName= */ null,
                            /* skipsVerification= */ false)
                    .grpcContext();
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot use " + certificate + ": " + e, e);
        }
    }
}
