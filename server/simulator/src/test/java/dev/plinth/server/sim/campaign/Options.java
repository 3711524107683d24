package dev.plinth.server.sim.campaign;

import java.time.Duration;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * A command line. The methods throw {@link IllegalArgumentException} with a message for the user.
 *
 * @param words the arguments that are not options
 * @param values the value of each option, by its name with the dashes
 */
record Options(List<String> words, Map<String, String> values) {
    /** Takes both {@code --name value} and {@code --name=value}. */
    static Options parse(List<String> arguments) {
        Options options = new Options(new ArrayList<>(), new HashMap<>());
        for (Iterator<String> rest = arguments.iterator(); rest.hasNext(); ) {
            String word = rest.next();
            int equals = word.indexOf('=');
            if (!word.startsWith("--")) {
                options.words.add(word);
            } else if (equals > 0) {
                options.values.put(word.substring(0, equals), word.substring(equals + 1));
            } else if (rest.hasNext()) {
                options.values.put(word, rest.next());
            } else {
                throw new IllegalArgumentException(word + " needs a value");
            }
        }
        return options;
    }

    /** Refuses all other options, and more words than these. */
    void allow(int wordsMax, Set<String> names) {
        if (words.size() > wordsMax) {
            throw new IllegalArgumentException("unexpected argument " + words.get(wordsMax));
        }
        for (String name : values.keySet()) {
            if (!names.contains(name)) {
                throw new IllegalArgumentException("this command has no option " + name);
            }
        }
    }

    Optional<String> word(int index) {
        return words.stream().skip(index).findFirst();
    }

    Optional<String> text(String name) {
        return Optional.ofNullable(values.get(name));
    }

    Optional<Long> positive(String name) {
        Optional<Long> value = text(name).map(text -> number(name, text));
        if (value.orElse(1L) == 0) {
            throw new IllegalArgumentException(name + " must be at least 1");
        }
        return value;
    }

    static long number(String name, String text) {
        if (!text.matches("\\d{1,18}|" + Long.MAX_VALUE)) {
            throw new IllegalArgumentException(name + ": \"" + text + "\" is not a whole number");
        }
        return Long.parseLong(text);
    }

    static Duration time(String text) {
        try {
            Duration time = Duration.parse("PT" + text);
            if (time.isPositive() && time.toDays() < 10_000) {
                return time;
            }
        } catch (DateTimeParseException _) {
            // The same message as for a time that is out of range.
        }
        throw new IllegalArgumentException(
                "\"" + text + "\" is not a time such as 90s, 10m or 1h30m");
    }

    /** The simulators of a list of names with commas. */
    static List<Simulator> named(String names, List<Simulator> known) {
        return Arrays.stream(names.split(",", -1))
                .distinct()
                .map(name -> simulator(name, known))
                .toList();
    }

    static Simulator simulator(String name, List<Simulator> known) {
        for (Simulator simulator : known) {
            if (simulator.name().equals(name)) {
                return simulator;
            }
        }
        throw new IllegalArgumentException(
                "no simulator \"%s\"; there are %s"
                        .formatted(name, known.stream().map(Simulator::name).toList()));
    }
}
