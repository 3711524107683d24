package dev.plinth.server.x509;

/**
 * Whether a certificate is used by the server or by the client of a TLS connection. Each has its
 * own extended key usage.
 */
public enum Purpose {
    SERVER("serverAuth", "1.3.6.1.5.5.7.3.1"),
    CLIENT("clientAuth", "1.3.6.1.5.5.7.3.2");

    /** Name of the extended key usage in openssl. */
    final String usage;

    final String oid;

    Purpose(String usage, String oid) {
        this.usage = usage;
        this.oid = oid;
    }
}
