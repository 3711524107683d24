package dev.plinth.tools.direct;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.plinth.server.handshake.HandshakeVerifier;
import dev.plinth.server.handshake.TlsEngine;
import dev.plinth.server.pem.PemKeys;
import dev.plinth.server.x509.Identity;
import io.netty.internal.tcnative.Buffer;
import io.netty.internal.tcnative.CertificateVerifier;
import io.netty.internal.tcnative.Library;
import io.netty.internal.tcnative.SSL;
import io.netty.internal.tcnative.SSLContext;
import java.io.EOFException;
import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECKey;
import java.util.function.IntSupplier;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * The client's side of a TLS connection, implemented with BoringSSL. It uses the library's Java
 * binding directly, because Netty's engine around it takes longer to start than all the rest of a
 * command. Only one thread at a time may use a connection.
 */
public final class NativeTls implements ByteTransport {
    private static final boolean IS_AVAILABLE = load();

    /** The size of each buffer, which is larger than a TLS record. */
    private static final int BUFFER_BYTES = 32 << 10;

    /** As in Netty, the verifier sees at most this many of the server's certificates. */
    private static final int CHAIN_LENGTH_MAX = 10;

    private final ByteTransport tcp;
    // BoringSSL needs direct buffers: two for encrypted bytes, and one for plain text. The TCP
    // transport needs an array.
    private final ByteBuffer received = ByteBuffer.allocateDirect(BUFFER_BYTES).limit(0);
    private final ByteBuffer toSend = ByteBuffer.allocateDirect(BUFFER_BYTES);
    private final ByteBuffer plainText = ByteBuffer.allocateDirect(BUFFER_BYTES);
    private final byte[] heapBuffer = new byte[BUFFER_BYTES];
    private final Session session;

    private NativeTls(ByteTransport tcp, Session session) {
        this.tcp = tcp;
        this.session = session;
    }

    @SuppressWarnings("restricted") // the launcher gives ctl native access
    private static boolean load() {
        if (Boolean.getBoolean("io.netty.handler.ssl.noOpenSsl")) {
            return false;
        }
        try {
            boolean isArm = System.getProperty("os.arch").equals("aarch64");
            System.loadLibrary("netty_tcnative_linux_" + (isArm ? "aarch_64" : "x86_64"));
            return Library.initialize("provided", null);
        } catch (Exception | LinkageError _) {
            // Let Netty try to load the library, because Netty also looks in its jar.
            return TlsEngine.whyNotBoringSsl(/* own= */ null) == null;
        }
    }

    static boolean isAvailable() {
        return IS_AVAILABLE;
    }

    /**
     * Whether BoringSSL confirms that a private key belongs to its certificate. This is a fast path
     * for elliptic-curve keys, because the JDK's check of them takes a fifth of a second in a new
     * process. It returns false for other keys, without checking them.
     */
    public static boolean confirmsKeyMatch(Identity identity) {
        if (!IS_AVAILABLE || !(identity.key() instanceof ECKey)) {
            return false;
        }
        try {
            // Opening a session fails if the key does not match the certificate.
            Session.open(identity, /* verifier= */ null, /* host= */ "").close();
            return true;
        } catch (SSLException _) {
            return false;
        }
    }

    /**
     * Makes a handshake for HTTP/2. If it fails, the caller closes {@code tcp}.
     *
     * @param verifier null to accept any server
     * @param isHostName whether the host is a name and not an address
     */
    static NativeTls connect(
            ByteTransport tcp,
            @Nullable Identity identity,
            @Nullable HandshakeVerifier verifier,
            String host,
            boolean isHostName)
            throws IOException {
        Session session = Session.open(identity, verifier, host);
        try {
            // Like Netty, send the server name (SNI) only if it has a domain.
            if (isHostName && host.contains(".")) {
                SSL.setTlsExtHostName(session.ssl, host);
            }
            NativeTls tls = new NativeTls(tcp, session);
            var _ = tls.runUntilDone(() -> SSL.doHandshake(session.ssl));
            if (!session.isVerified || !"h2".equals(SSL.getAlpnSelected(session.ssl))) {
                throw new SSLException("no verified server with HTTP/2");
            }
            return tls;
        } catch (IOException | RuntimeException e) {
            session.close();
            throw e;
        }
    }

    @Override
    public int read(byte[] into, int offset, int length) throws IOException {
        int wanted = Math.min(length, BUFFER_BYTES);
        int count =
                runUntilDone(() -> SSL.readFromSSL(session.ssl, Buffer.address(plainText), wanted));
        plainText.get(0, into, offset, count);
        return count;
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        for (int done = 0; done < length; ) {
            int part = Math.min(length - done, BUFFER_BYTES);
            plainText.put(0, bytes, offset + done, part);
            done +=
                    runUntilDone(
                            () -> SSL.writeToSSL(session.ssl, Buffer.address(plainText), part));
        }
    }

