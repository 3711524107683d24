package dev.plinth.pagestore;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.plinth.pagestore.error.NotCachedException;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Advice;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.Mapping;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Asks the kernel what it has cached of a database that does not fit into the memory. */
class PageCacheTest {
    private static final byte[] BUCKET = {1};
    private static final int KEYS = 4000;
    private static final int VALUE_BYTES = 20_000;
    private static final int HOT_KEYS = 20;
    private static final Options OPTIONS =
            Options.etcd().withDurability(Durability.AT_CHECKPOINT).withPopulate(false);

    @TempDir Path dir;

    private static byte[] key(int i) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(i).array();
    }

    private static long cachedBytes(Database database) {
        PageFile file = database.pageFile();
        return file.fileBytes()
                - file.mapping().uncached(0, file.fileBytes()).stream()
                        .mapToLong(Mapping.Range::length)
                        .sum();
    }

    private Database open() {
        return Database.openWithChecksums(new LinuxDisk(), dir.resolve("db"), OPTIONS);
    }

    @Test
    void readsLoadOnlyTheirPagesAndScansLeaveTheCacheAsItWas() throws IOException {
        try (Database database = open()) {
            database.update(write -> {
                for (int i = 0; i < KEYS; i++) {
                    write.createBucketIfMissing(BUCKET).put(key(i), new byte[VALUE_BYTES]);
                }
            });
        }
        try (Database database = open();
                ReadTransaction read = database.beginRead()) {
            database.limitCache(() -> 0);
            database.pageFile().file().dropCache(0, database.pageFile().fileBytes());
            assumeTrue(cachedBytes(database) < 1 << 20, "the temporary folder is in memory");
            long before = cachedBytes(database);
            Bucket bucket = requireNonNull(read.bucket(BUCKET));
            for (int i = 0; i < KEYS; i += KEYS / HOT_KEYS) {
                assertThat(bucket.get(key(i), new ByteView())).isTrue();
            }
            long hot = cachedBytes(database);
            // A leaf has two values.
            assertThat(hot - before).isBetween(1L, 3L * HOT_KEYS * VALUE_BYTES);

            // The kernel keeps pages that it is still reading when a scan ends.
            long most = hot + (8 << 20);
            for (boolean isForward : new boolean[] {true, false}) {
                database.expireChecks();
                assertThat(count(bucket, isForward)).isEqualTo(KEYS);
                assertThat(cachedBytes(database)).isBetween(hot, most);
            }
            read.writeTo(Channels.newChannel(OutputStream.nullOutputStream()));
            assertThat(cachedBytes(database)).isBetween(hot, most);
        }
    }

    /**
     * One short value stays inside its parent's page. Long ones have branches and overflow pages.
     */
    @ParameterizedTest
    @ValueSource(ints = {10, VALUE_BYTES})
    void readThatMayNotWaitFailsUntilAnotherHasLoadedItsPages(int valueBytes) throws IOException {
        int keys = valueBytes == VALUE_BYTES ? HOT_KEYS : 1;
        try (Database database = open()) {
            database.update(write -> {
                for (int i = 0; i < keys; i++) {
                    write.createBucketIfMissing(BUCKET).put(key(i), new byte[valueBytes]);
                }
            });
            database.checkpoint();
            database.loadPagesOutsideJava();
            try (ReadTransaction read = database.beginRead()) {
                Bucket bucket = requireNonNull(read.bucket(BUCKET));
                ByteView value = new ByteView();
                assertThat(bucket.getIfCached(key(0), value, new UsedPages())).isTrue();

                PageFile file = database.pageFile();
                file.mapping().advise(Advice.DONT_NEED, 0, file.fileBytes());
                file.file().dropCache(0, file.fileBytes());
                assumeTrue(cachedBytes(database) == 0, "the temporary folder is in memory");
                database.expireChecks();
                assertThatThrownBy(() -> bucket.getIfCached(key(0), value, new UsedPages()))
                        .isInstanceOf(NotCachedException.class);
                assertThat(cachedBytes(database)).isZero();

                assertThat(bucket.get(key(0), value)).isTrue();
                assertThat(database.oldestPageLoad()).isZero();
                database.expireChecks();
                assertThat(bucket.getIfCached(key(0), value, new UsedPages())).isTrue();
                assertThat(value.length()).isEqualTo(valueBytes);
            }
        }
    }

    private static int count(Bucket bucket, boolean isForward) {
        try (Scan scan = new Scan()) {
            Cursor cursor = scan.cursor(bucket);
            int count = 0;
            for (boolean more = isForward ? cursor.first() : cursor.last(); more; count++) {
                more = isForward ? cursor.next() : cursor.previous();
            }
            return count;
        }
    }
}
