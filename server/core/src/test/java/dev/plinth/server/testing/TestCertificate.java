package dev.plinth.server.testing;

import dev.plinth.server.pem.PemKeys;
import java.io.IOException;
import java.math.BigInteger;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.security.spec.MGF1ParameterSpec;
import java.security.spec.PSSParameterSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Date;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1Encoding;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.ASN1Primitive;
import org.bouncycastle.asn1.DERBitString;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.pkcs.PKCSObjectIdentifiers;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.Extensions;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.GeneralSubtree;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.NameConstraints;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.asn1.x509.Time;
import org.bouncycastle.asn1.x509.V1TBSCertificateGenerator;
import org.bouncycastle.asn1.x509.V3TBSCertificateGenerator;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;
import org.jspecify.annotations.Nullable;

/** Describes a certificate, which may break any rule, and has it signed. */
public final class TestCertificate {
    private final X500Name subject;
    private final Map<ASN1ObjectIdentifier, Extension> extensions = new LinkedHashMap<>();
    private KeyPair keys;
    private BigInteger serial = BigInteger.ONE;
    private Instant from = Instant.now().minus(Duration.ofHours(1));
    private Instant until = from.plus(Duration.ofDays(30));
    private String hash = "SHA256";
    private boolean isVersion1;

    /** Begins a certificate without extensions for a subject such as {@code CN=name}. */
    public TestCertificate(String subject, KeyPair keys) {
        this.subject = new X500Name(subject);
        this.keys = keys;
    }

