package dev.plinth.tools.diagnostics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.LoopDisk;
import dev.plinth.server.harness.SteadyWriter;
import dev.plinth.server.process.single.Browser;
import dev.plinth.walio.peers.Launcher;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What {@code plinth ctl console} shows at a healthy member while another one is in trouble. */
class ConsoleDiskIT {
    private static final int WIDTH = 1280;
    private static final int HEIGHT = 900;
    private static final String ALARMS = "document.getElementById('alarms').textContent";
    private static final String VERDICT = "document.getElementById('verdict').textContent";

    @TempDir Path dir;

    @Test
    void firstScreenNamesTheMemberWhoseDiskStallsOrThatIsGone() throws Exception {
        try (Browser browser = Browser.start(dir.resolve("profile"));
                LoopDisk disk = LoopDisk.mount(dir, "disk");
                ClusterNode first = ClusterNode.plinth("m1", dir);
                ClusterNode second = ClusterNode.plinth("m2", dir);
                ClusterNode sick = ClusterNode.plinth("m3", disk.folder())) {
            List<ClusterNode> nodes = List.of(first, second, sick);
            nodes.forEach(node ->
                    node.start(ClusterNode.cluster(nodes), "new", List.of("--warm-up=false")));
            nodes.forEach(node -> node.process().awaitReady());
            Process relay =
                    new ProcessBuilder(
                                    Launcher.program().toString(),
                                    "ctl",
                                    "console",
                                    "--endpoints=" + first.endpoint())
                            .start();
            try (SteadyWriter _ = new SteadyWriter(List.of(first))) {
                browser.look(WIDTH, HEIGHT, /* isPhone= */ false, /* isDark= */ false);
                browser.open(String.valueOf(relay.inputReader(UTF_8).readLine()));
                browser.await(VERDICT + " === 'Healthy'");
                assertThat(browser.text("document.querySelector('header').innerText"))
                        .contains("m1");

                disk.freeze();
                browser.await(ALARMS + ".match(/^The disk of m3 .* stalls.*no spare member/)");
                assertThat(browser.text(VERDICT)).isEqualTo("Healthy, but another member is not");
                String row = "document.querySelector('#members tbody tr:last-child')";
                assertThat(browser.text(row + ".textContent")).startsWith("m3").contains("stalls");
                assertThat(browser.evaluate(row + ".getBoundingClientRect().bottom").getAsInt())
                        .isLessThan(HEIGHT);
                browser.await("document.getElementById('latency').textContent.includes('max ≤')");
                disk.thaw();

                sick.process().kill();
                browser.await(ALARMS + ".startsWith('m3 is not reached')");
                assertThat(browser.complaints()).noneMatch(one -> one.contains("exception"));
            } finally {
                disk.thaw();
                relay.destroyForcibly().waitFor();
            }
        }
    }
}
