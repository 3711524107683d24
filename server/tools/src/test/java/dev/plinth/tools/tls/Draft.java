package dev.plinth.tools.tls;

import dev.plinth.server.pem.PemKeys;
import dev.plinth.server.testing.TestCertificate;
import java.io.IOException;
import java.security.KeyPair;
import java.security.cert.X509Certificate;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.DERBitString;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.DERTaggedObject;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.sec.ECPrivateKey;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.CertificatePolicies;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.PolicyInformation;

/** A root, an intermediate and a leaf that everybody accepts, and the ways to change them. */
final class Draft {
    /** Generating keys is the expensive part, so all sets share them. */
    private static final Map<String, KeyPair> KEYS =
            new LinkedHashMap<>(Map.of("P-256", TestCertificate.newKeys("EC", 256)));

    private static final KeyPair STRANGER = TestCertificate.newKeys("EC", 256);
    private static final ASN1ObjectIdentifier PRIVATE = new ASN1ObjectIdentifier("1.2.3.4");

    /** The changes by name, in a fixed order. */
    static final Map<String, Consumer<Draft>> QUIRKS = new LinkedHashMap<>();

    static {
        KEYS.put("P-384", TestCertificate.newKeys("EC", 384));
        KEYS.put("P-521", TestCertificate.newKeys("EC", 521));
        KEYS.put("Ed25519", TestCertificate.newKeys("Ed25519", 255));
        KEYS.put("RSA-2048", TestCertificate.newKeys("RSA", 2048));
        ofEach("leaf", draft -> draft.leaf);
        ofEach("middle", draft -> draft.middle);
        ofEach("root", draft -> draft.root);
        ofAuthority("middle", draft -> draft.middle);
        ofAuthority("root", draft -> draft.root);
        ofNames();
        ofChains();
        ofFiles();
    }

    final TestCertificate root;
    final TestCertificate middle;
    final TestCertificate leaf;

    /** Letters for the certificates that are shown, and for those in the CA file. */
    String shown = "lm";

    String trusted = "r";
    private TestCertificate issuer;
    UnaryOperator<String> layout = text -> text;
    boolean hasOlderKey;
    boolean isOneFile;

    /** The number keeps the CAs of different sets apart. */
    Draft(int number) {
        KeyPair keys = keys("P-256");
        root = new TestCertificate("CN=r" + number, keys).authority();
        middle = new TestCertificate("CN=m" + number, keys).authority();
        leaf =
                new TestCertificate("O=" + number + ",CN=leaf", keys)
                        .names("127.0.0.1", "localhost", "etcd_1.good.test")
                        .purposes(KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth);
        issuer = middle;
    }

    private static KeyPair keys(String type) {
        return Objects.requireNonNull(KEYS.get(type));
    }

    private static void ofEach(String who, Function<Draft, TestCertificate> part) {
        Map<String, Consumer<TestCertificate>> all = new LinkedHashMap<>();
        KEYS.forEach((type, keys) -> all.put(type, one -> one.keys(keys)));
        for (String hash : List.of("SHA1", "SHA384", "PSS")) {
            all.put(hash, one -> one.hash(hash));
        }
        all.put("expired", one -> one.days(-9, -1));
        all.put("not yet valid", one -> one.days(1, 9));
        all.put("valid after 2050", one -> one.days(-1, 36_500));
        all.put("version 1", TestCertificate::version1);
        all.put("serial 0", one -> one.serial(0));
        all.put("for servers", one -> one.purposes(KeyPurposeId.id_kp_serverAuth));
        all.put("for clients", one -> one.purposes(KeyPurposeId.id_kp_clientAuth));
        all.put("for anything", one -> one.purposes(KeyPurposeId.anyExtendedKeyUsage));
        all.put("for mail", one -> one.purposes(KeyPurposeId.id_kp_emailProtection));
        all.put("no purposes", one -> one.without(Extension.extendedKeyUsage));
        all.put(
                "only enciphers",
                one -> one.keyUsage(KeyUsage.keyEncipherment | KeyUsage.dataEncipherment));
        all.put("only signs", one -> one.keyUsage(KeyUsage.digitalSignature));
        all.put("only certifies", one -> one.keyUsage(KeyUsage.keyCertSign));
        all.put(
                "nsCertType server",
                one ->
                        one.with(
                                new ASN1ObjectIdentifier("2.16.840.1.113730.1.1"),
                                false,
                                new DERBitString(0x40)));
        all.put("private extension", one -> one.with(PRIVATE, false, DERNull.INSTANCE));
        all.put("critical extension", one -> one.with(PRIVATE, true, DERNull.INSTANCE));
        all.put(
                "policy",
                one ->
                        one.with(
                                Extension.certificatePolicies,
                                true,
                                new CertificatePolicies(new PolicyInformation(PRIVATE))));
        all.put(
                "CA:FALSE",
                one -> one.with(Extension.basicConstraints, true, new BasicConstraints(false)));
        all.put("path length 0", one -> one.pathLength(0));
        all.forEach((name, change) ->
                QUIRKS.put(who + " " + name, draft -> change.accept(part.apply(draft))));
    }

