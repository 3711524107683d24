package dev.plinth.bolt;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class LockedFileTest {
    @TempDir private Path folder = Path.of("");

    /**
     * The process that has the file open closes it as soon as the operator has seen the message.
     */
    @Test
    @Timeout(60)
    void tellsTheOperatorThatItWaitsForALock() {
        Database member = Database.open(new LinuxDisk(), folder.resolve("db"), Options.defaults());
        List<String> told = new ArrayList<>();
        PrintStream errors =
                new PrintStream(new ByteArrayOutputStream(), false, StandardCharsets.UTF_8) {
                    @Override
                    public void println(String line) {
                        told.add(line);
                        member.close();
                    }
                };
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        BoltContext context =
                new BoltContext(
                        new LinuxDisk(),
                        folder,
                        folder,
                        new PrintStream(out, false, StandardCharsets.UTF_8),
                        errors,
                        new SystemClock(),
                        new SplittableRandom(1));
        assertThat(BoltTool.run(context, List.of("check", "db"))).isZero();
        assertThat(told).singleElement().asString().contains("locked by another process");
        assertThat(out.toString(StandardCharsets.UTF_8)).isEqualTo("OK\n");
    }
}
