package dev.plinth.server.boot.takeover;

import dev.plinth.server.config.FlagSyntax;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.GoFlag;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Makes a wrong value for each flag, in a form that the flag's syntax accepts. */
final class WrongSettings {
    /** These do not replace the member's process. */
    private static final Set<String> OTHER_COMMANDS = Set.of("version", "check", "take-over");

    /** With the value 1, these rightly refuse the calls of the test's client. */
    private static final Set<String> LIMITS_OF_CLIENTS =
            Set.of("max-request-bytes", "quota-backend-bytes", "memory-budget-bytes");

    private WrongSettings() {}

    /**
     * Returns one or two arguments for each flag that has an effect of its own.
     *
     * @param absent a folder that does not exist
     */
    static List<String> all(Path absent) {
        List<String> arguments = new ArrayList<>();
        for (GoFlag flag : FlagTable.standard().all()) {
            if (!(flag.status() instanceof GoFlag.Status.Active)
                    || OTHER_COMMANDS.contains(flag.name())) {
                continue;
            }
            // A flag that creates its path must not make that of another flag valid.
            for (String value : values(flag, absent.resolve(flag.name()).resolve("file"))) {
                if (!value.equals("1") || !LIMITS_OF_CLIENTS.contains(flag.name())) {
                    arguments.add("--" + flag.name() + "=" + value);
                }
            }
        }
        return arguments;
    }

    private static List<String> values(GoFlag flag, Path absent) {
        return switch (flag.type()) {
            case FlagSyntax.Bool _ -> List.of(flag.defaultText().equals("true") ? "false" : "true");
            case FlagSyntax.WholeNumber number -> List.of("1", number.max().toString());
            case FlagSyntax.Duration _ -> List.of("1000h");
            case FlagSyntax.Choice choice -> List.of(choice.words().getLast());
            case FlagSyntax.Urls _ -> List.of("unix://" + absent);
            case FlagSyntax.Gates _ -> List.of("InitialCorruptCheck=true");
            case FlagSyntax.Text _, FlagSyntax.Words _ -> List.of(absent.toString());
        };
    }
}
