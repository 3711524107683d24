package dev.plinth.walio.check;

import java.util.List;
import java.util.Optional;

/**
 * One line of {@code /proc/self/mountinfo}.
 *
 * @param major major device number; 0 for file systems that are not on a single block device
 * @param mountPoint where it is mounted, unescaped
 * @param type name of the file system, as the kernel spells it
 * @param source device or other source, unescaped
 * @param options options of both the mount and the file system
 */
public record Mount(
        int major, int minor, String mountPoint, String type, String source, List<String> options) {
    public Mount {
        options = List.copyOf(options);
    }

    /**
     * Whether exactly this option is set. The argument is {@code name} or {@code name=value}, as
     * the mount table has it.
     */
    public boolean hasOption(String option) {
        return options.contains(option);
    }

    /** The value of the option {@code name=value} with this name; empty if there is none. */
    public Optional<String> optionValue(String name) {
        String prefix = name + "=";
        return options.stream()
                .filter(option -> option.startsWith(prefix))
                .map(option -> option.substring(prefix.length()))
                .findFirst();
    }
}
