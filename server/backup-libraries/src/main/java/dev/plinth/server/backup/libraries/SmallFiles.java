package dev.plinth.server.backup.libraries;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.pem.CredentialFiles;
import java.io.IOException;
import java.nio.file.Path;

/** Reads keys, tokens and certificates, with errors that name the file. */
final class SmallFiles {
    private SmallFiles() {}

    static byte[] readBytes(Path file) throws IOException {
        try {
            return CredentialFiles.read(file);
        } catch (IOException e) {
            throw new IOException("cannot read " + file + ": " + Failures.reason(e), e);
        }
    }

    /** Returns a file's text without a byte order mark. */
    static String readText(Path file) throws IOException {
        return new String(readBytes(file), UTF_8).replace("\uFEFF", "");
    }
}
