package dev.plinth.server.boot.discovery;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The domains of {@code resolv.conf} that complete a short name, with Go's rules. The C library
 * applies these domains to host names, but the JDK does not apply them to lookups of SRV records.
 *
 * @param domains without a final dot
 * @param ndots from {@code options ndots:N}: a name with at least this many dots is first tried as
 *     it is
 */
record SearchList(List<String> domains, int ndots) {
    private static final int DOTS_MAX = 15;
    private static final int NAME_LENGTH_MAX = 253;

    static SearchList ofSystem() {
        return parse(read("/etc/resolv.conf"), read("/proc/sys/kernel/hostname").strip());
    }

    private static String read(String file) {
        try {
            return Files.readString(Path.of(file), ISO_8859_1);
        } catch (IOException _) {
            return "";
        }
    }

    /**
     * Parses the text of {@code resolv.conf}. The last {@code search} or {@code domain} line
     * counts. Without such a line, the domain of the host's own name is used.
     */
    static SearchList parse(String settings, String hostName) {
        List<String> domains = List.of();
        int ndots = 1;
        for (String line : settings.lines().toList()) {
            List<String> words = List.of(line.strip().split("\\s+"));
            List<String> values = words.subList(1, words.size());
            switch (words.getFirst()) {
                case "search" -> domains = values;
                case "domain" -> domains = values.isEmpty() ? domains : values.subList(0, 1);
                case "options" -> {
                    for (String option : values) {
                        if (option.matches("ndots:\\d{1,9}")) {
                            ndots = Math.min(DOTS_MAX, Integer.parseInt(option.split(":")[1]));
                        }
                    }
                }
                default -> {}
            }
        }
        if (domains.isEmpty() && hostName.contains(".")) {
            domains = List.of(hostName.substring(hostName.indexOf('.') + 1));
        }
        return new SearchList(
                domains.stream()
                        .map(domain -> domain.replaceFirst("\\.$", ""))
                        .filter(domain -> !domain.isEmpty())
                        .toList(),
                ndots);
    }

    /** The names to ask for, in this order. A name with a final dot is complete. */
    List<String> candidateNames(String name) {
        if (name.endsWith(".")) {
            return List.of(name);
        }
        List<String> names = new ArrayList<>();
        for (String domain : domains) {
            if (name.length() + 1 + domain.length() <= NAME_LENGTH_MAX) {
                names.add(name + "." + domain);
            }
        }
        boolean triesBareNameFirst = name.chars().filter(c -> c == '.').count() >= ndots;
        names.add(triesBareNameFirst ? 0 : names.size(), name);
        return names;
    }
}
