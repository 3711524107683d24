package dev.plinth.server.tls;

import dev.plinth.server.pem.PemKeys;
import java.io.IOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.security.interfaces.ECPrivateKey;
import java.security.spec.ECGenParameterSpec;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Date;
import java.util.List;
import java.util.Locale;
import java.util.random.RandomGenerator;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1Encoding;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.DERBitString;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.pkcs.PKCSObjectIdentifiers;
import org.bouncycastle.asn1.sec.SECObjectIdentifiers;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.Extensions;
import org.bouncycastle.asn1.x509.ExtensionsGenerator;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.asn1.x509.TBSCertificate;
import org.bouncycastle.asn1.x509.Time;
import org.bouncycastle.asn1.x509.V3TBSCertificateGenerator;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;
import org.bouncycastle.util.IPAddress;

/**
 * The certificate that {@code --auto-tls} and {@code --peer-auto-tls} generate: self-signed, with a
 * P-521 key, for the given hosts. As in etcd, its organization is "etcd". {@link #withSmallKey} and
 * {@link #withRsaKey} make such a certificate with other types of key.
 *
 * @param certificate the certificate as PEM
 * @param key the private key as PEM: in SEC 1 format for an elliptic curve, and in PKCS #8 for RSA
 */
public record SelfSignedCertificate(String certificate, String key) {
    /** The curves, each with the signature that goes with it. */
    private enum Curve {
        P256(256, SECObjectIdentifiers.secp256r1, X9ObjectIdentifiers.ecdsa_with_SHA256),
        P521(521, SECObjectIdentifiers.secp521r1, X9ObjectIdentifiers.ecdsa_with_SHA512);

        final int bits;
        final String id;
        final String signatureId;

        Curve(int bits, ASN1ObjectIdentifier id, ASN1ObjectIdentifier signatureId) {
            this.bits = bits;
            this.id = id.getId();
            this.signatureId = signatureId.getId();
        }
    }

    private static final int SERIAL_BYTES = 16;

    /**
     * Generates a key and its certificate.
     *
     * @param hosts names and addresses
     * @param now start of the validity period
     */
    static SelfSignedCertificate make(
            List<String> hosts, Instant now, long years, RandomGenerator random)
            throws GeneralSecurityException, IOException {
        return make(Curve.P521, hosts, now, years, random);
    }

    /** Like {@link #make}, for a year and with a P-256 key, whose handshakes are much cheaper. */
    public static SelfSignedCertificate withSmallKey(
            List<String> hosts, Instant now, RandomGenerator random)
            throws GeneralSecurityException, IOException {
        return make(Curve.P256, hosts, now, /* years= */ 1, random);
    }

    /** Like {@link #make}, for a year and with an RSA key of 2048 bits, as kubeadm makes them. */
    public static SelfSignedCertificate withRsaKey(
            List<String> hosts, Instant now, RandomGenerator random)
            throws GeneralSecurityException, IOException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
        generator.initialize(2048);
        KeyPair pair = generator.generateKeyPair();
        var algorithm =
                new AlgorithmIdentifier(
                        PKCSObjectIdentifiers.sha256WithRSAEncryption, DERNull.INSTANCE);
        return new SelfSignedCertificate(
                certificate(pair, algorithm, hosts, now, /* years= */ 1, random),
                PemKeys.encode("PRIVATE KEY", pair.getPrivate().getEncoded()));
    }

    private static SelfSignedCertificate make(
            Curve curve, List<String> hosts, Instant now, long years, RandomGenerator random)
            throws GeneralSecurityException, IOException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(new ECGenParameterSpec(curve.id));
        KeyPair pair = generator.generateKeyPair();
        var algorithm = new AlgorithmIdentifier(new ASN1ObjectIdentifier(curve.signatureId));
        var sec1 =
                new org.bouncycastle.asn1.sec.ECPrivateKey(
                        curve.bits,
                        ((ECPrivateKey) pair.getPrivate()).getS(),
                        SubjectPublicKeyInfo.getInstance(pair.getPublic().getEncoded())
                                .getPublicKeyData(),
                        new ASN1ObjectIdentifier(curve.id));
        return new SelfSignedCertificate(
                certificate(pair, algorithm, hosts, now, years, random),
                PemKeys.encode("EC PRIVATE KEY", sec1.getEncoded(ASN1Encoding.DER)));
    }

    private static String certificate(
            KeyPair pair,
            AlgorithmIdentifier algorithm,
            List<String> hosts,
            Instant now,
            long years,
            RandomGenerator random)
            throws GeneralSecurityException, IOException {
        var publicKey = SubjectPublicKeyInfo.getInstance(pair.getPublic().getEncoded());
        X500Name name = new X500Name("O=etcd");
        byte[] serial = new byte[SERIAL_BYTES];
        random.nextBytes(serial);

        V3TBSCertificateGenerator fields = new V3TBSCertificateGenerator();
        // A serial number must be positive. Setting the lowest bit rules out zero.
        fields.setSerialNumber(new ASN1Integer(new BigInteger(1, serial).setBit(0)));
        fields.setSignature(algorithm);
        fields.setIssuer(name);
        fields.setSubject(name);
        fields.setStartDate(time(now));
        fields.setEndDate(time(now.atZone(ZoneOffset.UTC).plusYears(years).toInstant()));
        fields.setSubjectPublicKeyInfo(publicKey);
        fields.setExtensions(extensions(hosts));
        TBSCertificate content = fields.generateTBSCertificate();

        Signature signature = Signature.getInstance(algorithm.getAlgorithm().getId());
        signature.initSign(pair.getPrivate());
        signature.update(content.getEncoded(ASN1Encoding.DER));
        ASN1Encodable[] signed = {content, algorithm, new DERBitString(signature.sign())};
        return PemKeys.encode("CERTIFICATE", new DERSequence(signed).getEncoded());
    }

    private static Time time(Instant instant) {
        return new Time(Date.from(instant), Locale.ROOT);
    }

    private static Extensions extensions(List<String> hosts) throws IOException {
        ExtensionsGenerator all = new ExtensionsGenerator();
        int usages = KeyUsage.digitalSignature | KeyUsage.keyEncipherment | KeyUsage.keyCertSign;
        all.addExtension(Extension.keyUsage, /* critical= */ true, new KeyUsage(usages));
        KeyPurposeId[] purposes = {KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth};
        all.addExtension(
                Extension.extendedKeyUsage, /* critical= */ false, new ExtendedKeyUsage(purposes));
        // The certificate signs itself, and RFC 5280 lets only authorities sign certificates.
        all.addExtension(
                Extension.basicConstraints,
                /* critical= */ true,
                new BasicConstraints(/* cA= */ true));
        GeneralName[] names =
                hosts.stream()
                        .map(SelfSignedCertificate::subjectAltName)
                        .toArray(GeneralName[]::new);
        if (names.length > 0) {
            all.addExtension(
                    Extension.subjectAlternativeName,
                    /* critical= */ false,
                    new GeneralNames(names));
        }
        return all.generate();
    }

    private static GeneralName subjectAltName(String host) {
        return new GeneralName(
                IPAddress.isValid(host) ? GeneralName.iPAddress : GeneralName.dNSName, host);
    }
}
