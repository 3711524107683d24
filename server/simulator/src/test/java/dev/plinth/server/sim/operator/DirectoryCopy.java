package dev.plinth.server.sim.operator;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.FileStatus;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The content of a directory. It carries files between simulated disks and the real file system,
 * which the tools need.
 *
 * @param folders relative paths
 * @param files by relative path
 */
record DirectoryCopy(SortedSet<String> folders, SortedMap<String, byte[]> files) {
    static DirectoryCopy empty() {
        return new DirectoryCopy(new TreeSet<>(), new TreeMap<>());
    }

    static DirectoryCopy of(SimulatedDisk disk, Path root) {
        DirectoryCopy copy = empty();
        if (disk.exists(root)) {
            copy.add(disk, root, "", disk::content);
        }
        return copy;
    }

    static DirectoryCopy ofReal(Path root) {
        DirectoryCopy copy = empty();
        if (Files.exists(root)) {
            copy.add(new LinuxDisk(), root, "", Files::readAllBytes);
        }
        return copy;
    }

    private interface Reader {
        byte[] read(Path file) throws IOException;
    }

    private void add(Disk disk, Path folder, String prefix, Reader reader) {
        try {
            for (String name : disk.list(folder)) {
                Path path = folder.resolve(name);
                if (prefix.endsWith("wal/") && name.endsWith(".tmp")) {
                    // A thread of the log creates and deletes these at any time.
                    continue;
                }
                if (disk.status(path).kind() == FileStatus.Kind.DIRECTORY) {
                    folders.add(prefix + name);
                    add(disk, path, prefix + name + "/", reader);
                } else {
                    files.put(prefix + name, reader.read(path));
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    boolean isEmpty() {
        return files.isEmpty();
    }

    void writeTo(SimulatedDisk disk, Path root) {
        folders.forEach(folder -> disk.makeDurableDirectory(root.resolve(folder)));
        try {
            for (Map.Entry<String, byte[]> file : files.entrySet()) {
                disk.putDurableFile(root.resolve(file.getKey()), file.getValue());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void writeToReal(Path root) throws IOException {
        if (!folders.isEmpty() || !files.isEmpty()) {
            Files.createDirectory(root);
        }
        for (String folder : folders) {
            Files.createDirectory(root.resolve(folder));
        }
        for (Map.Entry<String, byte[]> file : files.entrySet()) {
            Files.write(root.resolve(file.getKey()), file.getValue());
        }
    }
}
