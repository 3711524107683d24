package dev.plinth.server.handshake;

import dev.plinth.server.x509.CertificateNames;
import dev.plinth.server.x509.Purpose;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The TLS settings for one side of a connection, such as a listener or a client: which certificate
 * it shows, which certificates it accepts, and what it offers in a handshake. A {@link
 * ReloadingTlsContext} turns them into Netty's contexts.
 *
 * @param role whether this side accepts connections or opens them
 * @param certificate this side's certificate, PEM; null for none
 * @param key its key, PEM
 * @param trust whom this side accepts; null if it does not check the other side's certificate
 */
public record TlsProfile(
        Purpose role,
        @Nullable Path certificate,
        @Nullable Path key,
        @Nullable Trust trust,
        Offer offer) {
    /**
     * The certificates that are accepted.
     *
     * @param authorities CA file; null for the system's CAs
     * @param allowedNames accepted common names
     * @param allowedHosts accepted host names. A certificate must match an entry of either list,
     *     unless both are empty
     * @param isSameOnBothSides whether the other side is known to trust the same CAs, as peers do
     */
    public record Trust(
            @Nullable Path authorities,
            List<String> allowedNames,
            List<String> allowedHosts,
            boolean isSameOnBothSides) {
        /** Accepts every certificate of these CAs. */
        public static Trust allIssuedBy(@Nullable Path authorities) {
            return new Trust(authorities, List.of(), List.of(), /* isSameOnBothSides= */ false);
        }

        public boolean allows(CertificateNames names) {
            return (allowedNames.isEmpty() && allowedHosts.isEmpty())
                    || allowedNames.contains(names.commonName())
                    || allowedHosts.stream().anyMatch(names::isValidFor);
        }

        /** Says why {@link #allows} has refused a certificate, for error messages. */
        public String refusalReason() {
            return allowedNames.isEmpty()
                    ? "it is for none of the allowed hosts " + allowedHosts
                    : "its common name is none of the allowed " + allowedNames;
        }
    }

    /**
     * What this side offers in a handshake. An empty list means the default.
     *
     * @param versions the TLS versions, by the JDK's names
     * @param suites the cipher suites, by IANA's names
     * @param protocols the application protocols for ALPN, the preferred one first
     */
    public record Offer(List<String> versions, List<String> suites, List<String> protocols) {
        /** The defaults, without ALPN. */
        public static final Offer DEFAULT = new Offer(List.of(), List.of(), List.of());

        /** The defaults, with the HTTP/2 that gRPC needs. */
        public static final Offer GRPC = new Offer(List.of(), List.of(), List.of("h2"));
    }

    public static TlsProfile ofClient(
            @Nullable Path certificate,
            @Nullable Path key,
            @Nullable Path authorities,
            boolean skipsVerification,
            Offer offer) {
        return new TlsProfile(
                Purpose.CLIENT,
                certificate,
                key,
                skipsVerification ? null : Trust.allIssuedBy(authorities),
                offer);
    }
}
