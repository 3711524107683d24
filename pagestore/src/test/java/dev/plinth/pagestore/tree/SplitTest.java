package dev.plinth.pagestore.tree;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.format.ValueSource;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Pieces must fit the format, which has 16 bits for a count and 32 bits for a key's position. */
class SplitTest {
    private static final byte[] NAME = {'b'};
    private static final int ROOT_PAGE = 3;
    private static final int NEW_FILE_PAGES = 4;

    @TempDir Path directory;

    private static byte[] key(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }

    /** bbolt can create a file with larger pages than our options allow. */
    private Path emptyFile(int pageSize) throws IOException {
        byte[] bytes = new byte[NEW_FILE_PAGES * pageSize];
        MemorySegment pages = MemorySegment.ofArray(bytes);
        for (int i = 0; i < 2; i++) {
            new Meta(pageSize, 0, ROOT_PAGE, 0, 2, NEW_FILE_PAGES, i)
                    .write(pages, (long) i * pageSize, i);
        }
        PageHeader.write(pages, 2L * pageSize, 2, PageHeader.FREELIST, 0, 0);
        PageHeader.write(pages, (long) ROOT_PAGE * pageSize, ROOT_PAGE, PageHeader.LEAF, 0, 0);
        return Files.write(directory.resolve("db"), bytes);
    }

    @Test
    void hugePagesGetNoMoreElementsThanTheyCanCount() throws IOException {
        // The first page would be full at 104,856 keys, and the rest would fit into a second one.
        int keys = 140_000;
        try (Database database = Database.open(emptyFile(2 << 20), Options::withoutSync)) {
            database.update(write -> {
                Bucket bucket = write.createBucket(NAME);
                for (int i = 0; i < keys; i++) {
                    bucket.put(key(i), new byte[0]);
                }
            });
            int found =
                    database.view(read -> {
                        Cursor cursor = requireNonNull(read.bucket(NAME)).cursor();
                        int count = 0;
                        for (boolean more = cursor.first(); more; more = cursor.next()) {
                            count += ByteBuffer.wrap(cursor.keyBytes()).getInt() == count ? 1 : 0;
                        }
                        return count;
                    });
            assertThat(found).isEqualTo(keys);
        }
    }

    @Test
    void noKeyStartsMoreThan4GibibytesIntoItsPiece() throws IOException {
        ValueSource huge =
                new ValueSource() {
                    @Override
                    public int length(int number) {
                        return 1500 << 20;
                    }

                    @Override
                    public void copyTo(int number, MemorySegment target, long offset) {
                        throw new AssertionError("a split needs only the lengths");
                    }
                };
        ByteArena arena = new ByteArena();
        try (PageFile file = PageFile.open(new LinuxDisk(), emptyFile(4096), Options.defaults())) {
            Pages pages = file.pages(NEW_FILE_PAGES);
            NodeSpace space = new NodeSpace(pages, arena, new TreeCounters(), false);
            BucketTree tree = BucketTree.at(pages, space, ROOT_PAGE, 0);
            tree.setFillPercent(0.5); // otherwise, each value gets a leaf of its own
            for (int i = 0; i < 4; i++) {
                tree.putFromSource(key(i), huge, i);
            }
            assertThat(new Split(tree).pieceEnds(tree.loadRoot(), 0, true)).containsExactly(2, 4);
        } finally {
            arena.close();
        }
    }
}
