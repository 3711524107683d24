package dev.plinth.bolt;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.inspect.InspectedFile;
import dev.plinth.pagestore.map.PageMap;
import dev.plinth.pagestore.map.PageMapHtml;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class DamagedMapTest {
    private static final Path PATH = Path.of("/db");
    private static final int MUTATIONS = 400;
    private static final int SIZE_MAX = 200_000;

    /** The meta pages stay as they are, because their checksums would reveal the damage at once. */
    private static final int FIRST_CHANGE = 2 * 4096;

    @Test
    void drawsDamagedFilesOrRejectsThem() throws IOException {
        List<byte[]> files =
                RecordedFiles.DATABASES.stream()
                        .map(name -> RecordedFiles.bytes(name + ".db"))
                        .filter(content ->
                                content != null
                                        && content.length > FIRST_CHANGE
                                        && content.length <= SIZE_MAX)
                        .toList();
        int drawn = 0;
        for (int seed = 0; seed < MUTATIONS; seed++) {
            Random random = new Random(seed);
            byte[] content = files.get(random.nextInt(files.size())).clone();
            for (int i = random.nextInt(1, 8); i > 0; i--) {
                // Most headers and elements are at the beginning of a page.
                int page = random.nextInt(FIRST_CHANGE / 4096, (content.length + 4095) / 4096);
                int at = page * 4096 + random.nextInt(160);
                content[Math.min(at, content.length - 1)] = (byte) random.nextInt();
            }
            SimulatedDisk disk = new SimulatedDisk();
            disk.putDurableFile(PATH, content);
            try (InspectedFile file =
                    InspectedFile.open(disk, PATH, Options.defaults().lockWait())) {
                assertThat(PageMapHtml.of(PageMap.of(file)))
                        .as("seed %d", seed)
                        .contains("</html>");
                drawn++;
            } catch (DatabaseException e) {
                assertThat(e).as("seed %d", seed).hasMessageContaining("/db");
            }
        }
        assertThat(drawn).isPositive();
    }
}
