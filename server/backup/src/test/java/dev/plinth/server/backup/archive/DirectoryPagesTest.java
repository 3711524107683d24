package dev.plinth.server.backup.archive;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import dev.plinth.walio.peers.Growth;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Lists directories of many pages. */
class DirectoryPagesTest {
    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    @TempDir private Path root = Path.of("");

    private static List<String> names(int count) {
        return IntStream.range(0, count).mapToObj(i -> String.valueOf(100_000 + i)).toList();
    }

    private Path folderWith(int count) throws IOException {
        Path folder = Files.createTempDirectory(root, "");
        for (String name : names(count)) {
            Files.createFile(folder.resolve(name));
        }
        return folder;
    }

    private static Listing.Pages pagesOf(Path folder) {
        Target target = new FileTarget(folder, FileTarget.Reserve.NONE);
        return new DirectoryPages((from, max) -> target.list("", from, max), folder, 1 << 20);
    }

    private static List<String> rest(Listing.Pages pages, String after) throws IOException {
        List<String> names = new ArrayList<>();
        List<Target.Item> page;
        do {
            page = pages.after(names.isEmpty() ? after : names.getLast(), 10);
            page.forEach(item -> names.add(item.name()));
        } while (page.size() == 10);
        return names;
    }

    @Test
    void listingIsLinear() throws Exception {
        Growth.assertLinear(
                100,
                size -> {
                    Listing.Pages pages = pagesOf(folderWith(size));
                    long before = THREADS.getCurrentThreadAllocatedBytes();
                    assertThat(rest(pages, "")).isEqualTo(names(size));
                    return THREADS.getCurrentThreadAllocatedBytes() - before;
                });
    }

    @Test
    void showsWhatHasReplacedADeletedFileAndWhatWasAppended() throws IOException {
        Path folder = folderWith(50);
        Listing.Pages pages = pagesOf(folder);
        assertThat(pages.after(pages.after("", 10).getLast().name(), 10)).hasSize(10);
        Files.move(folder.resolve("100025"), folder.resolve("100025-merged"));
        Files.createFile(folder.resolve("2"));
        assertThat(rest(pages, "100019")).hasSize(31).contains("100025-merged", "2").isSorted();
    }

    @Test
    void keepsTheFirstNamesWithoutAGapIfNotAllFit() throws IOException {
        List<String> all = names(30_000);
        List<String> shuffled = new ArrayList<>(all);
        Collections.shuffle(shuffled, new Random(1));
        SortedNames names = new SortedNames(30_000);
        shuffled.forEach(names::add);
        List<String> kept = new ArrayList<>();
        for (String name = names.next(); name != null; name = names.next()) {
            kept.add(name);
        }
        assertThat(kept.size()).isBetween(3000, 20_000);
        assertThat(kept).isEqualTo(all.subList(0, kept.size()));
    }
}
