package dev.plinth.server.pem;

import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.HexFormat;
import java.util.List;

/**
 * Makes the JDK read keys in PKCS #1 and SEC 1, which kubeadm and cfssl write. Bouncy Castle could
 * read them too, but checking the signature of its jar would slow down every start.
 */
final class LegacyKeyFormats {
    /** The encoded object identifiers of P-256, P-384 and P-521. */
    private static final List<String> CURVES =
            List.of("06082a8648ce3d030107", "06052b81040022", "06052b81040023");

    /** The encoded object identifier of elliptic curve keys. */
    private static final String EC_KEY_OID = "06072a8648ce3d0201";

    private LegacyKeyFormats() {}

    static PrivateKey rsaPrivate(byte[] pkcs1) throws GeneralSecurityException {
        return (PrivateKey) KeyFactory.getInstance("RSA").translateKey(new Pkcs1PrivateKey(pkcs1));
    }

    static PublicKey rsaPublic(byte[] pkcs1) throws GeneralSecurityException {
        return (PublicKey) KeyFactory.getInstance("RSA").translateKey(new Pkcs1PublicKey(pkcs1));
    }

    /**
     * Reads an elliptic curve key in SEC 1 by wrapping it in PKCS #8, which consists of a version,
     * the name of the curve, and the unchanged SEC 1 key. The DER tags are {@code 30} for a
     * sequence, {@code 04} for bytes, and {@code a0} for the curve within the SEC 1 key; {@code
     * 020100} is version 0.
     */
    static PrivateKey ecPrivate(byte[] sec1) throws GeneralSecurityException {
        String key = HexFormat.of().formatHex(sec1);
        for (String curve : CURVES) {
            if (key.contains(derElement("a0", curve))) {
                String pkcs8 =
                        derElement(
                                "30",
                                "020100"
                                        + derElement("30", EC_KEY_OID + curve)
                                        + derElement("04", key));
                return KeyFactory.getInstance("EC")
                        .generatePrivate(new PKCS8EncodedKeySpec(HexFormat.of().parseHex(pkcs8)));
            }
        }
        throw new InvalidKeySpecException("the key names none of P-256, P-384 and P-521");
    }

    /**
     * Makes a DER element: puts a tag and a length before the content, all in hexadecimal. DER puts
     * {@code 81} before a length of 128 to 255.
     */
    private static String derElement(String tag, String content) throws InvalidKeySpecException {
        int length = content.length() / 2;
        if (length > 0xFF) {
            throw new InvalidKeySpecException("the key is too long");
        }
        return tag
                + (length < 0x80 ? "" : "81")
                + HexFormat.of().toHexDigits((byte) length)
                + content;
    }

    /**
     * Presents PKCS #1 bytes as a key, which the JDK's RSA factory can then translate. The records
     * below name their component {@code getEncoded} to implement that method.
     */
    private interface Pkcs1 extends java.security.Key {
        @Override
        default String getAlgorithm() {
            return "RSA";
        }

        @Override
        default String getFormat() {
            return "PKCS#1";
        }
    }

    private record Pkcs1PrivateKey(byte[] getEncoded) implements Pkcs1, PrivateKey {}

    private record Pkcs1PublicKey(byte[] getEncoded) implements Pkcs1, PublicKey {}
}
