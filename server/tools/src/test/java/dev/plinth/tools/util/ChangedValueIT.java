package dev.plinth.tools.util;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Somebody replaces {@code balance=100} by {@code balance=900} in the file of a stopped member. */
class ChangedValueIT {
    private static final ByteString KEY = ByteString.copyFromUtf8("accounts/main");
    private static final RangeRequest GET =
            RangeRequest.newBuilder().setKey(KEY).setSerializable(true).build();

    @TempDir Path dir;
    private final List<ClusterNode> members = new ArrayList<>();

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    /** Starts members, and changes the value in the first one. */
    private ClusterNode changedMember(int count, List<String> flags) throws IOException {
        for (int i = 0; i < count; i++) {
            members.add(ClusterNode.plinth("m" + i, dir));
        }
        members.forEach(node -> node.start(ClusterNode.cluster(members), "new", flags));
        members.forEach(node -> node.process().awaitReady());
        ClusterNode first = members.getFirst();
        first.putPatiently(KEY, ByteString.copyFromUtf8("balance=100"));
        // With this much data, the next start loads the index and does not read the value.
        for (int i = 0; i < 70; i++) {
            first.putPatiently(
                    ByteString.copyFromUtf8("other/" + i), ByteString.copyFrom(new byte[1 << 20]));
        }
        first.process().stop();
        plinth("util", "verify", "--data-dir=" + dir.resolve("m0")).succeeded();
        String content = Files.readString(file(), StandardCharsets.ISO_8859_1);
        Files.writeString(
                file(), content.replace("balance=100", "balance=900"), StandardCharsets.ISO_8859_1);
        return first;
    }

    private Path file() {
        return dir.resolve("m0/member/snap/db");
    }

    private static CommandRun plinth(String... arguments) {
        return CommandRun.of(
                Stream.concat(Stream.of(Launcher.program().toString()), Stream.of(arguments))
                        .toArray(String[]::new));
    }

    private static void assertFails(CommandRun run, String... texts) {
        assertThat(run.exitCode()).isNotZero();
        assertThat(run.stdout() + run.stderr()).contains(texts);
    }

    @Test
    void toolsAndReadsNameTheDamageAndOtherKeysAreServed() throws IOException {
        ClusterNode member = changedMember(1, List.of());
        String place = file() + ": page ";

        assertFails(
                plinth("util", "verify", "--data-dir=" + dir.resolve("m0")),
                place,
                "accounts/main");
        assertFails(plinth("bolt", "check", file().toString()), "checksum mismatch");
        assertFails(plinth("util", "defrag", "--data-dir=" + dir.resolve("m0")), place);
        assertFails(
                plinth(
                        "util",
                        "migrate",
                        "--data-dir=" + dir.resolve("m0"),
                        "--target-version=3.6",
                        "--force"),
                place);
        assertFails(plinth("util", "hashkv", file().toString()), place);
        assertFails(plinth("util", "snapshot", "status", file().toString()), "checksum mismatch");
        assertFails(plinth("dump-db", "hash", file().toString()), "checksum mismatch");
        assertCopiesFailOrWarn(place);

        member.startAgain().process().awaitReady();
        String endpoint = "--endpoints=" + member.endpoint();
        assertFails(plinth("ctl", endpoint, "get", "accounts/main"), place, "checksum mismatch");
        assertFails(
                plinth("ctl", endpoint, "snapshot", "save", dir.resolve("copy").toString()), place);
        member.process().awaitLine("accounts/main");
        assertThat(plinth("ctl", endpoint, "get", "other/50").succeeded().stdout())
                .startsWith("other/50");
    }

    private void assertCopiesFailOrWarn(String place) throws IOException {
        Path output = dir.resolve("output");
        Path restored = dir.resolve("restored");
        Path renamed = Files.copy(file(), file().resolveSibling("db.before"));
        for (Path source : List.of(file(), renamed)) {
            assertFails(
                    plinth(
                            "util",
                            "snapshot",
                            "restore",
                            source.toString(),
                            "--skip-hash-check",
                            "--data-dir=" + restored),
                    source + ": page ");
            assertThat(restored.toFile().list()).containsExactly("restore.unfinished");
        }
        assertFails(plinth("bolt", "compact", "-o", output.toString(), file().toString()), place);
        assertThat(output).doesNotExist();
        assertThat(
                        plinth(
                                        "bolt",
                                        "surgery",
                                        "freelist",
                                        "abandon",
                                        file().toString(),
                                        "--output=" + output)
                                .succeeded()
                                .stderr())
                .contains(place);
        assertThat(plinth("bolt", "inspect", file().toString()).succeeded().stderr())
                .contains(place);
    }

    @Test
    void verifySaysIfThereAreNoChecksums() throws IOException {
        changedMember(1, List.of());
        Files.deleteIfExists(file().resolveSibling("db.sums.0"));
        Files.deleteIfExists(file().resolveSibling("db.sums.1"));
        assertThat(plinth("util", "verify", "--data-dir=" + dir.resolve("m0")).succeeded().stderr())
                .contains("has no checksums");
    }

    @Test
    void failedReadStartsARepair() throws IOException {
        ClusterNode member = changedMember(3, List.of("--auto-repair"));
        member.startAgain().process().awaitReady();

        assertThatThrownBy(() -> member.keys().range(GET))
                .hasMessageContaining("checksum mismatch");

        member.process().awaitStartLine("the repaired member has its vote again");
        ClusterNode.assertSameHash(members);
        assertThat(member.keys().range(GET).getKvs(0).getValue().toStringUtf8())
                .isEqualTo("balance=100");
    }
}
