package dev.plinth.server.backup.libraries;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.backup.archive.S3Location;
import dev.plinth.server.backup.archive.S3Location.AccessKey;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import software.amazon.awssdk.profiles.ProfileFile;

/** Provides the access key that signs the next request to S3. Any thread. */
interface AccessKeys {
    /** Returns the key to use now. May block while it asks a service. */
    AccessKey current() throws IOException;

    /**
     * Creates the provider for a source of credentials. It fails if a file of the source is
     * unusable, and makes no request.
     */
    static AccessKeys of(
            S3Location.Credentials source, HttpConnectionFactory connections, InstantSource clock)
            throws IOException {
        return switch (source) {
            case AccessKey given -> () -> given;
            case S3Location.KeyInFile(Path file, String profile) -> {
                // Read the file once now, to fail early.
                var _ = read(file, profile);
                // The file is read for each request, so that its key can be replaced.
                yield () -> read(file, profile);
            }
            case S3Location.KeyService service ->
                    new RenewingAccessKeys(
                            new TemporaryKeyFetcher(service, connections)::fetch, clock);
        };
    }

    private static AccessKey read(Path file, String profile) throws IOException {
        byte[] text = SmallFiles.readText(file).getBytes(UTF_8);
        Map<String, String> values;
        try {
            values =
                    ProfileFile.builder()
                            .type(ProfileFile.Type.CREDENTIALS)
                            .content(new ByteArrayInputStream(text))
                            .build()
                            .profile(profile)
                            .map(found -> found.properties())
                            .orElse(Map.of());
        } catch (RuntimeException e) {
            // Pass on only the line number, because the parser's message may quote a secret.
            Matcher line = Pattern.compile(" on line \\d+").matcher(String.valueOf(e.getMessage()));
            throw new IOException(
                    "%s: expected [PROFILE] and then NAME = VALUE%s"
                            .formatted(file, line.find() ? line.group() : ""));
        }
        String id = values.getOrDefault("aws_access_key_id", "");
        String secret = values.getOrDefault("aws_secret_access_key", "");
        if (id.isEmpty() || secret.isEmpty()) {
            throw new IOException(
                    "%s: expected aws_access_key_id and aws_secret_access_key below [%s]"
                            .formatted(file, profile));
        }
        return new AccessKey(id, secret, values.getOrDefault("aws_session_token", ""));
    }
}
