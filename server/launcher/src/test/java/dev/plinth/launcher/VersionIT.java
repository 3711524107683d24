package dev.plinth.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Everything that names Plinth's version names the one in pom.xml. */
@Tag("main")
class VersionIT {
    private static final Path TOP = Launcher.ofProject().resolveSibling(".");

    private static String version = "";
    private static String tag = "";

    @BeforeAll
    static void readTheVersion() throws IOException {
        Matcher revision = Pattern.compile("<revision>(.+)</revision>").matcher(read("pom.xml"));
        assertThat(revision.find()).isTrue();
        version = revision.group(1);
        tag = output(TOP.resolve("server/dist/tag").toString()).strip();
    }

    private static String read(String file) throws IOException {
        return Files.readString(TOP.resolve(file));
    }

    private static String output(String... command) {
        return CommandRun.of(command).succeeded().stdout();
    }

    @Test
    void programPrintsIt() {
        assertThat(output(Launcher.program().toString(), "version"))
                .startsWith("Plinth " + version + "\n");
    }

    @Test
    void serverPrintsTheTagThatInstallersLookFor() {
        assertThat(output(Launcher.program().toString(), "server", "--version").lines())
                .hasSize(4)
                .contains("Git SHA: plinth-" + version + " (" + tag + ")");
    }

    @Test
    void chartAndSamplesFollow() throws IOException {
        assertThat(read("server/dist/helm/plinth/Chart.yaml").lines())
                .contains("version: " + version, "appVersion: " + tag);
        for (String sample : new String[] {"engines", "greeter"}) {
            assertThat(read("server/testing/samples/" + sample + "/pom.xml"))
                    .contains("<plinth.version>" + version + "<");
        }
    }

    @Test
    void manualFollows() throws IOException {
        assertThat(read("docs/libraries/README.md")).contains("<version>" + version + "<");
        assertThat(read("docs/libraries/testing.md")).contains("<version>" + version + "<");
        assertThat(read("docs/operate/install.md")).contains("`" + tag + "`");
        assertThat(read("docs/operate/kubernetes.md")).contains("imageTag: " + tag, "etcd:" + tag);
    }
}