    /** Generates keys of the type RSA, EC or Ed25519. */
    public static KeyPair newKeys(String algorithm, int bits) {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm);
            generator.initialize(bits);
            return generator.generateKeyPair();
        } catch (GeneralSecurityException e) {
            throw new AssertionError(e);
        }
    }

    public KeyPair keys() {
        return keys;
    }

    public TestCertificate keys(KeyPair other) {
        keys = other;
        return this;
    }

    X500Name subject() {
        return subject;
    }

    public TestCertificate serial(long number) {
        serial = BigInteger.valueOf(number);
        return this;
    }

    /** Sets the validity period, in days from now. */
    public TestCertificate days(int first, int last) {
        from = Instant.now().plus(Duration.ofDays(first));
        until = Instant.now().plus(Duration.ofDays(last));
        return this;
    }

    /** Sets the signature's hash: SHA1, SHA256, SHA384, or PSS. Edwards keys have no choice. */
    public TestCertificate hash(String name) {
        hash = name;
        return this;
    }

    /** Version 1 has no extensions. */
    public TestCertificate version1() {
        isVersion1 = true;
        return this;
    }

    public TestCertificate authority() {
        return with(Extension.basicConstraints, true, new BasicConstraints(true));
    }

    public TestCertificate pathLength(int max) {
        return with(Extension.basicConstraints, true, new BasicConstraints(max));
    }

    public TestCertificate keyUsage(int bits) {
        return with(Extension.keyUsage, true, new KeyUsage(bits));
    }

    public TestCertificate purposes(KeyPurposeId... purposes) {
        return with(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purposes));
    }

    /** Sets the alternative names: addresses, host names, URIs, or mailboxes after "email:". */
    public TestCertificate names(String... names) {
        GeneralName[] all =
                Arrays.stream(names).map(TestCertificate::name).toArray(GeneralName[]::new);
        return all.length == 0
                ? without(Extension.subjectAlternativeName)
                : with(Extension.subjectAlternativeName, false, new GeneralNames(all));
    }

    /** Sets name constraints, written like {@link #names} or as "uri:HOST". "!" excludes. */
    public TestCertificate constraints(String... names) {
        return with(
                Extension.nameConstraints,
                true,
                new NameConstraints(subtrees(names, false), subtrees(names, true)));
    }

    private static GeneralSubtree @Nullable [] subtrees(String[] names, boolean areExcluded) {
        GeneralSubtree[] all =
                Arrays.stream(names)
                        .filter(name -> name.startsWith("!") == areExcluded)
                        .map(name -> new GeneralSubtree(name(name.replace("!", ""))))
                        .toArray(GeneralSubtree[]::new);
        return all.length == 0 ? null : all;
    }

    private static GeneralName name(String text) {
        if (text.startsWith("email:")) {
            return new GeneralName(GeneralName.rfc822Name, text.replace("email:", ""));
        }
        if (text.startsWith("uri:") || text.contains("://")) {
            return new GeneralName(GeneralName.uniformResourceIdentifier, text.replace("uri:", ""));
        }
        if (text.contains("=")) {
            return new GeneralName(new X500Name(text));
        }
        boolean isAddress = text.matches("[0-9./]+|.*:.*");
        return new GeneralName(isAddress ? GeneralName.iPAddress : GeneralName.dNSName, text);
    }

    public TestCertificate with(ASN1ObjectIdentifier id, boolean isCritical, ASN1Encodable value) {
        try {
            extensions.put(id, Extension.create(id, isCritical, value));
            return this;
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    public TestCertificate without(ASN1ObjectIdentifier id) {
        extensions.remove(id);
        return this;
    }

    /** The certificate as PEM. */
    public String pem(TestCertificate issuer) {
        return PemKeys.encode(
                "CERTIFICATE", issuer.sign(hash, algorithm -> content(issuer, algorithm)));
    }

    public X509Certificate signedBy(TestCertificate issuer) {
        try {
            return PemKeys.certificate(issuer.sign(hash, algorithm -> content(issuer, algorithm)));
        } catch (GeneralSecurityException e) {
            throw new AssertionError(e);
        }
    }

    /** The private key as PEM, in PKCS #8. */
    public String keyPem() {
        return PemKeys.encode("PRIVATE KEY", keys.getPrivate().getEncoded());
    }

    private ASN1Encodable content(TestCertificate issuer, AlgorithmIdentifier algorithm) {
        var publicKey = SubjectPublicKeyInfo.getInstance(keys.getPublic().getEncoded());
        if (isVersion1) {
            V1TBSCertificateGenerator fields = new V1TBSCertificateGenerator();
            fields.setSerialNumber(new ASN1Integer(serial));
            fields.setSignature(algorithm);
            fields.setIssuer(issuer.subject);
            fields.setSubject(subject);
            fields.setStartDate(new Time(Date.from(from)));
            fields.setEndDate(new Time(Date.from(until)));
            fields.setSubjectPublicKeyInfo(publicKey);
            return fields.generateTBSCertificate();
        }
        V3TBSCertificateGenerator fields = new V3TBSCertificateGenerator();
        fields.setSerialNumber(new ASN1Integer(serial));
        fields.setSignature(algorithm);
        fields.setIssuer(issuer.subject);
        fields.setSubject(subject);
        fields.setStartDate(new Time(Date.from(from)));
        fields.setEndDate(new Time(Date.from(until)));
        fields.setSubjectPublicKeyInfo(publicKey);
        if (!extensions.isEmpty()) {
            fields.setExtensions(new Extensions(extensions.values().toArray(Extension[]::new)));
        }
        return fields.generateTBSCertificate();
    }

    /** Signs a certificate or a revocation list, which has to name the algorithm. */
    byte[] sign(String wanted, Function<AlgorithmIdentifier, ASN1Encodable> maker) {
        PrivateKey key = keys.getPrivate();
        String name =
                switch (key.getAlgorithm()) {
                    case "RSA" -> wanted.equals("PSS") ? "RSASSA-PSS" : wanted + "withRSA";
                    case "EC" -> wanted.replace("PSS", "SHA256") + "withECDSA";
                    default -> "Ed25519";
                };
        try {
            Signature signature = Signature.getInstance(name);
            ASN1Encodable parameters = name.endsWith("RSA") ? DERNull.INSTANCE : null;
            if (name.equals("RSASSA-PSS")) {
                signature.setParameter(
                        new PSSParameterSpec("SHA-256", "MGF1", MGF1ParameterSpec.SHA256, 32, 1));
                parameters = ASN1Primitive.fromByteArray(signature.getParameters().getEncoded());
            }
            var algorithm = new AlgorithmIdentifier(identifier(name), parameters);
            ASN1Encodable content = maker.apply(algorithm);
            signature.initSign(key);
            signature.update(content.toASN1Primitive().getEncoded(ASN1Encoding.DER));
            ASN1Encodable[] all = {content, algorithm, new DERBitString(signature.sign())};
            return new DERSequence(all).getEncoded();
        } catch (GeneralSecurityException | IOException e) {
            throw new AssertionError(e);
        }
    }

    private static ASN1ObjectIdentifier identifier(String algorithm) {
        return switch (algorithm) {
            case "SHA1withRSA" -> PKCSObjectIdentifiers.sha1WithRSAEncryption;
            case "SHA256withRSA" -> PKCSObjectIdentifiers.sha256WithRSAEncryption;
            case "SHA384withRSA" -> PKCSObjectIdentifiers.sha384WithRSAEncryption;
            case "RSASSA-PSS" -> PKCSObjectIdentifiers.id_RSASSA_PSS;
            case "SHA1withECDSA" -> X9ObjectIdentifiers.ecdsa_with_SHA1;
            case "SHA256withECDSA" -> X9ObjectIdentifiers.ecdsa_with_SHA256;
            case "SHA384withECDSA" -> X9ObjectIdentifiers.ecdsa_with_SHA384;
            default -> new ASN1ObjectIdentifier("1.3.101.112");
        };
    }
}
