package dev.plinth.server.state.auth;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.JWSSigner;
import com.nimbusds.jose.JWSVerifier;
import com.nimbusds.jose.crypto.impl.EdDSAProvider;
import com.nimbusds.jose.util.Base64URL;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;

/**
 * Lets Nimbus, the library for JSON web tokens, use the JDK's Ed25519. Nimbus' own classes for
 * Ed25519 need Google's Tink library.
 */
final class JdkEd25519 extends EdDSAProvider implements JWSSigner, JWSVerifier {
    private final Key key;

    /** Signs with a private key, or verifies with a public one. */
    JdkEd25519(Key key) {
        this.key = key;
    }

    @Override
    public Base64URL sign(JWSHeader header, byte[] data) throws JOSEException {
        try {
            Signature signature = Signature.getInstance("Ed25519");
            signature.initSign((PrivateKey) key);
            signature.update(data);
            return Base64URL.encode(signature.sign());
        } catch (GeneralSecurityException e) {
            throw new JOSEException(e.getMessage(), e);
        }
    }

    @Override
    public boolean verify(JWSHeader header, byte[] data, Base64URL encodedSignature)
            throws JOSEException {
        try {
            Signature signature = Signature.getInstance("Ed25519");
            signature.initVerify((PublicKey) key);
            signature.update(data);
            return signature.verify(encodedSignature.decode());
        } catch (GeneralSecurityException e) {
            throw new JOSEException(e.getMessage(), e);
        }
    }
}
