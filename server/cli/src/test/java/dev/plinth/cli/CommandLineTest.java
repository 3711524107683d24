package dev.plinth.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CommandLineTest {
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();
    private final Console console = Console.of(InputStream.nullInputStream(), out, err);

    private int run(String... words) {
        Command show =
                new Command("show <name>", "Shows")
                        .flags(
                                Flag.number("limit", 3, "how many"),
                                Flag.bool("all", "everything").withShorthand("a"),
                                Flag.texts("list", "x", "texts"))
                        .does(flags ->
                                console.println(
                                        "%s limit=%d all=%s list=%s format=%s separator=%d"
                                                .formatted(
                                                        flags.arguments(),
                                                        flags.number("limit"),
                                                        flags.isOn("all"),
                                                        flags.texts("list"),
                                                        flags.text("format"),
                                                        flags.argumentsBeforeSeparator())));
        Command root =
                new Command("tool", "A tool")
                        .inheritableFlags(
                                List.of(Flag.text("format", "plain", "how").withShorthand("w")))
                        .add(
                                show,
                                new Command("shake", "Shakes").does(_ -> {}),
                                choose(),
                                new Command("group", "Group").add(show));
        return new CommandLine(root, console, false).execute(List.of(words));
    }

    private Command choose() {
        Command root = new Command("own", "Has rules of its own").ownFlagsOnly().strict();
        return root.add(
                new Command("choose", "Chooses")
                        .flags(
                                Flag.counts("sizes", "1,2", "numbers"),
                                Flag.texts("shapes", "round", "shapes"),
                                Flag.repeated("run", "a command"))
                        .does(flags ->
                                console.println(
                                        "%s %s %s"
                                                .formatted(
                                                        flags.counts("sizes", 1, 9),
                                                        flags.choices(
                                                                "shapes",
                                                                Shape.values(),
                                                                Shape::name),
                                                        flags.occurrences("run")))),
                new HelpCommand(root, console).command());
    }

    private enum Shape {
        ROUND,
        SQUARE
    }

    private String out() {
        return out.toString(StandardCharsets.UTF_8);
    }

    private String err() {
        return err.toString(StandardCharsets.UTF_8);
    }

    /** {@code docker --env-file} passes on lists in this form. */
    @Test
    void listsMayBeQuoted() {
        assertThat(run("show", "--list", "\"http://a:1\",\"b,\"\"c\",d")).isZero();
        assertThat(out()).contains("list=[http://a:1, b,\"c, d]");
    }

    @Test
    void reportsMisplacedQuotes() {
        assertThat(run("show", "--list", "a\"b")).isNotZero();
        assertThat(err())
                .contains(
                        "invalid argument \"a\\\"b\" for \"--list\" flag: parse error on line 1,"
                                + " column 2: bare \" in non-quoted-field");
        assertThat(run("show", "--list", "\"a\"b")).isNotZero();
        assertThat(err()).contains("column 3: extraneous or missing \" in quoted-field");
    }

    @Test
    void flagsAndArgumentsMayBeInAnyOrder() {
        assertThat(
                        run(
                                "-w",
                                "json",
                                "show",
                                "a",
                                "--limit=7",
                                "b",
                                "-a",
                                "--list",
                                "p, q",
                                "--",
                                "-x"))
                .isZero();
        assertThat(out())
                .isEqualTo("[a, b, -x] limit=7 all=true list=[p, q] format=json separator=2\n");
    }

    @Test
    void flagsOfACommandMayPrecedeItsName() {
        assertThat(run("--limit", "7", "show", "a")).isZero();
        assertThat(run("group", "--list", "p", "show", "a")).isZero();
        assertThat(run("--all", "show", "a")).isZero();
        assertThat(run("-", "show")).isZero();
        assertThat(out())
                .isEqualTo(
                        """
                        [a] limit=7 all=false list=[x] format=plain separator=-1
                        [a] limit=3 all=false list=[p] format=plain separator=-1
                        [a] limit=3 all=true list=[x] format=plain separator=-1
                        [-] limit=3 all=false list=[x] format=plain separator=-1
                        """);
        assertThat(run("--limit", "7", "nothing")).isEqualTo(1);
        assertThat(err()).contains("unknown command \"nothing\" for \"tool\"");
    }

    @Test
    void uniquePrefixesOfNamesAreEnough() {
        assertThat(run("sho", "-wjson")).isZero();
        assertThat(out()).contains("format=json");
        assertThat(run("sh")).isEqualTo(1);
        assertThat(err()).contains("unknown command \"sh\" for \"tool\"");
    }

    @Test
    void suggestsACommandAfterATypingError() {
        assertThat(run("shwo")).isEqualTo(1);
        assertThat(err())
                .isEqualTo(
                        """
                        Error: unknown command "shwo" for "tool"

                        Did you mean this?
                        \tshow

                        Run 'tool --help' for usage.
                        """);
    }

    @Test
    void printsTheErrorBeforeTheUsage() {
        assertThat(run("show", "--limit", "x")).isEqualTo(1);
        assertThat(err())
                .startsWith(
                        "Error: invalid argument \"x\" for \"--limit\" flag: strconv.ParseInt:"
                                + " parsing \"x\": invalid syntax\nUsage:\n  tool show <name>");
        assertThat(out()).isEmpty();
    }

    @Test
    void listsMayBeRepeatedAndChoicesHaveNoCase() {
        assertThat(run("own", "choose")).isZero();
        assertThat(
                        run(
                                "own",
                                "choose",
                                "--sizes=3,04",
                                "--sizes",
                                "5",
                                "--shapes",
                                "square,Round",
                                "--run",
                                "a=b,c",
                                "--run=d"))
                .isZero();
        assertThat(out()).isEqualTo("[1, 2] [ROUND] []\n[3, 4, 5] [SQUARE, ROUND] [a=b,c, d]\n");
    }

    @Test
    void aWrongValueIsExplained() {
        assertThat(run("own", "choose", "--sizes", "1,x")).isEqualTo(2);
        assertThat(err()).startsWith("Error: invalid argument \"1,x\" for \"--sizes\" flag: ");
        err.reset();
        assertThat(run("own", "choose", "--sizes", "1,10")).isEqualTo(2);
        assertThat(err())
                .startsWith(
                        "Error: invalid argument \"10\" for \"--sizes\" flag: expected 1 to 9\n");
        err.reset();
        assertThat(run("own", "choose", "--shapes", "flat")).isEqualTo(2);
        assertThat(err())
                .startsWith(
                        "Error: invalid argument \"flat\" for \"--shapes\" flag: expected one of"
                                + " ROUND, SQUARE\n");
        assertThat(run("own", "choose", "--shapes", "")).isEqualTo(2);
    }

    @Test
    void strictCommandsEndWith2AfterWrongUsage() {
        assertThat(run("own")).isEqualTo(2);
        assertThat(err()).startsWith("Error: a command is missing\nUsage:\n  tool own [command]\n");
        assertThat(run("own", "help", "nothing")).isEqualTo(2);
        assertThat(run("own", "choose", "--nothing")).isEqualTo(2);
        assertThat(run("own", "help", "choose")).isZero();
    }

    @Test
    void aCommandCanRefuseTheFlagsOfItsParents() {
        assertThat(run("own", "choose", "--format", "json")).isEqualTo(2);
        assertThat(err()).startsWith("Error: unknown flag: --format\n");
        assertThat(run("own", "choose", "--help")).isZero();
        assertThat(out()).contains("--shapes").doesNotContain("--format");
    }

    @Test
    void commandWithSubcommandsPrintsItsHelp() {
        assertThat(run("group")).isZero();
        assertThat(out()).startsWith("Group\n\nUsage:\n  tool group [command]\n");
        assertThat(out()).contains("-w, --format string   how (default \"plain\")");
    }

    @ParameterizedTest
    @CsvSource({
        "Broken pipe, 141, ''",
        "No space left on device, 1, 'Error: standard output: No space left on device'"
    })
    void outputThatFailsEndsACommandWithoutAStackTrace(String cause, int code, String message) {
        OutputStream failing =
                new OutputStream() {
                    @Override
                    public void write(int b) throws IOException {
                        throw new IOException(cause);
                    }
                };
        Console broken = Console.of(InputStream.nullInputStream(), failing, err);
        Command tool = new Command("tool", "").does(_ -> broken.println("result"));
        assertThat(new CommandLine(tool, broken, false).execute(List.of())).isEqualTo(code);
        assertThat(err.toString(StandardCharsets.UTF_8).strip()).isEqualTo(message);
    }
}
