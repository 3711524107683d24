package dev.plinth.server.sim.backup;

import dev.plinth.server.backup.archive.Target;
import java.io.IOException;
import java.util.List;

/**
 * A folder of a target in memory, as a target of its own.
 *
 * @param whole lists the objects of all folders below the one that it is asked for
 * @param path empty for the top
 */
public record TargetFolder(Target whole, String path) implements Target {
    private String inside(String name) {
        return path.isEmpty() ? name : path + "/" + name;
    }

    @Override
    public Target within(String folder) {
        return new TargetFolder(whole, inside(folder));
    }

    @Override
    public void put(String name, byte[] data, int length) throws IOException {
        whole.put(inside(name), data, length);
    }

    @Override
    public byte[] get(String name) throws IOException {
        return whole.get(inside(name));
    }

    @Override
    public List<Item> list(String folder, String after, int max) throws IOException {
        return whole.list(inside(folder), after, max);
    }

    @Override
    public List<String> folders() throws IOException {
        return path.isEmpty()
                ? whole.folders()
                : whole.list(path, "", Integer.MAX_VALUE).stream()
                        .map(item -> item.name().substring(0, item.name().indexOf('/')))
                        .distinct()
                        .toList();
    }

    @Override
    public void delete(String name) throws IOException {
        whole.delete(inside(name));
    }

    @Override
    public void close() {}
}
