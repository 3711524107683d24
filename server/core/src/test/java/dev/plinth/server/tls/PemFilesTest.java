package dev.plinth.server.tls;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import dev.plinth.server.testing.TestCertificate;
import java.security.KeyPair;
import java.security.interfaces.ECPrivateKey;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The shapes in which people save certificates and keys. */
class PemFilesTest {
    private static final TestCertificate ROOT =
            new TestCertificate("CN=root", TestCertificate.newKeys("EC", 256));
    private static final String PEM = ROOT.pem(ROOT);

    private static int certificates(String file) throws PemException {
        return PemKeys.certificates(file.getBytes(UTF_8)).size();
    }

    @Test
    void textAroundBlocksAndLineEndsDoNotMatter() throws PemException {
        for (String file :
                List.of(
                        PEM.strip(),
                        PEM.replace("\n", "\r\n"),
                        PEM.replace("\n", " \t\n"),
                        "\uFEFF" + PEM,
                        "Bag Attributes\n    friendlyName: ENCRYPTED\n" + PEM + "the end",
                        PEM.replaceFirst("\n", "\nComment: a-b\n\n"),
                        ROOT.keyPem() + PEM)) {
            assertThat(certificates(file)).as(file).isEqualTo(1);
        }
    }

    @Test
    void blocksThatAreCommentedOutOrCutOffDoNotCount() throws PemException {
        for (String off :
                List.of(
                        PEM.replaceAll("(?m)^", "# "),
                        PEM.indent(2),
                        PEM.substring(0, 99) + "\n")) {
            assertThat(certificates(off + PEM)).isEqualTo(1);
            assertThatThrownBy(() -> certificates(off)).hasMessageContaining("unindented lines");
        }
    }

    @Test
    void rsaKeysAreReadFromPkcs1() throws Exception {
        KeyPair pair = TestCertificate.newKeys("RSA", 1024);
        var secret = PrivateKeyInfo.getInstance(pair.getPrivate().getEncoded()).getPrivateKey();
        var known = SubjectPublicKeyInfo.getInstance(pair.getPublic().getEncoded());
        assertThat(PemKeys.privateKey(file("RSA PRIVATE KEY", secret.getOctets()), "RSA"))
                .isEqualTo(pair.getPrivate());
        byte[] bare = known.getPublicKeyData().getBytes();
        assertThat(PemKeys.publicKey(file("RSA PUBLIC KEY", bare), "RSA"))
                .isEqualTo(pair.getPublic());
    }

    @ParameterizedTest
    @ValueSource(ints = {256, 384, 521})
    void curveKeysAreReadFromSec1(int bits) throws Exception {
        KeyPair pair = TestCertificate.newKeys("EC", bits);
        var known = SubjectPublicKeyInfo.getInstance(pair.getPublic().getEncoded());
        ECPrivateKey key = (ECPrivateKey) pair.getPrivate();
        byte[] sec1 =
                new org.bouncycastle.asn1.sec.ECPrivateKey(
                                bits,
                                key.getS(),
                                known.getPublicKeyData(),
                                known.getAlgorithm().getParameters())
                        .getEncoded();
        ECPrivateKey read = (ECPrivateKey) PemKeys.privateKey(file("EC PRIVATE KEY", sec1), "EC");
        assertThat(read.getS()).isEqualTo(key.getS());
        assertThat(read.getParams().getOrder()).isEqualTo(key.getParams().getOrder());
    }

    /** Set {@code plinth.pem.mutations} for a longer run. */
    @Test
    void damagedFilesOnlyCausePemException() throws Exception {
        Random random = new Random(1);
        SelfSignedCertificate made =
                SelfSignedCertificate.make(List.of("::1", "etcd_1"), Instant.EPOCH, 1, random);
        byte[] intact = (made.key() + made.certificate()).getBytes(UTF_8);
        int refused = 0;
        int rounds = Integer.getInteger("plinth.pem.mutations", 300);
        for (int round = 0; round < rounds; round++) {
            byte[] file = Arrays.copyOf(intact, intact.length - random.nextInt(2) * round % 99);
            file[random.nextInt(file.length)] = (byte) "Ag/=-: \n".charAt(random.nextInt(8));
            try {
                var _ = PemKeys.privateKey(file, "EC");
                var _ = PemKeys.certificates(file);
            } catch (PemException _) {
                refused++;
            }
        }
        assertThat(refused).isBetween(1, rounds - 1);
    }

    private static byte[] file(String label, byte[] content) {
        return PemKeys.encode(label, content).getBytes(UTF_8);
    }
}
