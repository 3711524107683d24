package dev.plinth.server.pem;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One block of a PEM file.
 *
 * <p>As in Go, a block's first and last lines must not be indented, and anything may stand between
 * blocks. A block that is damaged or commented out does not count. This matters in a CA file, where
 * operators switch a certificate off in this way.
 *
 * @param label type of the content, for example {@code CERTIFICATE}
 * @param isEncrypted whether the label or a header says that the content needs a password
 */
record PemBlock(String label, boolean isEncrypted, byte[] content) {
    private static final String BEGIN = "-----BEGIN ";
    private static final String DASHES = "-----";

    /** The three bytes with which editors on Windows begin a UTF-8 file. */
    private static final String BYTE_ORDER_MARK = "\u00EF\u00BB\u00BF";

    /** The intact blocks of a file, in their order. */
    static List<PemBlock> parseAll(byte[] file) {
        List<PemBlock> blocks = new ArrayList<>();
        List<String> body = new ArrayList<>();
        String label = null;
        for (String raw : new String(file, ISO_8859_1).split("\n")) {
            String line =
                    (raw.startsWith(BYTE_ORDER_MARK) ? raw.substring(3) : raw).stripTrailing();
            if (line.startsWith(BEGIN) && line.endsWith(DASHES)) {
                label = line.substring(BEGIN.length(), line.length() - DASHES.length());
                body.clear();
            } else if (label != null && line.equals("-----END " + label + DASHES)) {
                PemBlock block = decode(label, body);
                if (block != null) {
                    blocks.add(block);
                }
                label = null;
            } else if (label != null) {
                body.add(line);
            }
        }
        return blocks;
    }

    private static @Nullable PemBlock decode(String label, List<String> body) {
        boolean isEncrypted = label.startsWith("ENCRYPTED");
        StringBuilder base64 = new StringBuilder();
        for (String line : body) {
            // Header lines such as "Proc-Type: 4,ENCRYPTED" may precede the content.
            if (base64.isEmpty() && line.contains(":")) {
                isEncrypted |= line.contains("ENCRYPTED");
            } else {
                base64.append(line.replace(" ", "").replace("\t", ""));
            }
        }
        // Refuse missing padding, as Go does. The JDK's decoder would accept it.
        if (base64.length() % 4 != 0) {
            return null;
        }
        try {
            return new PemBlock(label, isEncrypted, Base64.getDecoder().decode(base64.toString()));
        } catch (IllegalArgumentException _) {
            return null;
        }
    }
}
