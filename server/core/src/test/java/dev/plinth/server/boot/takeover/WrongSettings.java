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
    private static final Set<String> OTHER_COMMANDS =
            Set.of("version", "check", "take-over", "data-dir");

    /** The purpose of these is to refuse calls, so the test's client could not tell a failure. */
    private static final Set<String> LIMITS_OF_CLIENTS =
            Set.of("max-request-bytes", "quota-backend-bytes", "memory-budget-bytes");

    private WrongSettings() {}

    /**
     * Returns one or two arguments for each flag.
     *
     * @param absent a path whose folder does not exist
     */
    static List<String> all(Path absent) {
        List<String> arguments = new ArrayList<>();
        for (GoFlag flag : FlagTable.standard().all()) {
            if (flag.status() instanceof GoFlag.Status.Active
                    && !OTHER_COMMANDS.contains(flag.name())
                    && !LIMITS_OF_CLIENTS.contains(flag.name())) {
                values(flag, absent)
                        .forEach(value -> arguments.add("--" + flag.name() + "=" + value));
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
