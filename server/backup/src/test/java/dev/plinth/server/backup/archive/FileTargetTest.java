package dev.plinth.server.backup.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A backup on a file system of 40 objects, a quarter of which is kept for the member. */
class FileTargetTest {
    private static final int OBJECT_BYTES = 1000;

    @TempDir private Path folder = Path.of("");
    private long totalBytes = 40 * OBJECT_BYTES;

    private Target target(List<Path> memberFolders) {
        return new FileTarget(
                folder.resolve("backups"),
                new FileTarget.Reserve(memberFolders, 1L << 30),
                _ -> new FileTarget.Space(totalBytes, totalBytes - usedBytes()));
    }

    private long usedBytes() {
        try (Stream<Path> files = Files.walk(folder)) {
            return files.filter(Files::isRegularFile).count() * OBJECT_BYTES;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void put(Target target, int from, int to) throws IOException {
        for (int i = from; i < to; i++) {
            target.put("s/changes/" + i, new byte[OBJECT_BYTES], OBJECT_BYTES);
        }
    }

    @Test
    void oneKeyspaceLeavesRoomForTheBackupsOfTheOtherStores() throws IOException {
        Target main = target(List.of(folder, folder));
        Target greedy = main.within("keyspaces/greedy");
        put(greedy, 0, 24);
        assertThatThrownBy(() -> put(greedy, 24, 25)).isInstanceOf(ShareExceededException.class);
        assertThatThrownBy(() -> put(main.within("keyspaces/greedy"), 24, 25))
                .as("after a restart")
                .hasMessageContaining("the other stores");

        put(main.within("keyspaces/shop"), 0, 3);
        put(main, 0, 3);
        assertThatThrownBy(() -> put(main, 3, 4)).hasMessageContaining("kept for the member");
    }

    @Test
    void keyspaceGoesOnOnceItsObjectsHaveExpiredOrTheDiskHasGrown() throws IOException {
        Target shop = target(List.of(folder)).within("keyspaces/shop");
        put(shop, 0, 24);
        shop.delete("s/changes/0");
        put(shop, 24, 25);
        assertThatThrownBy(() -> put(shop, 25, 26)).hasMessageContaining("the other stores");
        totalBytes *= 2;
        put(shop, 25, 26);
    }

    @Test
    void volumeOfItsOwnHasNoLimit() throws IOException {
        put(target(List.of()).within("keyspaces/shop"), 0, 40);
        assertThat(usedBytes()).isEqualTo(totalBytes);
    }
}
