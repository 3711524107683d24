package dev.plinth.tools.tls;

import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.util.List;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.X509ExtendedKeyManager;

/**
 * The other end of a connection, for etcd and Plinth alike. It shows a set's certificates, accepts
 * anything, and finds out whether it is accepted itself: then data follows the handshake.
 */
final class Counterpart extends X509ExtendedKeyManager {
    static final int PATIENCE_MILLIS = 60_000;

    private static final String HTTP1 = "GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n";
    private static final String HTTP2 = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";

    private final CertificateSet set;
    private final SSLContext context = SSLContext.getInstance("TLS");

    Counterpart(CertificateSet set) throws GeneralSecurityException {
        this.set = set;
        context.init(
                new KeyManager[] {this},
                InsecureTrustManagerFactory.INSTANCE.getTrustManagers(),
                null);
    }

    /**
     * Connects from an address of the set's own, so that Plinth chooses the engine anew.
     *
     * @param protocols for ALPN
     * @return the server's certificates; empty if it refuses
     */
    List<Certificate> call(int port, String... protocols) throws IOException {
        byte[] own = {127, 1, (byte) (set.number() / 250), (byte) (set.number() % 250 + 1)};
        try (Socket plain = new Socket()) {
            plain.bind(new InetSocketAddress(InetAddress.getByAddress(own), 0));
            plain.connect(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), port));
            String request = List.of(protocols).contains("h2") ? HTTP2 : HTTP1;
            return exchange(secure(plain, true, protocols), request);
        }
    }

    /** Serves a connection. Returns the client's certificates; empty if it refuses. */
    List<Certificate> serve(Socket plain) throws IOException {
        try (plain) {
            return exchange(secure(plain, false, "h2", "http/1.1"), "");
        }
    }

    private SSLSocket secure(Socket plain, boolean isClient, String... protocols)
            throws IOException {
        plain.setSoTimeout(PATIENCE_MILLIS);
        plain.setTcpNoDelay(true);
        SSLSocket socket =
                (SSLSocket)
                        context.getSocketFactory().createSocket(plain, null, plain.getPort(), true);
        socket.setUseClientMode(isClient);
        SSLParameters parameters = socket.getSSLParameters();
        parameters.setProtocols(new String[] {set.version()});
        parameters.setApplicationProtocols(protocols);
        parameters.setNeedClientAuth(true);
        socket.setSSLParameters(parameters);
        return socket;
    }

    private static List<Certificate> exchange(SSLSocket socket, String request) throws IOException {
        try {
            socket.startHandshake();
            socket.getOutputStream().write(request.getBytes(StandardCharsets.ISO_8859_1));
            return socket.getInputStream().read() < 0
                    ? List.of()
                    : List.of(socket.getSession().getPeerCertificates());
        } catch (SocketTimeoutException e) {
            throw e;
        } catch (IOException _) {
            return List.of();
        }
    }

    @Override
    public X509Certificate[] getCertificateChain(String alias) {
        return set.shown().toArray(X509Certificate[]::new);
    }

    @Override
    public PrivateKey getPrivateKey(String alias) {
        return set.key();
    }

    @Override
    public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) {
        return "set";
    }

    @Override
    public String chooseServerAlias(String type, Principal[] issuers, Socket socket) {
        return "set";
    }

    @Override
    public String[] getClientAliases(String type, Principal[] issuers) {
        return new String[] {"set"};
    }

    @Override
    public String[] getServerAliases(String type, Principal[] issuers) {
        return new String[] {"set"};
    }
}
