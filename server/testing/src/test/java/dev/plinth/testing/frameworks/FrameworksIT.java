package dev.plinth.testing.frameworks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import dev.plinth.server.config.Build;
import dev.plinth.testing.frameworks.Project.Form;
import dev.plinth.walio.peers.Sizes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * Builds a Maven project for each {@link Framework}, each form of plinth-testing and both orders of
 * the dependencies. With the form that the manual prints, the project's test passes and its other
 * jars stay the same. With the plain jar, the test passes or its error names the versions.
 *
 * <p>The slice is one project with a shaded jar, chosen by the commit's hash. {@code
 * -Dplinth.projects=REGEX} chooses projects by name instead, such as {@code jetcd-plain-last}.
 */
class FrameworksIT {
    private static final String CHOSEN = System.getProperty("plinth.projects", Sizes.of("", ".*"));
    private static final Duration LIMIT = Duration.ofMinutes(30);
    private static final Pattern FAILED = Pattern.compile("<(error|failure)\\b");
    private static final Pattern EXPLAINED =
            Pattern.compile(
                    "plinth-testing needs [A-Za-z][^(]+ \\d\\S+ \\(the project has (\\d[^ )]+)"
                            + ".*?classifier");

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path folder = Path.of("");

    @TestFactory
    Stream<DynamicTest> serverWorksInOtherProjects() throws Exception {
        boolean isSlice = CHOSEN.isEmpty();
        List<Project> projects =
                isSlice ? slice() : all().filter(each -> each.name().matches(CHOSEN)).toList();
        assertThat(projects).isNotEmpty();
        Stream<Project> controls =
                projects.stream().map(Project::framework).distinct().map(Project::control);
        try (Maven maven = new Maven(folder)) {
            boolean hasRun = maven.test(Stream.concat(controls, projects.stream()).toList(), LIMIT);
            System.out.println(maven.output());
            assertThat(hasRun).as(maven.output()).isTrue();
        }
        return projects.stream().map(each -> dynamicTest(each.name(), () -> check(each)));
    }

    private static Stream<Project> all() {
        return Framework.ALL.stream().flatMap(framework -> Project.variants(framework).stream());
    }

    private static List<Project> slice() {
        List<Project> quick =
                all().filter(each -> each.form() == Form.SHADED && !each.framework().isSlow())
                        .toList();
        var random = new SplittableRandom(Build.OWN.commit().hashCode());
        return List.of(quick.get(random.nextInt(quick.size())));
    }

    private void check(Project project) throws IOException {
        String report = Files.readString(project.report(folder));
        String results = project.name() + ": " + report.substring(report.indexOf("</properties>"));
        assertThat(results).contains("<testcase");
        List<String> jars = project.jars(folder);
        if (project.form() == Form.SHADED) {
            assertThat(results).doesNotContainPattern(FAILED).doesNotContain("<skipped");
            List<String> expected =
                    new ArrayList<>(Project.control(project.framework()).jars(folder));
            expected.add(Artefacts.jar(project.framework().classifier()).getFileName().toString());
            assertThat(jars).as(project.name()).containsExactlyInAnyOrderElementsOf(expected);
        } else if (FAILED.matcher(results).find()) {
            Matcher error = EXPLAINED.matcher(results);
            assertThat(error.find()).as(results).isTrue();
            assertThat(jars).as(results).anyMatch(jar -> jar.contains("-" + error.group(1)));
            System.out.println(project.name() + ": " + error.group());
        }
    }
}
