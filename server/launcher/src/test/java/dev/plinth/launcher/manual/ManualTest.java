package dev.plinth.launcher.manual;

import static dev.plinth.server.harness.Checkout.TOP;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that the manual and the programs agree where one names the other. */
class ManualTest {
    private static final String GENERATED =
            "docs/reference/(api|commands|flags|limits|metrics)\\.md";
    private static final String WRITTEN = "README\\.md|(?!" + GENERATED + ")docs/.*\\.md";

    /** A page, perhaps with a heading in quotes before it, as messages and comments name it. */
    private static final Pattern POINTER =
            Pattern.compile("(?:\\\\?\"([A-Z][\\w ]+)\\\\?\" in )?(docs/[\\w/-]+\\.md)");

    /** What released programs and their alert rules name. These pages stay, if only to point on. */
    private static final String RELEASED =
            """
            "Damaged files" in docs/operations.md, "Lost volumes" in docs/helm.md, docs/hardware.md,
            docs/scale.md, docs/monitoring.md, docs/contributing.md,
            "Older members" in docs/operate/keyspaces.md, "Upgrades" in docs/operate/helm.md,
            "Lost volumes" in docs/operate/helm.md, "With the Helm chart" in docs/operate/disaster.md,
            "Damaged files" in docs/operate/troubleshooting.md,
            "Members with different keys" in docs/operate/troubleshooting.md
            """;

    /** Options that the reference leaves out: those of other programs, and the help. */
    private static final Set<String> FOREIGN_FLAGS =
            Set.of(
                    "--build-arg",
                    "--cascade",
                    "--enable-native-access",
                    "--etcd-servers",
                    "--grace-period",
                    "--help",
                    "--reuse-values");

    @Test
    void pagesThatReleasedVersionsNameExist() {
        assertThat(deadPointers(RELEASED)).isEmpty();
    }

    @Test
    void pagesThatTheSourcesNameExist() throws IOException {
        List<String> dead = new ArrayList<>();
        for (Path file :
                Checkout.files(
                        "plinth|.*pom\\.xml|\\.ci/.*|.*/src/main/.*\\.(java|sh|js)|server/(dist/helm/.*|launcher/[^/]*)|docs/monitoring/.*")) {
            deadPointers(Checkout.code(file)).forEach(pointer -> dead.add(file + ": " + pointer));
        }
        assertThat(dead).isEmpty();
    }

    @Test
    void missingPagesAndHeadingsAreNoticed() {
        assertThat(
                        deadPointers(
                                "see \\\"No such heading\\\" in docs/hardware.md, or docs/"
                                        + "none.md"))
                .hasSize(2);
    }

    @Test
    void messagesInTroubleshootingAreThoseOfTheServer() throws IOException {
        String code =
                Checkout.files("server/.*/src/main/.*\\.java").stream()
                        .map(Checkout::code)
                        .collect(Collectors.joining());
        List<String> messages =
                found("(?m)^\\| (`[^|]*)\\|", text("docs/operate/troubleshooting\\.md"))
                        .flatMap(cell -> found("`([^`]+)`", cell))
                        .toList();
        assertThat(messages).hasSizeGreaterThan(25);
        assertThat(messages.stream().filter(message -> !code.contains(message))).isEmpty();
    }

    @Test
    void flagsAndMetricsInTheTextAreInTheReference() throws IOException {
        String name = "((?:-?-[a-z]+[0-9]*)+|(?:plinth|etcd)_[a-z_]+)";
        Set<String> known = found(name, text(GENERATED)).collect(Collectors.toSet());
        assertThat(
                        found("`" + name + "[`= {]", text(WRITTEN))
                                .filter(each -> each.startsWith("--") || each.contains("_"))
                                .filter(each ->
                                        !known.contains(each) && !FOREIGN_FLAGS.contains(each)))
                .isEmpty();
    }

    private static List<String> deadPointers(String text) {
        return POINTER.matcher(text)
                .results()
                .filter(pointer -> {
                    Path page = TOP.resolve(pointer.group(2));
                    return !Files.exists(page)
                            || (pointer.group(1) != null
                                    && !Checkout.text(page)
                                            .contains("# " + pointer.group(1) + "\n"));
                })
                .map(pointer -> pointer.group())
                .toList();
    }

    private static String text(String files) throws IOException {
        return Checkout.files(files).stream().map(Checkout::text).collect(Collectors.joining("\n"));
    }

    private static Stream<String> found(String pattern, String text) {
        return Pattern.compile(pattern).matcher(text).results().map(match -> match.group(1));
    }
}
