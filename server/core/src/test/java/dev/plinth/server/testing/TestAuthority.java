package dev.plinth.server.testing;

import dev.plinth.server.pem.PemKeys;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Date;
import java.util.function.Consumer;
import org.bouncycastle.asn1.ASN1Encodable;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.CRLReason;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.Time;
import org.bouncycastle.asn1.x509.V2TBSCertListGenerator;

/** A certificate authority that writes server and client certificates to a folder. */
public final class TestAuthority {
    /** A certificate and its key as PEM files. */
    public record Identity(Path certificate, Path key, BigInteger serial) {}

    private final Path folder;
    private final TestCertificate root;
    private final Path certificate;
    private long lastSerial = 1;

    /** Creates an authority and writes its {@link #certificate}. */
    public TestAuthority(Path folder, String name) {
        this.folder = folder;
        this.root = named(name).authority();
        this.certificate = folder.resolve(name + "-authority.pem");
        write(certificate, root.pem(root));
    }

    public Path certificate() {
        return certificate;
    }

    /** Issues a certificate under this file name. Replaces existing files. */
    public Identity issue(String file, String commonName, String... hosts) {
        return issue(file, commonName, leaf -> leaf.names(hosts));
    }

    /** Issues a certificate for servers and clients, after the caller has changed it. */
    public Identity issue(String file, String commonName, Consumer<TestCertificate> change) {
        lastSerial++;
        TestCertificate leaf =
                named(commonName)
                        .serial(lastSerial)
                        .purposes(KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth);
        change.accept(leaf);
        Path made = folder.resolve(file + ".pem");
        Path key = folder.resolve(file + "-key.pem");
        write(key, leaf.keyPem());
        write(made, leaf.pem(root));
        return new Identity(made, key, BigInteger.valueOf(lastSerial));
    }

    /** Writes a revocation list with these certificates. */
    public void revoke(Path list, BigInteger... serials) {
        write(list, PemKeys.encode("X509 CRL", root.sign("SHA256", how -> revoked(how, serials))));
    }

    private ASN1Encodable revoked(AlgorithmIdentifier algorithm, BigInteger... serials) {
        Time now = new Time(Date.from(Instant.now()));
        V2TBSCertListGenerator list = new V2TBSCertListGenerator();
        list.setSignature(algorithm);
        list.setIssuer(root.subject());
        list.setThisUpdate(now);
        for (BigInteger serial : serials) {
            list.addCRLEntry(new ASN1Integer(serial), now, CRLReason.unspecified);
        }
        return list.generateTBSCertList();
    }

    private static TestCertificate named(String common) {
        return new TestCertificate(
                common.isEmpty() ? "O=nobody" : "CN=" + common, TestCertificate.newKeys("EC", 256));
    }

    private static void write(Path file, String text) {
        try {
            Files.writeString(file, text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
