package dev.plinth.lab.torture.cluster;

import dev.plinth.client.TlsConfig;
import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import dev.plinth.server.tls.SelfSigned;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/**
 * TLS for clients and peers, with certificates checked on both sides. Everybody in a round has the
 * same self-signed certificate, which is also the only authority. So have the proxies: they
 * decrypt, because only the first request tells whose connection it is.
 */
final class ClusterTls {
    private static final String HOST = "127.0.0.1";

    private final Path certificate;
    private final Path key;
    private final SSLContext context;

    /** Makes a key and its certificate in the folder. */
    ClusterTls(Path folder) throws IOException {
        try {
            SelfSigned made =
                    SelfSigned.withSmallKey(List.of(HOST), Instant.now(), new SecureRandom());
            certificate = Files.writeString(folder.resolve("cert.pem"), made.certificate());
            key =
                    Files.createFile(
                            folder.resolve("key.pem"),
                            PosixFilePermissions.asFileAttribute(
                                    PosixFilePermissions.fromString("rw-------")));
            Files.writeString(key, made.key());
            context = context(certificate, key);
        } catch (GeneralSecurityException | PemException e) {
            throw new IOException("cannot make a certificate in " + folder + ": " + e, e);
        }
    }

    private static SSLContext context(Path certificate, Path key)
            throws IOException, GeneralSecurityException, PemException {
        X509Certificate[] chain =
                PemKeys.certificates(Files.readAllBytes(certificate))
                        .toArray(X509Certificate[]::new);
        char[] noPassword = {};
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        store.setKeyEntry(
                "own", PemKeys.privateKey(Files.readAllBytes(key), "EC"), noPassword, chain);
        KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
        keys.init(store, noPassword);
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
        return context;
    }

    /** The flags of a member. */
    List<String> flags() {
        List<String> flags = new ArrayList<>();
        for (String side : List.of("--", "--peer-")) {
            flags.add(side + "cert-file=" + certificate);
            flags.add(side + "key-file=" + key);
            flags.add(side + "trusted-ca-file=" + certificate);
            flags.add(side + "client-cert-auth=true");
        }
        return flags;
    }

    TlsConfig forClients() {
        return TlsConfig.trusting(certificate).identifiedBy(certificate, key);
    }

    /** Puts TLS on a connection of a proxy. Closing the plain socket ends both. */
    Socket secure(Socket plain, boolean isAccepted) throws IOException {
        SSLSocket secure =
                (SSLSocket)
                        context.getSocketFactory()
                                .createSocket(plain, HOST, plain.getPort(), false);
        secure.setUseClientMode(!isAccepted);
        secure.setNeedClientAuth(isAccepted);
        return secure;
    }
}
