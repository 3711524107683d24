package dev.plinth.launcher.repository;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how {@code .ci/release} continues, with cheap steps in a repository of their own. */
class StepsTest {
    private static final Path CI = Launcher.ofProject().resolveSibling(".ci");
    private static final String COMMIT =
            "git -c user.name=t -c user.email=t@example.com commit -q --allow-empty -m next";

    /** The second step runs what the variable SECOND says. */
    private static final String SCRIPT =
            """
            set -euo pipefail
            . "$CI_FOLDER/lib/common.sh"
            . "$CI_FOLDER/lib/steps.sh"
            all_steps=(first second third)
            prepare() { echo ran prepare; eval "${PREPARE:-}"; }
            first() { echo ran first; }
            second() { echo ran second; eval "${SECOND:-}"; }
            third() { echo ran third; }
            run_steps "$@"
            """;

    @TempDir Path dir;

    @BeforeEach
    void createRepository() throws IOException {
        Assumptions.assumeTrue(shell("command -v git").exitCode() == 0, "needs git");
        Files.writeString(dir.resolve("steps"), SCRIPT);
        Files.writeString(dir.resolve(".gitignore"), "target/\n");
        shell("git init -q && git add -A && " + COMMIT).succeeded();
    }

    @Test
    void onlyWhatHasNotPassedRunsAgain() {
        CommandRun failed = shell("SECOND=false bash steps");
        assertRan(failed, 1, "prepare", "first", "second", "third");
        String commit = shell("git rev-parse HEAD").stdout().substring(0, 12);
        assertThat(failed.stdout())
                .containsPattern("second +FAILED +\\d+ min \\d\\d s  " + commit)
                .contains("2 of 3 steps have passed on " + commit);
        assertRan(shell("bash steps --status"), 1);
        assertRan(shell("bash steps"), 0, "prepare", "second");
        assertRan(shell("bash steps"), 0);
        assertRan(shell("bash steps --status"), 0);
        assertRan(shell("bash steps --fresh third"), 0, "prepare", "third");
    }

    @Test
    void anInterruptedRunPrintsTheTableAndCanBeContinued() {
        // A process in the background ignores SIGINT, and so do its children.
        CommandRun stopped = shell("SECOND='kill -TERM $$' bash steps");
        assertRan(stopped, 143, "prepare", "first", "second");
        assertThat(stopped.stdout())
                .containsPattern("first +passed .*\nsecond +unfinished .*\nthird +not run");
        assertRan(shell("bash steps"), 0, "prepare", "second", "third");
    }

    @Test
    void aKilledFreshRunLeavesNoEarlierResult() {
        shell("bash steps").succeeded();
        assertRan(
                shell("SECOND='kill -KILL $$' bash steps --fresh"),
                137,
                "prepare",
                "first",
                "second");
        assertRan(shell("bash steps"), 0, "prepare", "second", "third");
    }

    @Test
    void aResultOfAnotherCommitDoesNotCount() {
        shell("bash steps && " + COMMIT).succeeded();
        assertThat(shell("bash steps --status").stdout()).contains("(does not count)", "0 of 3");
        assertRan(shell("bash steps first"), 0, "prepare", "first");
    }

    @Test
    void aResultOfACheckoutWithChangesDoesNotCount() {
        assertRan(shell("touch new && bash steps first"), 1, "prepare", "first");
        assertRan(shell("bash steps first"), 1, "prepare", "first");
        assertRan(shell("rm new && bash steps first"), 0, "prepare", "first");
        assertRan(shell("echo >>.gitignore && bash steps --status first"), 1);
    }

    @Test
    void noResultCountsAfterAChangeDuringTheRun() {
        assertThat(shell("SECOND='" + COMMIT + "' bash steps").exitCode()).isOne();
        assertThat(shell("bash steps --status").stdout()).contains("0 of 3");
        assertRan(
                shell("git reset -q --hard HEAD~ && bash steps"), 0, "prepare", "second", "third");
    }

    @Test
    void noStepRunsAfterAFailedPreparationOrAWrongArgument() {
        assertRan(shell("PREPARE=false bash steps"), 1, "prepare");
        assertRan(shell("bash steps first fourth"), 2);
        assertRan(shell("bash steps --status --fresh"), 2);
    }

    @Test
    void theHelpOfTheReleaseScriptNamesEveryStep() {
        String release = CI.resolve("release").toString();
        assertThat(CommandRun.of(release, "--help").succeeded().stdout())
                .contains(CommandRun.of(release, "--list").succeeded().stdout().lines().toList());
    }

    private static void assertRan(CommandRun run, int exitCode, String... steps) {
        assertThat(
                        run.stdout()
                                .lines()
                                .filter(line -> line.startsWith("ran "))
                                .map(line -> line.substring("ran ".length())))
                .as("%s", run)
                .containsExactly(steps);
        assertThat(run.exitCode()).as("%s", run).isEqualTo(exitCode);
    }

    /** A hook of git sets variables that would lead these commands to the project's repository. */
    private CommandRun shell(String commands) {
        String start =
                "unset \"${!GIT_@}\"; export GIT_CONFIG_GLOBAL=/dev/null; cd \"$0\" || exit; ";
        return CommandRun.of(
                List.of("bash", "-c", start + commands, dir.toString()),
                Map.of("CI_FOLDER", CI.toString()),
                "");
    }
}
