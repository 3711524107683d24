package dev.plinth.server.handshake;

import java.security.Provider;
import java.security.Security;

/**
 * Settings of the JDK's TLS engine and resolver that can only be set for the whole process.
 * Plinth's programs apply them before their first use of TLS. Plinth's libraries do not apply them,
 * because the process belongs to another program.
 */
public final class JdkSettings {
    /**
     * The largest certificate chain in a handshake, the same as in Go. Some people append a whole
     * CA bundle to their certificate.
     */
    static final int CHAIN_BYTES_MAX = 256 << 10;

    private static final int CHAIN_LENGTH_MAX = 256;

    private static final String LOOKUP_CACHE_SECONDS = "1";
    private static final String NEGATIVE_TTL = "networkaddress.cache.negative.ttl";

    /** The value in the JDK's own file of security properties. Any other is the operator's. */
    private static final String NEGATIVE_TTL_OF_JDK = "10";

    /** The system property that records that {@link #apply} has run. */
    private static final String APPLIED = "plinth.tls.ownsProcess";

    private JdkSettings() {}

    /** Sets the properties that the operator has not set. */
    public static void apply() {
        // In a renegotiation, a client could change its certificate after our checks.
        setIfAbsent("jdk.tls.rejectClientInitiatedRenegotiation", "true");
        // The JDK would end a handshake whose server name (SNI) has an underscore. The server reads
        // that name itself.
        setIfAbsent("jdk.tls.server.disableExtensions", "server_name");
        setIfAbsent("jdk.tls.maxHandshakeMessageSize", String.valueOf(CHAIN_BYTES_MAX));
        setIfAbsent("jdk.tls.maxCertificateChainLength", String.valueOf(CHAIN_LENGTH_MAX));
        // Otherwise the JDK ignores the password in HTTPS_PROXY.
        setIfAbsent("jdk.http.auth.tunneling.disabledSchemes", "");
        // A member that moves gets a new address. Go caches no lookups, but the JDK would keep the
        // old address for 30 s, and a failure for 10 s.
        setIfAbsent("sun.net.inetaddr.ttl", LOOKUP_CACHE_SECONDS);
        if (NEGATIVE_TTL_OF_JDK.equals(Security.getProperty(NEGATIVE_TTL))) {
            Security.setProperty(NEGATIVE_TTL, LOOKUP_CACHE_SECONDS);
        }
        setIfAbsent(APPLIED, "true");
    }

    /**
     * Keeps Netty from loading Bouncy Castle, if {@link #apply} has run. If Netty finds that jar,
     * it creates the security provider "BC" before it uses the JDK's engine. That would hold up a
     * socket's thread for seconds, and we do not use the provider. Netty skips this step if a
     * provider with that name exists, so we register an empty one.
     */
    static void keepBouncyCastleUnloaded() {
        if (Boolean.getBoolean(APPLIED) && Security.getProvider("BC") == null) {
            var _ = Security.addProvider(new Provider("BC", "0", "no algorithms") {});
        }
    }

    private static void setIfAbsent(String name, String value) {
        System.getProperties().putIfAbsent(name, value);
    }
}
