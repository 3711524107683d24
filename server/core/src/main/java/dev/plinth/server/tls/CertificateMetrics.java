package dev.plinth.server.tls;

import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.x509.Authorities;
import dev.plinth.server.x509.Identity;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Exports the days until each certificate and CA in use expires. The certificates in use may differ
 * from the ones in the files, if a changed file was refused.
 */
public final class CertificateMetrics {
    private static final double SECONDS_PER_DAY = 24 * 60 * 60;

    private CertificateMetrics() {}

    /** Registers the metric. Each scrape reads the files again, as a new connection does. */
    public static void register(
            Metrics metrics, List<ReloadingTlsContext> contexts, InstantSource clock) {
        metrics.gauges(
                "plinth_certificate_expiry_days",
                "Days until a certificate or a CA in use expires; negative if it has.",
                List.of("file", "subject", "serial"),
                () -> {
                    Map<List<String>, Double> daysByLabels = new LinkedHashMap<>();
                    for (ReloadingTlsContext context : contexts) {
                        Identity own = context.identity();
                        if (own != null) {
                            add(daysByLabels, own.file(), own.chain(), clock);
                        }
                        Authorities trusted = context.authorities();
                        if (trusted.file() != null) {
                            add(daysByLabels, trusted.file(), trusted.certificates(), clock);
                        }
                    }
                    return daysByLabels;
                });
    }

    private static void add(
            Map<List<String>, Double> daysByLabels,
            Path file,
            List<X509Certificate> certificates,
            InstantSource clock) {
        for (X509Certificate certificate : certificates) {
            Duration left =
                    Duration.between(clock.instant(), certificate.getNotAfter().toInstant());
            daysByLabels.put(
                    List.of(
                            file.toString(),
                            certificate.getSubjectX500Principal().getName(),
                            certificate.getSerialNumber().toString(16)),
                    left.toSeconds() / SECONDS_PER_DAY);
        }
    }
}
