package dev.plinth.server.boot.warmup;

import dev.plinth.server.pem.PemKeys;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.security.spec.ECGenParameterSpec;
import java.util.HexFormat;

/**
 * Makes the TLS credentials of the temporary members that the warm-up calls: a new key, and a
 * certificate for 127.0.0.1 that is its own CA. This class encodes the few fields itself, because
 * the library behind {@code SelfSignedCertificate} takes seconds to load and then stays in memory.
 */
final class ScratchCertificate {
    // Tags of DER.
    private static final int INTEGER = 0x02;
    private static final int BIT_STRING = 0x03;
    private static final int OCTET_STRING = 0x04;
    private static final int OBJECT_ID = 0x06;
    private static final int UTF8_STRING = 0x0c;
    private static final int UTC_TIME = 0x17;
    private static final int GENERALIZED_TIME = 0x18;
    private static final int SEQUENCE = 0x30;
    private static final int SET = 0x31;

    // Tags of X.509.
    private static final int IP_ADDRESS = 0x87;
    private static final int VERSION = 0xa0;
    private static final int EXTENSIONS = 0xa3;

    // Object identifiers, encoded as in DER and written in hexadecimal.
    private static final String ECDSA_WITH_SHA256 = "2a8648ce3d040302";
    private static final String COMMON_NAME = "550403";
    private static final String ALTERNATIVE_NAMES = "551d11";
    private static final String BASIC_CONSTRAINTS = "551d13";

    /** The DER element BOOLEAN TRUE. In the basic constraints, it marks a CA. */
    private static final String TRUE = "0101ff";

    private ScratchCertificate() {}

    /** Returns the certificate and its key as one PEM text. */
    static String make() throws GeneralSecurityException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(new ECGenParameterSpec("secp256r1"));
        KeyPair pair = generator.generateKeyPair();
        byte[] algorithm = der(SEQUENCE, objectId(ECDSA_WITH_SHA256));
        byte[] name =
                der(
                        SEQUENCE,
                        der(
                                SET,
                                der(
                                        SEQUENCE,
                                        objectId(COMMON_NAME),
                                        text(UTF8_STRING, "warm-up"))));
        byte[] validity =
                der(
                        SEQUENCE,
                        text(UTC_TIME, "700101000000Z"),
                        text(GENERALIZED_TIME, "99991231235959Z"));
        byte[] extensions =
                der(
                        SEQUENCE,
                        extension(ALTERNATIVE_NAMES, der(IP_ADDRESS, new byte[] {127, 0, 0, 1})),
                        extension(BASIC_CONSTRAINTS, HexFormat.of().parseHex(TRUE)));
        byte[] toBeSigned =
                der(
                        SEQUENCE,
                        der(VERSION, der(INTEGER, new byte[] {2})), // X.509 v3
                        der(INTEGER, new byte[] {1}), // serial number
                        algorithm,
                        name, // issuer
                        validity,
                        name, // subject
                        pair.getPublic().getEncoded(),
                        der(EXTENSIONS, extensions));
        Signature signer = Signature.getInstance("SHA256withECDSA");
        signer.initSign(pair.getPrivate());
        signer.update(toBeSigned);
        // A bit string begins with the number of unused bits.
        byte[] signature = der(BIT_STRING, new byte[] {0}, signer.sign());
        return PemKeys.encode("CERTIFICATE", der(SEQUENCE, toBeSigned, algorithm, signature))
                + PemKeys.encode("PRIVATE KEY", pair.getPrivate().getEncoded());
    }

    private static byte[] extension(String id, byte[] element) {
        return der(SEQUENCE, objectId(id), der(OCTET_STRING, der(SEQUENCE, element)));
    }

    private static byte[] objectId(String hex) {
        return der(OBJECT_ID, HexFormat.of().parseHex(hex));
    }

    private static byte[] text(int tag, String text) {
        return der(tag, text.getBytes(StandardCharsets.US_ASCII));
    }

    /** Encodes a DER element of less than 64 KiB. */
    private static byte[] der(int tag, byte[]... parts) {
        int length = 0;
        for (byte[] part : parts) {
            length += part.length;
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(tag);
        // A length above 127 is preceded by 0x80 plus the number of its bytes.
        if (length > 0xff) {
            out.write(0x82);
            out.write(length >> 8);
        } else if (length > 0x7f) {
            out.write(0x81);
        }
        out.write(length);
        for (byte[] part : parts) {
            out.writeBytes(part);
        }
        return out.toByteArray();
    }
}
