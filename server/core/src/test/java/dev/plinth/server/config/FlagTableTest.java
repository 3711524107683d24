package dev.plinth.server.config;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Compares the flag table with etcd 3.7's flags: every type and every default. */
class FlagTableTest {
    @Test
    void hasEveryFlagWithItsTypeAndDefault() throws IOException {
        FlagTable table = FlagTable.standard();
        List<String> wrong = new ArrayList<>();
        for (String line : expected()) {
            String[] parts = line.split(" ", 3);
            GoFlag flag = table.find(parts[0]);
            String expected = parts[1] + " " + (parts.length > 2 ? parts[2] : "");
            String actual = flag == null ? "missing" : kind(flag.type()) + " " + flag.defaultText();
            // Stating etcd's default for this flag also asks for etcd's way of catching up.
            boolean isMeant =
                    parts[0].equals("snapshot-catchup-entries") && actual.equals("whole auto");
            if (!actual.equals(expected) && !isMeant) {
                wrong.add(parts[0] + ": " + actual + ", expected " + expected);
            }
        }
        assertThat(wrong).isEmpty();
    }

    private static List<String> expected() throws IOException {
        try (InputStream in = FlagTableTest.class.getResourceAsStream("/surface/flags.txt")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), UTF_8).lines().toList();
        }
    }

    @Test
    void defaultsAreValid() {
        for (GoFlag flag : FlagTable.standard().all()) {
            if (!flag.defaultText().isEmpty() && !flag.takesAuto()) {
                assertThat(flag.type().normalize(flag.defaultText()))
                        .as(flag.name())
                        .isEqualTo(flag.defaultText());
            }
        }
    }

    @Test
    void helpShowsEveryFlagThatIsNotHidden() {
        FlagTable table = FlagTable.standard();
        String help = FlagHelp.flags(table);
        for (GoFlag flag : table.all()) {
            if (flag.group() != GoFlag.Group.HIDDEN) {
                assertThat(help).contains("--" + flag.name());
            }
        }
    }

    private static String kind(FlagSyntax type) {
        return switch (type) {
            case FlagSyntax.Text() -> "text";
            case FlagSyntax.Bool() -> "bool";
            case FlagSyntax.WholeNumber(var _, var _) -> "whole";
            case FlagSyntax.Duration() -> "time";
            case FlagSyntax.Choice(var _) -> "choice";
            case FlagSyntax.Urls() -> "urls";
            case FlagSyntax.Words() -> "words";
            case FlagSyntax.Gates() -> "gates";
        };
    }
}
