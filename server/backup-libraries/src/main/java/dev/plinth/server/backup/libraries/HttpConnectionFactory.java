package dev.plinth.server.backup.libraries;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.backup.archive.S3Location;
import dev.plinth.server.outbound.ProxyVariables;
import dev.plinth.server.x509.Authorities;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.Authenticator;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.PasswordAuthentication;
import java.net.Proxy;
import java.net.URI;
import java.net.URL;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/**
 * Prepares the HTTP connections to S3 and to credential services, with timeouts, the trusted CAs,
 * and the proxy that the environment variables choose. We do not let the AWS SDK do this, because
 * it reads the proxy variables differently from Go programs, and only knows Java's CAs.
 * Thread-safe.
 */
final class HttpConnectionFactory {
    private static final int CONNECT_MILLIS = 5_000;
    private static final int READ_MILLIS = 30_000;

    private final ProxyVariables proxies;

    /**
     * One authenticator for each proxy. Java reuses a connection only if the next request has the
     * same authenticator and socket factory.
     */
    private final Map<ProxyVariables.Proxy, Authenticator> authenticators =
            new ConcurrentHashMap<>();

    private final List<Certificate> authorities = new ArrayList<>();
    private final boolean trustsSystem;
    private @Nullable SSLSocketFactory tls;

    /** Fails if the file with the CAs is unusable. */
    HttpConnectionFactory(ProxyVariables proxies, S3Location.Trust trust) throws IOException {
        this.proxies = proxies;
        this.trustsSystem = trust.includesSystem();
        if (trust.file() != null) {
            authorities.addAll(certificates(trust.file()));
        }
    }

    /** Returns a connection, through the proxy that the variables choose for the URI, if any. */
    HttpURLConnection open(URI uri) throws IOException {
        URL url = uri.toURL();
        ProxyVariables.Proxy proxy = proxyFor(url);
        if (proxy == null) {
            return prepare((HttpURLConnection) url.openConnection());
        }
        InetSocketAddress address = InetSocketAddress.createUnresolved(proxy.host(), proxy.port());
        Proxy.Type type = proxy.scheme().equals("http") ? Proxy.Type.HTTP : Proxy.Type.SOCKS;
        HttpURLConnection connection =
                (HttpURLConnection) url.openConnection(new Proxy(type, address));
        if (!proxy.user().isEmpty()) {
            setProxyCredentials(connection, proxy);
        }
        return prepare(connection);
    }

    /**
     * Returns a connection without a proxy. It is for services of this machine, which a proxy could
     * not reach.
     */
    HttpURLConnection openDirectly(URI uri) throws IOException {
        return prepare((HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY));
    }

    /**
     * Returns the proxy for a URL; null if there is none. Fails for a proxy that Java's HTTP client
     * cannot use.
     */
    ProxyVariables.@Nullable Proxy proxyFor(URL url) throws IOException {
        int port = url.getPort() < 0 ? url.getDefaultPort() : url.getPort();
        ProxyVariables.Proxy proxy =
                proxies.proxyFor(url.getProtocol().equals("https"), url.getHost(), port);
        if (proxy != null && proxy.scheme().equals("https")) {
            throw new IOException(
                    "cannot speak TLS with the proxy %s; its URL must begin with http://"
                            .formatted(proxy));
        }
        if (proxy != null && !proxy.scheme().equals("http") && !proxy.user().isEmpty()) {
            throw new IOException("cannot log in to the SOCKS proxy " + proxy);
        }
        return proxy;
    }

    /**
     * Gives the proxy its user and password. HTTPS needs an authenticator, because Java's CONNECT
     * request does not include our headers. Plain HTTP needs the header, because Java asks an
     * authenticator only after the proxy has refused the request, and cannot send an upload again.
     */
    private void setProxyCredentials(HttpURLConnection connection, ProxyVariables.Proxy proxy) {
        if (connection instanceof HttpsURLConnection) {
            connection.setAuthenticator(
                    authenticators.computeIfAbsent(proxy, HttpConnectionFactory::authenticatorFor));
        } else {
            byte[] login = (proxy.user() + ":" + proxy.password()).getBytes(UTF_8);
            connection.setRequestProperty(
                    "Proxy-Authorization", "Basic " + Base64.getEncoder().encodeToString(login));
        }
    }

    private static Authenticator authenticatorFor(ProxyVariables.Proxy proxy) {
        return new Authenticator() {
            @Override
            protected @Nullable PasswordAuthentication getPasswordAuthentication() {
                return getRequestorType() == RequestorType.PROXY
                        ? new PasswordAuthentication(proxy.user(), proxy.password().toCharArray())
                        : null;
            }
        };
    }

    private HttpURLConnection prepare(HttpURLConnection connection) throws IOException {
        connection.setConnectTimeout(CONNECT_MILLIS);
        connection.setReadTimeout(READ_MILLIS);
        // Following a redirect would send tokens to another server.
        connection.setInstanceFollowRedirects(false);
        if (connection instanceof HttpsURLConnection secure) {
            secure.setSSLSocketFactory(tls());
        }
        return connection;
    }

    private synchronized SSLSocketFactory tls() throws IOException {
        if (tls == null) {
            if (trustsSystem) {
                authorities.addAll(Authorities.SYSTEM.trusted());
            }
            tls = socketFactoryTrusting(authorities);
        }
        return tls;
    }

    private static Collection<? extends Certificate> certificates(Path file) throws IOException {
        try {
            Collection<? extends Certificate> found =
                    CertificateFactory.getInstance("X.509")
                            .generateCertificates(
                                    new ByteArrayInputStream(SmallFiles.readBytes(file)));
            if (found.isEmpty()) {
                throw new IOException(file + " has no certificate");
            }
            return found;
        } catch (GeneralSecurityException e) {
            throw new IOException(file + ": " + e.getMessage(), e);
        }
    }

    private static SSLSocketFactory socketFactoryTrusting(
            Collection<? extends Certificate> authorities) throws IOException {
        try {
            KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
            store.load(null, null);
            for (Certificate authority : authorities) {
                store.setCertificateEntry(Integer.toString(store.size()), authority);
            }
            TrustManagerFactory factory =
                    TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            factory.init(store);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, factory.getTrustManagers(), null);
            return context.getSocketFactory();
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot set up TLS: " + e.getMessage(), e);
        }
    }
}
