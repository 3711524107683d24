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
 * Reads the arguments and environment variables of this process without losing a byte. The virtual
 * machine decodes them with the locale's charset, and so loses the bytes that are not valid in it:
 * under the C locale, a key in UTF-8 would turn into a different key.
 */
public final class RawProcessInput {
    private RawProcessInput() {}

    /**
     * Returns the arguments of this process, decoded by {@link RawText}.
     *
     * @param decoded the arguments as the virtual machine has passed them to {@code main}
     */
    public static List<String> arguments(String[] decoded) {
        if (Arrays.stream(decoded).allMatch(RawProcessInput::isSafelyDecoded)) {
            return List.of(decoded);
        }
        try {
            List<String> all = split(Files.readAllBytes(Path.of("/proc/self/cmdline")));
            // The program's arguments are the last words, after those of the virtual machine.
            return all.subList(all.size() - decoded.length, all.size());
        } catch (IOException | IndexOutOfBoundsException _) {
            return List.of(decoded);
        }
    }

    /** Returns the variables of this process, decoded by {@link RawText}. */
    public static Map<String, String> environment() {
        Map<String, String> decoded = System.getenv();
        for (Map.Entry<String, String> variable : decoded.entrySet()) {
            // The virtual machine puts this replacement character where it cannot decode a byte.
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
    private static boolean isSafelyDecoded(String word) {
        return word.chars().allMatch(c -> c < 0x80 && c != '?');
    }

    /** Splits the content of a file of /proc in which a zero byte ends each word. */
    private static List<String> split(byte[] content) {
        List<String> words = new ArrayList<>();
        int start = 0;
        for (int i = 0; i < content.length; i++) {
            if (content[i] == 0) {
                words.add(RawText.decode(content, start, i));
                start = i + 1;
            }
        }
        return words;
    }
}
