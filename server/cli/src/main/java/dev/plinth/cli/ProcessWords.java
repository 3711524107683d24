package dev.plinth.cli;

import dev.plinth.text.RawText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The arguments and variables of this process, byte for byte. The virtual machine decodes them with
 * the locale's charset, which loses other bytes: under the C locale, a key in UTF-8 would turn into
 * a different key.
 */
public final class ProcessWords {
    private ProcessWords() {}

    /** Returns the arguments of {@code main}, decoded by {@link RawText}. */
    public static List<String> of(String[] decoded) {
        if (Arrays.stream(decoded).allMatch(ProcessWords::isPlain)) {
            return List.of(decoded);
        }
        try {
            List<String> all = split(Files.readAllBytes(Path.of("/proc/self/cmdline")));
            return all.subList(all.size() - decoded.length, all.size());
        } catch (IOException | IndexOutOfBoundsException _) {
            return List.of(decoded);
        }
    }

    /** Returns the variables of this process, decoded by {@link RawText}. */
    public static Map<String, String> environment() {
        Map<String, String> decoded = System.getenv();
        for (Map.Entry<String, String> variable : decoded.entrySet()) {
            if (variable.getKey().contains("\uFFFD") || variable.getValue().contains("\uFFFD")) {
                return rawEnvironment(decoded);
            }
        }
        return decoded;
    }

    private static Map<String, String> rawEnvironment(Map<String, String> decoded) {
        Map<String, String> environment = new LinkedHashMap<>();
        try {
            for (String variable : split(Files.readAllBytes(Path.of("/proc/self/environ")))) {
                int equals = variable.indexOf('=');
                if (equals > 0) {
                    environment.put(variable.substring(0, equals), variable.substring(equals + 1));
                }
            }
            return environment;
        } catch (IOException _) {
            return decoded;
        }
    }

    /**
     * Whether the virtual machine has certainly decoded a word correctly: it is ASCII, and has no
     * question mark, which may stand for a byte that could not be decoded.
     */
    private static boolean isPlain(String word) {
        return word.chars().allMatch(c -> c < 0x80 && c != '?');
    }

    private static List<String> split(byte[] commandLine) {
        List<String> words = new ArrayList<>();
        int start = 0;
        for (int i = 0; i < commandLine.length; i++) {
            if (commandLine[i] == 0) {
                words.add(RawText.decode(commandLine, start, i));
                start = i + 1;
            }
        }
        return words;
    }
}
