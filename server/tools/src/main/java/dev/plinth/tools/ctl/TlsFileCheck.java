package dev.plinth.tools.ctl;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.plinth.cli.ToolFailure;
import dev.plinth.server.pem.CredentialFiles;
import dev.plinth.server.x509.Authorities;
import dev.plinth.server.x509.Identity;
import dev.plinth.text.FileErrors;
import dev.plinth.tools.direct.NativeTls;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;

/**
 * Checks the TLS files before the client connects. As in etcdctl, a damaged file counts as a wrong
 * argument.
 */
final class TlsFileCheck {

    private TlsFileCheck() {}

    /**
     * Fails if a file cannot be read or is damaged, or if the key does not belong to the
     * certificate. An empty path means that there is no file.
     */
    static void requireValid(String certificateFile, String keyFile, String caFile)
            throws ToolFailure {
        byte[] certificatePem = read(certificateFile);
        byte[] keyPem = read(keyFile);
        byte[] authoritiesPem = read(caFile);
        try {
            if (!certificateFile.isEmpty()) {
                requirePem(certificateFile, certificatePem, "certificate");
                requirePem(keyFile, keyPem, "key");
                var _ =
                        Identity.parse(
                                Path.of(certificateFile),
                                certificatePem,
                                Path.of(keyFile),
                                keyPem,
                                NativeTls::confirmsKeyMatch);
            }
            if (!caFile.isEmpty()) {
                var _ = Authorities.parse(Path.of(caFile), authoritiesPem);
            }
        } catch (GeneralSecurityException e) {
            throw ToolFailure.badArguments(String.valueOf(e.getMessage()));
        }
    }

    private static byte[] read(String file) throws ToolFailure {
        if (file.isEmpty()) {
            return new byte[0];
        }
        Path path = Path.of(file);
        try {
            return CredentialFiles.readOnce(path);
        } catch (IOException e) {
            String operation = Files.isDirectory(path) ? "read" : "open";
            throw ToolFailure.badArguments(FileErrors.text(operation, path, e));
        }
    }

    private static void requirePem(String file, byte[] content, String kind) throws ToolFailure {
        if (!new String(content, ISO_8859_1).contains("-----BEGIN ")) {
            throw ToolFailure.badArguments(
                    "tls: failed to find any PEM data in " + kind + " input " + file);
        }
    }
}
