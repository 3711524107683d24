package dev.plinth.server.state.auth;

import dev.plinth.server.lifecycle.StartException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** Reads a password from a file. Error messages never contain the file's content. */
public final class PasswordFile {
    private static final int FILE_BYTES_MAX = 4096;

    private PasswordFile() {}

    /**
     * The password, without the byte order mark and the line ends that an editor may have added.
     *
     * @param flag the flag that names the file
     * @throws StartException unless the file has one line of UTF-8 that bcrypt can take
     */
    public static String read(String flag, Path file) throws StartException {
        String problem;
        try (InputStream in = Files.newInputStream(file)) {
            ByteBuffer bytes = ByteBuffer.wrap(in.readNBytes(FILE_BYTES_MAX));
            String text = StandardCharsets.UTF_8.newDecoder().decode(bytes).toString();
            String password = text.replaceFirst("^\uFEFF", "").replaceFirst("[\r\n]+\\z", "");
            if (password.isEmpty()) {
                problem = "the file is empty";
            } else if (password.chars().anyMatch(c -> c == '\n' || c == '\r' || c == 0)) {
                problem = "the file must have one line of UTF-8";
            } else if (password.getBytes(StandardCharsets.UTF_8).length
                    > Passwords.PASSWORD_BYTES_MAX) {
                problem = "the password is longer than " + Passwords.PASSWORD_BYTES_MAX + " bytes";
            } else {
                return password;
            }
        } catch (CharacterCodingException _) {
            problem = "the file must have one line of UTF-8";
        } catch (NoSuchFileException _) {
            problem = "no such file";
        } catch (AccessDeniedException _) {
            problem = "permission denied";
        } catch (IOException e) {
            problem = String.valueOf(e.getMessage());
        }
        throw new StartException("--" + flag + "=" + file + ": " + problem);
    }
}
