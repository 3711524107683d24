package dev.plinth.tools.util;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.cli.Console;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import dev.plinth.walio.peers.Launcher;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Kills a cluster, and follows the advice of {@code util recover}. */
class RecoverIT {
    private static final ByteString KEY = ByteString.copyFromUtf8("key");

    @TempDir private Path folder = Path.of("");

    private final List<ClusterNode> members = new ArrayList<>();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    private String recover(int code, String... words) {
        List<String> all = new ArrayList<>(List.of("recover", "--timeout=10ms"));
        all.addAll(List.of(words));
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        Console console = Console.of(InputStream.nullInputStream(), output, output);
        assertThat(UtilTool.run(new LinuxDisk(), new SystemClock(), folder, console, all))
                .as("%s", output)
                .isEqualTo(code);
        return output.toString(StandardCharsets.UTF_8);
    }

    /** The words of the first command in the advice that contains a text, without "plinth". */
    private static List<String> command(String advice, String text) {
        String line = advice.lines().filter(each -> each.contains(text)).findFirst().orElseThrow();
        return List.of(line.strip().substring("plinth ".length()).split(" ", -1));
    }

    @Test
    void stepsBringTheNewestDataBack() throws IOException, InterruptedException {
        for (String name : List.of("m1", "m2", "m3")) {
            members.add(ClusterNode.plinth(name, folder));
        }
        String cluster = ClusterNode.cluster(members);
        members.forEach(node -> node.start(cluster, "new", List.of()));
        members.forEach(node -> node.process().awaitReady());
        ClusterNode stale = members.getFirst();
        ClusterNode newest = members.get(1);
        stale.putPatiently(KEY, ByteString.copyFromUtf8("old"));
        assertThat(recover(1, "m1")).contains("m1 is in use; stop its member first");
        stale.process().kill();
        newest.putPatiently(KEY, ByteString.copyFromUtf8("new"));
        newest.process().kill();
        members.get(2).process().kill();

        assertThat(recover(0, "m1", "m2"))
                .contains("The newest is m2", "missing: m3", "Start m1, m2 as usual");
        assertThat(recover(1, "m2", "m2/member")).contains("m2/member is not the data directory");
        Files.write(folder.resolve("m3/member/snap/db"), new byte[1 << 16]);
        String advice = recover(0, "m3", "m2");
        assertThat(advice)
                .contains(
                        "m3 is damaged and left out",
                        "missing: m1, m3",
                        "plinth server FLAGS --data-dir m2 --force-new-cluster");

        newest.start(cluster, "new", List.of("--force-new-cluster")).process().awaitReady();
        newest.process().stop();
        newest.start(cluster, "new", List.of()).process().awaitReady();
        List<String> add = new ArrayList<>(List.of(Launcher.program().toString()));
        add.addAll(command(advice, "member add m1"));
        Process ctl = new ProcessBuilder(add).redirectErrorStream(true).start();
        String output = new String(ctl.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(ctl.waitFor()).as(output).isZero();
        Files.move(folder.resolve("m1"), folder.resolve("m1.old"));
        stale.start(
                command(advice, "EMPTY-DIRECTORY").getLast(),
                "existing",
                List.of("--autopilot", "--autopilot-interval=50ms", "--become-voter"));
        stale.process().awaitReady().awaitLine("this member is a voter");
        ClusterNode.assertSameHash(List.of(stale, newest));
        assertThat(
                        stale.keys()
                                .range(RangeRequest.newBuilder().setKey(KEY).build())
                                .getKvs(0)
                                .getValue()
                                .toStringUtf8())
                .isEqualTo("new");
    }
}