    private static void ofAuthority(String who, Function<Draft, TestCertificate> part) {
        Map<String, Consumer<TestCertificate>> all = new LinkedHashMap<>();
        all.put("path length 1", one -> one.pathLength(1));
        all.put("no basic constraints", one -> one.without(Extension.basicConstraints));
        all.put("named bad.test", one -> one.names("bad.test"));
        all.put(
                "demands a policy",
                one ->
                        one.with(
                                Extension.policyConstraints,
                                true,
                                new DERSequence(
                                        new DERTaggedObject(false, 0, new ASN1Integer(0)))));
        for (String names :
                List.of(
                        "good.test localhost",
                        ".good.test localhost",
                        "GOOD.test LOCALHOST 127.0.0.0/8",
                        "good.test",
                        "ood.test localhost",
                        "!bad.test",
                        "!etcd_1.good.test",
                        "!other.good.test",
                        "10.0.0.0/8",
                        "2001:db8::/32",
                        "!2001:db8::/32",
                        "!127.0.0.0/8",
                        "uri:good.test email:good.test",
                        "!uri:.test !email:a@bad.test",
                        "O=somebody")) {
            all.put("constraints " + names, one -> one.constraints(names.split(" ")));
        }
        all.forEach((name, change) ->
                QUIRKS.put(who + " " + name, draft -> change.accept(part.apply(draft))));
    }

    private static void ofNames() {
        QUIRKS.put("no names", draft -> draft.leaf.names());
        for (String names :
                List.of(
                        "127.0.0.1",
                        "LOCALHOST ETCD_1.Good.Test",
                        "localhost. etcd_1.good.test.",
                        "127.0.0.1 localhost *.good.test",
                        "127.0.0.2 * *.test",
                        "::1 local* etcd*.good.test",
                        "127.0.0.1 localhost etcd_1.good.test bad.test",
                        "127.0.0.1 localhost etcd_1.good.test spiffe://good.test/a email:a@good.test",
                        "127.0.0.1 localhost etcd_1.good.test spiffe://bad.test/a",
                        "127.0.0.1 localhost etcd_1.good.test email:a@bad.test")) {
            QUIRKS.put("names " + names, draft -> draft.leaf.names(names.split(" ")));
        }
    }

    private static void ofChains() {
        for (String shown : List.of("l", "lmr", "lrm", "lmm", "lxm", "lem", "le", "ml")) {
            QUIRKS.put("shows " + shown, draft -> draft.shown = shown);
        }
        for (String trusted : List.of("m", "l", "x", "xr", "rr", "rm", "e", "er", "o", "or")) {
            QUIRKS.put("trusts " + trusted, draft -> draft.trusted = trusted);
        }
        QUIRKS.put("issued by the root", draft -> draft.issuer = draft.root);
        QUIRKS.put("self-signed", draft -> draft.issuer = draft.leaf);
        QUIRKS.put("leaf negative serial", draft -> draft.leaf.serial(-5));
    }

    private static void ofFiles() {
        QUIRKS.put("older key format", draft -> draft.hasOlderKey = true);
        QUIRKS.put(
                "older RSA key format",
                draft -> {
                    draft.hasOlderKey = true;
                    draft.leaf.keys(keys("RSA-2048"));
                });
        QUIRKS.put("key in the certificate's file", draft -> draft.isOneFile = true);
        QUIRKS.put("CR LF", draft -> draft.layout = text -> text.replace("\n", "\r\n"));
        QUIRKS.put(
                "spaces at line ends", draft -> draft.layout = text -> text.replace("\n", " \n"));
        QUIRKS.put("no last line end", draft -> draft.layout = String::strip);
        QUIRKS.put(
                "long lines",
                draft -> draft.layout = text -> text.replaceAll("([^-])\n([^-])", "$1$2"));
        QUIRKS.put(
                "text between blocks",
                draft ->
                        draft.layout =
                                text ->
                                        text.replace(
                                                "-----BEGIN", "subject=CN = a-b\n\n-----BEGIN"));
        QUIRKS.put(
                "headers",
                draft -> draft.layout = text -> text.replaceAll("(BEGIN.*\n)", "$1Comment: a\n\n"));
        QUIRKS.put("indented", draft -> draft.layout = text -> text.indent(2));
        QUIRKS.put("commented out", draft -> draft.layout = text -> text.replaceAll("(?m)^", "#"));
    }

    /** The certificates by their letters. Each is signed once, as signatures are random. */
    Map<Character, X509Certificate> sign(int number) {
        TestCertificate stranger = new TestCertificate("CN=x" + number, STRANGER).authority();
        TestCertificate impostor = new TestCertificate("CN=r" + number, STRANGER).authority();
        TestCertificate expired =
                new TestCertificate("CN=m" + number, middle.keys()).authority().days(-9, -1);
        return Map.of(
                'l', leaf.signedBy(issuer),
                'm', middle.signedBy(root),
                'r', root.signedBy(root),
                'x', stranger.signedBy(stranger),
                'o', impostor.signedBy(impostor),
                'e', expired.signedBy(root));
    }

    /** The leaf's key as PEM. */
    String keyPem() throws IOException {
        var key = PrivateKeyInfo.getInstance(leaf.keys().getPrivate().getEncoded());
        String type = leaf.keys().getPrivate().getAlgorithm();
        if (hasOlderKey && type.equals("RSA")) {
            return PemKeys.encode("RSA PRIVATE KEY", key.getPrivateKey().getOctets());
        }
        if (hasOlderKey
                && leaf.keys().getPrivate()
                        instanceof java.security.interfaces.ECPrivateKey secret) {
            var curve = key.getPrivateKeyAlgorithm().getParameters();
            var sec1 =
                    new ECPrivateKey(
                            secret.getParams().getOrder().bitLength(), secret.getS(), curve);
            return PemKeys.encode("EC PARAMETERS", curve.toASN1Primitive().getEncoded())
                    + PemKeys.encode("EC PRIVATE KEY", sec1.getEncoded());
        }
        return leaf.keyPem();
    }
}
