package dev.plinth.server.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.testing.TestCertificate;
import dev.plinth.server.x509.Authorities;
import dev.plinth.server.x509.CertificateNames;
import dev.plinth.server.x509.Purpose;
import dev.plinth.server.x509.RefusedCertificate;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Each refusal names the rule, the certificate that breaks it, and the CA file. */
class ChainRulesTest {
    private static final List<KeyPair> KEYS = List.of(keys(), keys(), keys());

    private final TestCertificate root = new TestCertificate("CN=root", KEYS.get(0)).authority();
    private final TestCertificate middle =
            new TestCertificate("CN=middle", KEYS.get(1)).authority();
    private final TestCertificate leaf = new TestCertificate("CN=leaf", KEYS.get(2));

    private static KeyPair keys() {
        return TestCertificate.newKeys("EC", 256);
    }

    private void verify(List<X509Certificate> shown) throws RefusedCertificate {
        new Authorities(Path.of("ca.pem"), List.of(root.signedBy(root)))
                .verify(shown, Purpose.CLIENT, Instant.now());
    }

    private void verify() throws RefusedCertificate {
        verify(List.of(leaf.signedBy(middle), middle.signedBy(root)));
    }

    private void assertRefused(String rule, String subject) {
        assertThatThrownBy(this::verify)
                .hasMessageContainingAll(rule, "certificate \"CN=" + subject, "CAs: ca.pem");
    }

    @Test
    void orderRepetitionsAndKeyUsageOfTheLeafDoNotMatter() throws RefusedCertificate {
        leaf.keyUsage(KeyUsage.keyEncipherment | KeyUsage.dataEncipherment);
        X509Certificate own = root.signedBy(root);
        verify(List.of(leaf.signedBy(middle), own, own, middle.signedBy(root)));
    }

    @Test
    void expiredRootIsRefused() {
        root.days(-9, -1);
        assertRefused("has expired", "root");
    }

    @Test
    void pathLengthOfTheRootCounts() {
        root.pathLength(0);
        assertRefused("path length", "root");
    }

    @Test
    void purposeOfAnIntermediateCounts() {
        middle.purposes(KeyPurposeId.id_kp_serverAuth);
        assertRefused("lacks clientAuth", "middle");
    }

    @Test
    void onlyAuthoritiesIssue() {
        middle.keyUsage(KeyUsage.digitalSignature);
        assertRefused("keyCertSign", "middle");
        middle.without(Extension.basicConstraints);
        assertRefused("CA:TRUE", "middle");
    }

    @Test
    void nameOfTheRootIsNotEnough() {
        X509Certificate forged = leaf.signedBy(new TestCertificate("CN=root", KEYS.get(2)));
        assertThatThrownBy(() -> verify(List.of(forged))).hasMessageContaining("unknown authority");
    }

    @Test
    void weakSignaturesAndUnknownCriticalExtensionsAreRefused() {
        leaf.hash("SHA1");
        assertRefused("insecure algorithm SHA1withECDSA", "leaf");
        leaf.with(new ASN1ObjectIdentifier("1.2.3"), true, DERNull.INSTANCE);
        assertRefused("critical extension 1.2.3", "leaf");
    }

    /** The JDK ignores an extension that it cannot parse, as if there were no restriction. */
    @Test
    void unreadableExtensionsAllowNothing() {
        leaf.with(Extension.extendedKeyUsage, false, new ASN1Integer(1));
        assertRefused("lacks clientAuth", "leaf");
        leaf.with(Extension.subjectAlternativeName, false, new ASN1Integer(1));
        assertRefused("malformed names", "leaf");
    }

    @Test
    void searchAmongCertificatesThatSignEachOtherEnds() {
        List<X509Certificate> shown = new ArrayList<>(List.of(leaf.signedBy(middle)));
        for (int i = 0; i < 20; i++) {
            shown.add(middle.names("host" + i).signedBy(middle));
        }
        assertThatThrownBy(() -> verify(shown)).hasMessageContaining("attempts limit");
    }

    @ParameterizedTest
    @CsvSource({
        "good.test, a_1.GOOD.test, true",
        "good.test, notgood.test, false",
        ".good.test, good.test, false",
        "good.test, 10.0.0.1, true",
        "!a.good.test, *.good.test, false",
        "10.0.0.0/8, 10.1.2.3, true",
        "10.0.0.0/8, ::1, false",
        "!10.0.0.0/8, 10.1.2.3, false",
        "uri:good.test, spiffe://good.test/a, true",
        "uri:good.test, spiffe://good.test@bad.test/a, false",
        "email:good.test, email:a@bad.test, false",
    })
    void nameConstraintsOfTheRootCount(String constraint, String name, boolean isAllowed)
            throws RefusedCertificate {
        root.constraints(constraint);
        leaf.names(name);
        if (isAllowed) {
            verify();
        } else {
            assertRefused("not authorized to sign for this name", "root");
        }
    }

    @ParameterizedTest
    @CsvSource({
        "etcd_1, ETCD_1, true",
        "*.svc, etcd_1.svc., true",
        "*.svc, e-0.etcd.svc, false",
        "*.svc, svc, false",
        "e*.svc, etcd.svc, false",
        "::1, [::1], true",
        "0.0.0.1, 1, false",
        "other, leaf, false",
    })
    void hostsMatchAsInGo(String name, String host, boolean matches) throws RefusedCertificate {
        assertThat(CertificateNames.of(leaf.names(name).signedBy(root)).isValidFor(host))
                .isEqualTo(matches);
    }
}
