package dev.plinth.walio.io;

import static dev.plinth.walio.io.OpenFlag.CREATE;
import static dev.plinth.walio.io.OpenFlag.EXCLUSIVE;
import static dev.plinth.walio.io.OpenFlag.READ;
import static dev.plinth.walio.io.OpenFlag.TRUNCATE;
import static dev.plinth.walio.io.OpenFlag.WRITE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MemoryDiskTest {
    private static final List<String> NAMES = List.of("a", "b", "c", "a/a", "a/b", "b/a");
    private static final int OPERATIONS = 9;

    /** Only whether a call fails is compared: if it has several faults, either may be named. */
    @Test
    void randomOperationsEndAsOnARealDisk(@TempDir Path real) throws IOException {
        SplittableRandom random = new SplittableRandom(1);
        Disk linux = new LinuxDisk();
        int[] successes = new int[OPERATIONS];
        try (MemoryDisk memory = new MemoryDisk()) {
            for (int step = 0; step < 3000; step++) {
                int operation = random.nextInt(OPERATIONS);
                String name = NAMES.get(random.nextInt(NAMES.size()));
                String other = NAMES.get(random.nextInt(NAMES.size()));
                Object expected = outcome(linux, real, operation, name, other);
                assertEquals(
                        expected,
                        outcome(memory, Path.of("/"), operation, name, other),
                        "step %d: operation %d of %s, %s".formatted(step, operation, name, other));
                successes[operation] += expected.equals("failed") ? 0 : 1;
            }
        }
        for (int count : successes) {
            assertTrue(count > 10);
        }
    }

    @Test
    void theJdkReadsAFileUnderItsSystemPath() throws IOException {
        try (MemoryDisk disk = new MemoryDisk()) {
            Path path = Path.of("/file");
            append(disk.open(path, Disk.OWNER_FILE, WRITE, CREATE), "text");
            assertTrue(Files.readString(disk.systemPath(path)).startsWith("text"));
            disk.unlink(path);
            assertThrows(PosixException.class, () -> disk.systemPath(path));
        }
    }

    private static Object outcome(Disk disk, Path root, int operation, String name, String other)
            throws IOException {
        Path path = root.resolve(name);
        try {
            switch (operation) {
                case 0 -> append(disk.open(path, Disk.OWNER_FILE, WRITE, CREATE), other);
                case 1 -> append(disk.open(path, Disk.OWNER_FILE, WRITE, CREATE, EXCLUSIVE), other);
                case 2 -> append(disk.open(path, Disk.OWNER_FILE, WRITE, TRUNCATE), other);
                case 3 -> disk.createDirectory(path, Disk.OWNER_DIRECTORY);
                case 4 -> disk.rename(path, root.resolve(other));
                case 5 -> disk.unlink(path);
                case 6 -> disk.removeDirectory(path);
                case 7 -> disk.syncDirectory(path);
                default -> empty(disk, path);
            }
        } catch (PosixException _) {
            return "failed";
        }
        return tree(disk, root);
    }

    private static void append(DiskFile opened, String text) throws IOException {
        try (DiskFile file = opened;
                Arena arena = Arena.ofConfined()) {
            file.pwrite(arena.allocateFrom(text).asSlice(0, text.length()), file.size());
        }
    }

    /** Keeps the tree small, so that operations go on to succeed. */
    private static void empty(Disk disk, Path directory) throws IOException {
        for (String name : disk.list(directory)) {
            Path path = directory.resolve(name);
            if (disk.status(path).isDirectory()) {
                empty(disk, path);
                disk.removeDirectory(path);
            } else {
                disk.unlink(path);
            }
        }
    }

    private static Object tree(Disk disk, Path path) throws IOException {
        FileStatus status = disk.status(path);
        if (status.isDirectory()) {
            List<Object> children = new ArrayList<>();
            for (String name : disk.list(path)) {
                children.add(List.of(name, tree(disk, path.resolve(name))));
            }
            return children;
        }
        try (DiskFile file = disk.open(path, 0, READ);
                Arena arena = Arena.ofConfined()) {
            MemorySegment text = arena.allocate(status.sizeBytes() + 1);
            assertEquals(status.sizeBytes(), file.pread(text, 0));
            return text.getString(0);
        }
    }

    @Test
    void anOpenFileHasItsNameAndOutlivesTheDisk() throws IOException {
        Path path = Path.of("/file");
        MemoryDisk disk = new MemoryDisk();
        try (DiskFile file = disk.open(path, Disk.OWNER_FILE, READ, WRITE, CREATE)) {
            assertEquals(path, file.path());
            file.ftruncate(100);
            disk.close();
            assertFalse(disk.exists(path));
            assertEquals(100, file.size());
        }
    }
}
