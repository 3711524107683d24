package dev.plinth.server.backup.libraries;

import dev.plinth.server.backup.archive.Failures;
import dev.plinth.text.Secrets;
import java.net.UnknownHostException;
import java.security.cert.CertPathBuilderException;
import java.util.Collection;
import java.util.Objects;
import javax.net.ssl.SSLException;
import software.amazon.awssdk.services.s3.model.S3Exception;

/**
 * Makes the message for a failed request to S3: without secrets, in one short line, and with the
 * usual remedy.
 */
final class S3Errors {
    private static final int LENGTH_MAX = 600;

    /**
     * Shorter secrets are not hidden. The keys of test servers are words like "test", which would
     * vanish from each message.
     */
    private static final int SECRET_LENGTH_MIN = 6;

    private S3Errors() {}

    /**
     * Returns the message, with the secrets hidden. An error may contain secrets because servers
     * quote parts of a request, and Java quotes an invalid header.
     */
    static String text(Throwable error, Collection<String> secrets) {
        String text = Failures.reason(error);
        for (String secret : secrets) {
            if (secret.length() >= SECRET_LENGTH_MIN) {
                text = text.replace(secret, Secrets.HIDDEN);
            }
        }
        text =
                text.replaceAll("(?<=Signature=)\\p{XDigit}+", Secrets.HIDDEN)
                        .replaceAll("[\\s\\p{Cc}]+", " ")
                        .strip();
        return text.substring(0, Math.min(text.length(), LENGTH_MAX)) + remedy(error);
    }

    private static String remedy(Throwable error) {
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            String message = Objects.toString(cause.getMessage(), "");
            if (cause instanceof CertPathBuilderException) {
                return ". The server's CA is not trusted: give it as ca-file=FILE";
            }
            if (cause instanceof SSLException && message.contains("unrecognized SSL message")) {
                return ". If the server has no TLS, begin the endpoint with http://";
            }
            if (cause instanceof UnknownHostException) {
                return ". Unknown host: " + message;
            }
            if (cause instanceof S3Exception refusal && refusal.awsErrorDetails() != null) {
                // S3 names the region in other refusals too, but only a redirect or a bad request
                // means that the region was wrong.
                return refusal.awsErrorDetails()
                        .sdkHttpResponse()
                        .firstMatchingHeader("x-amz-bucket-region")
                        .filter(region ->
                                refusal.statusCode() < 403 && region.matches("[\\w-]{1,40}"))
                        .map(region -> ". The bucket is in the region " + region)
                        .orElse("");
            }
        }
        return "";
    }
}
