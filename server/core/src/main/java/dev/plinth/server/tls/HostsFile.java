package dev.plinth.server.tls;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Finds host names in a file like {@code /etc/hosts}. */
final class HostsFile {
    private HostsFile() {}

    /** All names of an address, from all lines. Empty if the file cannot be read. */
    static List<String> names(Path file, InetAddress address) {
        List<String> names = new ArrayList<>();
        try {
            for (String line : Files.readAllLines(file, StandardCharsets.ISO_8859_1)) {
                int comment = line.indexOf('#');
                String entry = comment < 0 ? line : line.substring(0, comment);
                String[] words = entry.strip().split("\\s+");
                if (isLiteralOf(words[0], address)) {
                    names.addAll(Arrays.asList(words).subList(1, words.length));
                }
            }
        } catch (IOException _) {
            return List.of();
        }
        return names;
    }

    private static boolean isLiteralOf(String word, InetAddress address) {
        try {
            return InetAddress.ofLiteral(word).equals(address);
        } catch (IllegalArgumentException _) {
            return false;
        }
    }
}
