package dev.plinth.walio.check;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.FileSystemStatus;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Gives the storage check access to the real machine. For anything that this process cannot read,
 * the methods return an empty result, or -1 for the alignment of direct writes. Any thread may use
 * this class.
 */
public final class LinuxSystemView implements SystemView {
    private static final String PROBE_NAME = ".plinth-storage-check";

    /** Reads at most this much of a file; enough for a mount table with thousands of lines. */
    private static final int TEXT_BYTES_MAX = 4 << 20;

    private final Disk disk;

    /** Reads through the given disk. */
    public LinuxSystemView(Disk disk) {
        this.disk = disk;
    }

    @Override
    public Optional<String> text(String path) {
        try (InputStream in = Files.newInputStream(Path.of(path))) {
            return Optional.of(new String(in.readNBytes(TEXT_BYTES_MAX), StandardCharsets.UTF_8));
        } catch (IOException | SecurityException e) {
            return Optional.empty();
        }
    }

    @Override
    public List<String> names(String directory) {
        try (Stream<Path> entries = Files.list(Path.of(directory))) {
            return entries.map(entry -> String.valueOf(entry.getFileName())).sorted().toList();
        } catch (IOException | SecurityException e) {
            return List.of();
        }
    }

    @Override
    public Optional<String> target(String path) {
        try {
            return Optional.of(Path.of(path).toRealPath().toString());
        } catch (IOException | SecurityException e) {
            return Optional.empty();
        }
    }

    @Override
    public Optional<byte[]> deviceBytes(String devicePath, long offset, int length) {
        try (Arena arena = Arena.ofConfined();
                DiskFile device = disk.open(Path.of(devicePath), /* mode= */ 0, OpenFlag.READ)) {
            MemorySegment bytes = arena.allocate(length);
            if (device.pread(bytes, offset) < length) {
                return Optional.empty();
            }
            return Optional.of(bytes.toArray(ValueLayout.JAVA_BYTE));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /**
     * Returns the real path of {@code path} or, if that does not exist, of its nearest existing
     * ancestor.
     */
    @Override
    public Path existing(Path path) throws IOException {
        Path candidate = path.toAbsolutePath();
        while (!Files.exists(candidate)) {
            Path parent = candidate.getParent();
            if (parent == null) {
                break;
            }
            candidate = parent;
        }
        return candidate.toRealPath();
    }

    @Override
    public FileSystemStatus fileSystem(Path path) throws IOException {
        return disk.fileSystem(path);
    }

    /**
     * The path of the temporary file that the check creates in a directory. The process id in its
     * name keeps concurrent checks apart. If a killed process has left a file of that name behind,
     * we reuse and delete it.
     */
    private static Path probePath(Path directory) {
        return directory.resolve(PROBE_NAME + "-" + ProcessHandle.current().pid());
    }

    @Override
    public int directAlignment(Path directory) {
        Path probe = probePath(directory);
        try {
            try (DiskFile file =
                    disk.open(probe, Disk.OWNER_FILE, OpenFlag.WRITE, OpenFlag.CREATE)) {
                return file.status().directAlignment();
            } finally {
                disk.unlink(probe);
            }
        } catch (IOException e) {
            return -1;
        }
    }

    @Override
    public boolean syncSmallFile(Path directory) {
        Path probe = probePath(directory);
        try (Arena arena = Arena.ofConfined()) {
            try (DiskFile file =
                    disk.open(
                            probe,
                            Disk.OWNER_FILE,
                            OpenFlag.WRITE,
                            OpenFlag.CREATE,
                            OpenFlag.TRUNCATE)) {
                file.pwrite(arena.allocate(1), 0);
                file.fsync();
            } finally {
                disk.unlink(probe);
            }
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}
