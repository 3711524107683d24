package dev.plinth.launcher.manual;

import static dev.plinth.launcher.manual.Page.code;

import dev.plinth.server.config.FeatureGates;
import dev.plinth.server.config.FlagSyntax;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.GoFlag;
import java.util.Locale;
import java.util.function.Predicate;

/** The flags of the server, from the table that also makes its help text. */
final class FlagPage {
    private FlagPage() {}

    static String text() {
        Page page = new Page("Flags of the server");
        page.paragraph(
                """
                These are the flags of `plinth server`. A variable can set each of them: `ETCD_DATA_DIR` sets `--data-dir`,
                and so on. With `--config-file`, all other flags and variables are ignored. The flags of the other programs
                are with their [commands](commands.md).
                """);
        page.heading("Flags that only Plinth has");
        flags(page, flag -> flag.group() == GoFlag.Group.PLINTH);
        page.heading("Flags of etcd 3.7");
        page.paragraph("[A few of them differ](../compatibility.md#server) from etcd's.");
        flags(page, flag -> flag.group() != GoFlag.Group.PLINTH && !isOld(flag));
        page.heading("Feature gates");
        page.paragraph("Set them like this: `--feature-gates=InitialCorruptCheck=true`.");
        page.table("gate", "default", "stage");
        for (FeatureGates.Gate gate : FeatureGates.Gate.values()) {
            page.row(
                    code(gate.label),
                    code(String.valueOf(gate.isOnByDefault)),
                    gate.stage.name().toLowerCase(Locale.ROOT));
        }
        page.heading("Flags of older versions of etcd").table("flag", "what it does now");
        FlagTable.standard().all().stream()
                .filter(FlagPage::isOld)
                .forEach(flag -> page.row(code("--" + flag.name()), meaning(flag)));
        return page.toString();
    }

    private static boolean isOld(GoFlag flag) {
        return flag.group() == GoFlag.Group.HIDDEN;
    }

    private static void flags(Page page, Predicate<GoFlag> isWanted) {
        page.table("flag", "default", "meaning");
        FlagTable.standard().all().stream()
                .filter(isWanted)
                .forEach(flag ->
                        page.row(
                                code("--" + flag.name()),
                                code(flag.defaultText()),
                                meaning(flag) + values(flag)));
    }

    private static String meaning(GoFlag flag) {
        return switch (flag.status()) {
            case GoFlag.Status.Active() ->
                    isOld(flag)
                            ? "See [the differences](../compatibility.md#server)."
                            : flag.help();
            case GoFlag.Status.Inert(String instead) ->
                    (flag.help() + " Accepted without effect: " + instead + ".").strip();
            case GoFlag.Status.Ignored() -> "Ignored.";
            case GoFlag.Status.Alias(String current) -> "Sets `--" + current + "`.";
            case GoFlag.Status.GateAlias(String gate) -> "Sets the gate `" + gate + "`.";
        };
    }

    private static String values(GoFlag flag) {
        return flag.type() instanceof FlagSyntax.Choice choice
                ? " Values: "
                        + code(choice.words().stream().filter(word -> !word.isEmpty()).toList())
                        + "."
                : "";
    }
}