    /**
     * Repeats an operation of BoringSSL until it returns a positive number, and returns that
     * number. After each attempt, this sends the encrypted bytes that BoringSSL has produced, and
     * reads more if it needs them.
     */
    private int runUntilDone(IntSupplier operation) throws IOException {
        while (true) {
            // Lend the unread bytes to the BIO, which is BoringSSL's buffer for the network. The
            // last argument of bioSetByteBuffer says whether the memory is for output.
            long unreadAddress = Buffer.address(received) + received.position();
            SSL.bioSetByteBuffer(session.bio, unreadAddress, received.remaining(), false);
            int result = operation.getAsInt();
            int error = result > 0 ? SSL.SSL_ERROR_NONE : SSL.getError(session.ssl, result);
            // Clear the error before any I/O: BoringSSL keeps its errors per platform thread, and a
            // virtual thread may move to another one when it waits.
            SSL.clearError();
            // Skip what BoringSSL has consumed, and then send what it has buffered for the server.
            received.position(received.limit() - SSL.bioLengthByteBuffer(session.bio));
            while (SSL.bioLengthNonApplication(session.bio) > 0) {
                SSL.bioSetByteBuffer(session.bio, Buffer.address(toSend), BUFFER_BYTES, true);
                int count = SSL.bioFlushByteBuffer(session.bio);
                toSend.get(0, heapBuffer, 0, count);
                tcp.write(heapBuffer, 0, count);
            }
            if (result > 0) {
                return result;
            } else if (error == SSL.SSL_ERROR_WANT_READ) {
                int count = tcp.read(heapBuffer, 0, BUFFER_BYTES);
                received.clear().put(heapBuffer, 0, count).flip();
            } else if (error == SSL.SSL_ERROR_ZERO_RETURN) {
                // The server has ended the TLS session.
                throw new EOFException();
            } else if (error != SSL.SSL_ERROR_WANT_WRITE) {
                throw new SSLException("TLS error " + error);
            }
        }
    }

    @Override
    public void close() {
        session.close();
        tcp.close();
    }

    /** The native objects of a connection, and the check of the server's certificate. */
    private static final class Session extends CertificateVerifier {
        private final @Nullable HandshakeVerifier verifier;
        private final String host;
        // The addresses of BoringSSL's SSL_CTX, SSL and BIO. Freeing the SSL frees the BIO too.
        private long context;
        private long ssl;
        private long bio;
        private boolean isVerified;

        private Session(@Nullable HandshakeVerifier verifier, String host) {
            this.verifier = verifier;
            this.host = host;
        }

        static Session open(
                @Nullable Identity identity, @Nullable HandshakeVerifier verifier, String host)
                throws SSLException {
            Session session = new Session(verifier, host);
            try {
                session.configure();
                if (identity != null) {
                    session.setIdentity(identity);
                }
                return session;
            } catch (Exception e) {
                SSL.clearError();
                session.close();
                throw new SSLException(e);
            }
        }

        /**
         * Creates the native objects. They offer a subset of Netty's algorithms. All offered cipher
         * suites need at least TLS 1.2.
         */
        private void configure() throws Exception {
            context = SSLContext.make(SSL.SSL_PROTOCOL_ALL, SSL.SSL_MODE_CLIENT);
            // false selects the cipher suites of TLS 1.2, not those of TLS 1.3.
            if (!SSLContext.setCipherSuite(context, "ECDHE+AESGCM", false)
                    || !SSLContext.setCurvesList(
                            context, "X25519MLKEM768", "X25519", "P-256", "P-384", "P-521")) {
                throw new SSLException("unknown algorithms");
            }
            SSLContext.setAlpnProtos(
                    context, new String[] {"h2"}, SSL.SSL_SELECTOR_FAILURE_NO_ADVERTISE);
            SSLContext.setVerify(context, SSL.SSL_CVERIFY_REQUIRED, CHAIN_LENGTH_MAX);
            SSLContext.setCertVerifyCallback(context, this);
            // false selects the side of the client.
            ssl = SSL.newSSL(context, false);
            bio = SSL.bioNewByteBuffer(ssl, BUFFER_BYTES);
        }

        /** Sets the client's certificate and key. */
        private void setIdentity(Identity identity) throws Exception {
            StringBuilder certificates = new StringBuilder();
            for (X509Certificate one : identity.chain()) {
                certificates.append(PemKeys.encode("CERTIFICATE", one.getEncoded()));
            }
            long chainBio = newMemoryBio(certificates.toString());
            long keyBio = newMemoryBio(PemKeys.encode("PRIVATE KEY", identity.key().getEncoded()));
            long chain = 0;
            long key = 0;
            try {
                chain = SSL.parseX509Chain(chainBio);
                key = SSL.parsePrivateKey(keyBio, null);
                SSL.setKeyMaterial(ssl, chain, key);
            } finally {
                SSL.freeBIO(chainBio);
                SSL.freeBIO(keyBio);
                if (chain != 0) {
                    SSL.freeX509Chain(chain);
                }
                if (key != 0) {
                    SSL.freePrivateKey(key);
                }
            }
        }

        /** Copies a text into a memory buffer (BIO) of BoringSSL, which the caller frees. */
        private static long newMemoryBio(String text) throws Exception {
            ByteBuffer bytes = ByteBuffer.allocateDirect(text.length());
            long memory = SSL.newMemBIO();
            bytes.put(text.getBytes(US_ASCII));
            try {
                var _ = SSL.bioWrite(memory, Buffer.address(bytes), text.length());
                return memory;
            } finally {
                Reference.reachabilityFence(bytes);
            }
        }

        @Override
        public int verify(long connection, byte[][] serverChain, String method) {
            try {
                if (verifier != null) {
                    X509Certificate[] chain = new X509Certificate[serverChain.length];
                    for (int i = 0; i < chain.length; i++) {
                        chain[i] = PemKeys.certificate(serverChain[i]);
                    }
                    verifier.verifyServer(chain, host);
                }
                isVerified = true;
                return X509_V_OK;
            } catch (CertificateException | RuntimeException _) {
                return X509_V_ERR_CERT_REJECTED;
            }
        }

        void close() {
            if (ssl != 0) {
                SSL.freeSSL(ssl);
                ssl = 0;
            }
            if (context != 0) {
                var _ = SSLContext.free(context);
                context = 0;
            }
        }
    }
}
