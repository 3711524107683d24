package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Target;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BooleanSupplier;

/** A target in memory whose calls can fail. */
final class MemoryTarget implements Target {
    final NavigableMap<String, byte[]> objects = new ConcurrentSkipListMap<>();
    boolean isDown;

    /** Says for each change of an object whether it fails. */
    BooleanSupplier refuses = () -> false;

    /** Says for each stored object whether the response is lost. */
    BooleanSupplier losesResponse = () -> false;

    List<String> names(String containing) {
        return objects.keySet().stream().filter(name -> name.contains(containing)).toList();
    }

    private void check(boolean fails) throws IOException {
        if (isDown || fails) {
            throw new IOException("the target is down");
        }
    }

    @Override
    public void put(String name, byte[] data, int length) throws IOException {
        check(refuses.getAsBoolean());
        objects.put(name, Arrays.copyOf(data, length));
        check(losesResponse.getAsBoolean());
    }

    @Override
    public byte[] get(String name) throws IOException {
        check(false);
        byte[] object = objects.get(name);
        if (object == null) {
            throw new NoSuchFileException(name);
        }
        return object;
    }

    @Override
    public List<Item> list(String folder, String after, int max) throws IOException {
        check(false);
        return objects.subMap(folder + "/" + after, false, folder + "0", false).entrySet().stream()
                .limit(max)
                .map(each ->
                        new Item(
                                each.getKey().substring(folder.length() + 1),
                                each.getValue().length))
                .toList();
    }

    @Override
    public List<String> folders() throws IOException {
        check(false);
        return objects.keySet().stream().map(name -> name.split("/")[0]).distinct().toList();
    }

    @Override
    public void delete(String name) throws IOException {
        check(refuses.getAsBoolean());
        objects.remove(name);
    }

    @Override
    public void close() {}
}
