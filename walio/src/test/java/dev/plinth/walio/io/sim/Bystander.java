package dev.plinth.walio.io.sim;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Another process that takes files of a {@link SimulatedDisk} the moment they are finished, as
 * {@code ln}, {@code cp} or {@code tar} might. It keeps a reference to them, so that they outlive
 * their names, and expects that they never change.
 *
 * <p>A log segment is finished once a later one has its name. Snapshot files and the copies of
 * damaged files are finished when their writer has closed them. The bystander leaves a third of the
 * segments alone, so that their owner can also free some. It makes no calls that faults could
 * count, and draws no random numbers. Guarded by the disk's lock.
 */
final class Bystander {
    private record Taken(Path path, long changes) {}

    private final SimulatedDisk disk;
    private final Map<Inode.File, Taken> taken = new HashMap<>();

    Bystander(SimulatedDisk disk) {
        this.disk = disk;
    }

    /** Takes the finished files in a directory and below it. */
    void visit(Path path, Inode.Directory directory) {
        String lastSegment = "";
        for (String name : directory.entries.keySet()) {
            lastSegment = name.endsWith(".wal") ? name : lastSegment;
        }
        for (Map.Entry<String, Inode> entry : directory.entries.entrySet()) {
            String name = entry.getKey();
            switch (entry.getValue()) {
                case Inode.Directory below -> visit(path.resolve(name), below);
                case Inode.File file -> {
                    if (!holds(file) && isWanted(name, file, lastSegment)) {
                        taken.put(file, new Taken(path.resolve(name), file.content.changes()));
                    }
                }
            }
        }
    }

    private boolean isWanted(String name, Inode.File file, String lastSegment) {
        if (name.endsWith(".wal")) {
            return !name.equals(lastSegment) && name.hashCode() % 3 != 0;
        }
        return (name.endsWith(".snap") || name.endsWith(".broken")) && disk.openCount(file) == 0;
    }

    boolean holds(Inode.File file) {
        return taken.containsKey(file);
    }

    /** The files that have changed, by the names that they had when they were taken. */
    List<Path> changedFiles() {
        return taken.entrySet().stream()
                .filter(held -> held.getKey().content.changes() != held.getValue().changes())
                .map(held -> held.getValue().path())
                .sorted()
                .toList();
    }
}
