package dev.plinth.nativebench.measure;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.walio.check.LinuxSystemView;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Makes complete but very short runs on this machine's disk. Does not check the figures. */
@Timeout(60)
@Tag("slow")
class BenchTest {
    @TempDir Path directory;

    private final Disk disk = new LinuxDisk();
    private final Clock clock = new SystemClock();
    private final List<Double> progress = new ArrayList<>();

    private BenchOptions options(int seconds, List<Integer> depths, Interference... interferences) {
        return new BenchOptions(
                directory,
                directory,
                seconds,
                List.of(4096),
                depths,
                List.of(interferences),
                Arrays.asList(WritePath.values()),
                BenchOptions.FILE_BYTES_MIN,
                1);
    }

    private BenchResult run(BenchOptions options) throws IOException {
        Bench bench =
                new Bench(
                        disk,
                        clock,
                        new LinuxSystemView(disk),
                        (share, what) -> progress.add(share),
                        options);
        Path work = directory.resolve("work");
        return bench.run(work, work, "this machine");
    }

    @Test
    void measuresEveryPathAndDeletesItsFiles() throws IOException {
        BenchResult result =
                run(options(2, List.of(1, 3), Interference.NONE, Interference.DATABASE));
        assertThat(result.loads()).hasSize(4);
        for (DiskLoad load : result.loads()) {
            for (Cell cell : result.cells(load)) {
                assertThat(cell.count()).as("%s %s", cell.writePath(), load).isPositive();
                assertThat(cell.points()).isNotEmpty();
                assertThat(cell.percentileNanos(50)).isPositive();
            }
        }
        assertThat(result.cell(WritePath.FALLOCATE, result.baseLoad())).isPresent();
        assertThat(result.zeroFillBytesPerSecond()).isPositive();
        assertThat(progress).isSorted().allMatch(share -> share >= 0 && share <= 1);
        assertThat(directory).isEmptyDirectory();
    }

    /** The native loop has only one writer. */
    @Test
    void endsWhenNoMethodSupportsTheLoad() throws IOException {
        BenchOptions options =
                new BenchOptions(
                        directory,
                        directory,
                        1,
                        List.of(4096),
                        List.of(8),
                        List.of(Interference.NONE),
                        List.of(WritePath.NATIVE_LOOP),
                        BenchOptions.FILE_BYTES_MIN,
                        1);
        BenchResult result = run(options);
        assertThat(result.cells()).isEmpty();
        assertThat(result.baseLoad()).isEqualTo(new DiskLoad(4096, 8, Interference.NONE));
    }

    @Test
    void measuresWithEachKindOfSecondWriter() throws IOException {
        BenchResult result = run(options(1, List.of(1), Interference.APPEND, Interference.FILL));
        assertThat(result.loads())
                .extracting(DiskLoad::interference)
                .containsExactly(Interference.APPEND, Interference.FILL);
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void refusesAnExistingDirectory() throws IOException {
        Files.createDirectory(directory.resolve("work"));
        Path precious = Files.writeString(directory.resolve("work").resolve("keep"), "me");
        assertThatThrownBy(() -> run(options(1, List.of(1), Interference.NONE)))
                .isInstanceOf(IOException.class);
        assertThat(precious).hasContent("me");
    }

    @Test
    void checksOptions() {
        assertThatThrownBy(() -> new DiskLoad(1000, 1, Interference.NONE))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("512");
        assertThatThrownBy(() -> new DiskLoad(4096, 0, Interference.NONE))
                .isInstanceOf(IllegalArgumentException.class);
    }
}
