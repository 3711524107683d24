package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.WritePath;
import dev.plinth.walio.io.Sandbox.Call;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A system call is a hint, has a fallback, or is needed. Only the last kind may stop us. */
class DeniedCallsTest {
    private final Disk disk = new LinuxDisk();

    @TempDir Path folder;

    @ParameterizedTest
    @EnumSource(
            names = {
                "SYNC_FILE_RANGE",
                "FADVISE",
                "MADVISE",
                "MUNLOCK",
                "SETPRIORITY",
                "SCHED_SETATTR",
                "SCHED_GETATTR",
                "FALLOCATE",
                "PWRITEV",
                "PWRITEV2",
                "FSTATFS"
            })
    void worksWithout(Call call) throws Exception {
        for (Errno errno : List.of(Errno.ENOSYS, Errno.EPERM)) {
            Path place = Files.createDirectory(folder.resolve(errno.name()));
            Path file = new Sandbox().deny(call, errno).run(() -> useEveryCall(place));
            assertThat(file).hasContent("abcd");
        }
    }

    /** {@code pread} and {@code mmap} are missing, because the JVM would crash without them. */
    @ParameterizedTest
    @EnumSource(
            names = {
                "STATX",
                "PWRITE",
                "FSYNC",
                "FDATASYNC",
                "FTRUNCATE",
                "FLOCK",
                "MLOCK",
                "GETDENTS"
            })
    void failsWithout(Call call) {
        assertThatThrownBy(() -> new Sandbox().deny(call, Errno.EPERM).run(() -> useFile(folder)))
                .isInstanceOf(PosixException.class)
                .hasMessageContaining(folder.toString())
                .hasMessageContaining("EPERM");
    }

    @Test
    void aRefusedLockInMemoryNamesTheLimit() {
        Sandbox limited = new Sandbox().deny(Call.MLOCK, Errno.ENOMEM);
        assertThatThrownBy(() -> limited.run(() -> useFile(folder)))
                .hasMessageContaining("up to byte 4; ulimit -l");
    }

    /** A scan drops the pages that count as uncached, so it must not guess. */
    @Test
    void withoutMincoreNoPageCountsAsUncached() throws Exception {
        try (DiskFile file = open(folder.resolve("hole"))) {
            file.ftruncate(4);
            try (Mapping mapping = file.map(0, 4, false)) {
                assertThat(mapping.uncached(0, 4)).containsExactly(new Mapping.Range(0, 4));
                assertThat(
                                new Sandbox()
                                        .deny(Call.MINCORE, Errno.EPERM)
                                        .run(() -> mapping.uncached(0, 4)))
                        .isEmpty();
            }
        }
    }

    private Path useEveryCall(Path place) throws IOException {
        var _ = TimeSlices.setOwn(1_000_000);
        var _ = ThreadPriorities.lower("sandbox", 1);
        WalOptions options =
                WalOptions.defaults()
                        .withSegmentBytes(64 << 10)
                        .withBackgroundFiller(false)
                        .withWritePath(WritePath.BUFFERED_DSYNC);
        try (WriteAheadLog log =
                WriteAheadLog.create(
                        disk, new SystemClock(), place.resolve("wal"), new byte[1], options)) {
            log.appendState(new byte[] {8, 1});
            log.commit();
        }
        return useFile(place);
    }

    private Path useFile(Path place) throws IOException {
        Path path = place.resolve("file");
        try (Arena arena = Arena.ofConfined();
                DiskFile file = open(path)) {
            MemorySegment text = arena.allocateFrom("abcd");
            file.lock(LockKind.FLOCK_EXCLUSIVE);
            file.pwrite(text, 0);
            file.pwritev(List.of(text.asSlice(0, 2), text.asSlice(2, 1)), 0);
            DurableWrite.write(file, text.asSlice(3, 1), 3);
            file.startWriteback(0, 4);
            file.awaitWriteback(0, 4);
            file.ftruncate(4);
            file.fdatasync();
            disk.syncDirectory(place);
            file.dropCache(0, 4);
            assertThat(file.pread(text, 0)).isEqualTo(file.size()).isEqualTo(4);
            assertThat(disk.list(place)).contains("file");
            try (Mapping mapping = file.map(0, 4, false)) {
                mapping.advise(Advice.RANDOM, 0, 4);

                mapping.lockInMemory(0, 4);
                mapping.unlock(0, 4);
                assertThat(mapping.segment().get(JAVA_BYTE, 3)).isEqualTo((byte) 'd');
            }
        }
        return path;
    }

    private DiskFile open(Path path) throws IOException {
        return disk.open(path, Disk.OWNER_FILE, OpenFlag.READ, OpenFlag.WRITE, OpenFlag.CREATE);
    }

    /** Linux reports a failed write only once, so the next sync would succeed. */
    @ParameterizedTest
    @EnumSource(names = {"EIO", "ENOSPC", "EACCES", "EPERM"})
    void aHintThatReportsAFailedWriteFails(Errno errno) throws IOException {
        try (DiskFile file = open(folder.resolve("file"))) {
            Sandbox sandbox =
                    new Sandbox().deny(Call.SYNC_FILE_RANGE, 0, ((LinuxFile) file).fd(), errno);
            assertThatThrownBy(() ->
                            sandbox.run(() -> {
                                file.awaitWriteback(0, 1);
                                return file;
                            }))
                    .hasMessageContaining(errno.name());
        }
    }

    @Test
    void locksExcludeEachOtherWithoutDescriptionLocks() throws Exception {
        Sandbox sandbox = new Sandbox().deny(Call.FCNTL, 1, LinuxCalls.F_OFD_SETLK, Errno.EINVAL);
        LockKind kind = LockKind.OFD_EXCLUSIVE;
        try (DiskFile first = open(folder.resolve("file"));
                DiskFile second = open(folder.resolve("file"))) {
            List<Boolean> results =
                    sandbox.run(() -> {
                        boolean free = first.tryLock(kind);
                        boolean held = second.tryLock(kind);
                        first.unlock(kind);
                        return List.of(free, held, second.tryLock(kind));
                    });
            assertThat(results).containsExactly(true, false, true);
        }
    }
}
