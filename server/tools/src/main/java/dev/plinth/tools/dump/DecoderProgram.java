package dev.plinth.tools.dump;

import dev.plinth.cli.UserVariables;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;

/**
 * Decodes the payloads of log entries with the program in {@code dump-logs -stream-decoder}. The
 * program receives one line of hexadecimal digits for each entry and responds with a line {@code
 * STATUS|DATA}.
 */
final class DecoderProgram implements AutoCloseable {
    // Both texts are those of etcd's tool, including the misspelled "deliminator".
    private static final String BAD_FORMAT =
            "decoder output format is not right, print output anyway";
    private static final String AMBIGUOUS =
            "(*WARNING: data might contain deliminator used by etcd-dump-logs)";

    private final Process process;
    private final BufferedWriter requests;
    private final BufferedReader responses;

    /** Starts the program. Its error stream is that of this process. */
    DecoderProgram(String command) throws IOException {
        ProcessBuilder builder =
                new ProcessBuilder(List.of(command.strip().split("\\s+")))
                        .redirectError(ProcessBuilder.Redirect.INHERIT);
        // Plinth's launcher script has changed the locale variables of this process. Give the
        // decoder the user's original ones.
        UserVariables.restore(builder.environment());
        process = builder.start();
        requests = process.outputWriter(StandardCharsets.US_ASCII);
        responses = process.inputReader(StandardCharsets.UTF_8);
    }

    /**
     * Sends a payload to the program. Returns its status and the decoded data, separated by a tab.
     */
    String decode(byte[] payload) throws IOException {
        requests.write(HexFormat.of().formatHex(payload));
        requests.newLine();
        requests.flush();
        String response = responses.readLine();
        if (response == null) {
            throw new IOException("the decoder has exited");
        }
        String[] parts = response.split("\\|", -1);
        return switch (parts.length) {
            case 1 -> BAD_FORMAT + "\t" + response;
            case 2 -> parts[0] + "\t" + parts[1];
            default -> parts[0] + AMBIGUOUS + "\t" + response.substring(parts[0].length() + 1);
        };
    }

    @Override
    public void close() throws IOException {
        requests.close();
        process.destroy();
    }
}
