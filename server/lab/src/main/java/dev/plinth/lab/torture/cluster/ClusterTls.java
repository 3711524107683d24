package dev.plinth.lab.torture.cluster;

import dev.plinth.client.TlsConfig;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.lab.conditions.LoopbackCertificate;
import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/**
 * The mutual TLS of a torture round, for clients and peers. All members and clients have the same
 * self-signed certificate, which is also the only authority. Each {@link PeerProxy} has it too,
 * because a proxy must decrypt the first request of a connection to learn which member has opened
 * it.
 */
final class ClusterTls {
    static final String HOST = "127.0.0.1";

    private final LoopbackCertificate identity;
    private final SSLContext context;

    /** Makes a key and its certificate in the folder. */
    ClusterTls(Path folder, List<String> hosts) throws IOException {
        identity = LoopbackCertificate.make(folder, hosts);
        try {
            context = context(identity.certificate(), identity.key());
        } catch (GeneralSecurityException | PemException e) {
            throw new IOException("cannot use the certificate in " + folder + ": " + e, e);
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

    /** Returns the TLS flags of a member. */
    List<String> flags() {
        return identity.memberFlags();
    }

    TlsConfig forClients() {
        return identity.forClients();
    }

    TlsFiles forTools() {
        return new TlsFiles(
                identity.certificate(),
                identity.certificate(),
                identity.key(),
                /* serverName= */ null,
                /* skipsVerification= */ false);
    }

    List<String> ctlFlags() {
        return List.of(
                "--cacert=" + identity.certificate(),
                "--cert=" + identity.certificate(),
                "--key=" + identity.key());
    }

    /**
     * Wraps a proxy's connection in TLS. Closing the plain socket also ends the returned one.
     *
     * @param isAccepted whether the proxy has accepted the connection, and so is the TLS server
     */
    Socket secure(Socket plain, boolean isAccepted) throws IOException {
        SSLSocket secure =
                (SSLSocket)
                        context.getSocketFactory()
                                .createSocket(plain, HOST, plain.getPort(), /* autoClose= */ false);
        secure.setUseClientMode(!isAccepted);
        secure.setNeedClientAuth(isAccepted);
        return secure;
    }
}
