package dev.plinth.server.x509;

import dev.plinth.server.pem.CredentialFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Path;
import java.security.cert.CRLException;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509CRL;
import java.security.cert.X509Certificate;

/**
 * A certificate revocation list, which is read from its file for each connection. As in etcd, only
 * the serial numbers count: the list's signature, issuer and expiry are not checked. If the list is
 * unreadable, all certificates are rejected.
 *
 * @param file the list, as PEM or DER
 */
public record RevocationList(Path file) {
    /**
     * Rejects a chain if any of its certificates is on the list.
     *
     * @throws CertificateException with the serial number, or the reason why the list is unreadable
     */
    public void check(Certificate[] chain) throws CertificateException {
        X509CRL list = read();
        for (Certificate certificate : chain) {
            BigInteger serial = ((X509Certificate) certificate).getSerialNumber();
            if (list.getRevokedCertificate(serial) != null) {
                throw new RefusedCertificate(
                        "transport: certificate serial "
                                + serial.toString(16)
                                + " revoked in "
                                + file,
                        (X509Certificate) certificate);
            }
        }
    }

    private X509CRL read() throws CertificateException {
        try {
            return (X509CRL)
                    CertificateFactory.getInstance("X.509")
                            .generateCRL(new ByteArrayInputStream(CredentialFiles.read(file)));
        } catch (IOException | CRLException e) {
            throw new CertificateException("cannot read revocation list " + file + ": " + e, e);
        }
    }
}
