package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Where a backup is stored: objects whose names are paths such as {@code a/b/c}. Any thread. Every
 * call may block for a long time.
 */
public interface Target extends AutoCloseable {
    /**
     * An object in a folder.
     *
     * @param name the object's name without the folder
     */
    record Item(String name, long bytes) {}

    /** Goes through the objects of a folder, in order. Only one thread may use it. */
    interface Items {
        /** Returns the next object; null after the last one. */
        @Nullable Item next() throws IOException;
    }

    /** Stores the first {@code length} bytes durably. Readers see all of them or no object. */
    void put(String name, byte[] data, int length) throws IOException;

    /**
     * Reads an object.
     *
     * @throws NoSuchFileException if there is none
     */
    byte[] get(String name) throws IOException;

    /** The first {@code max} objects of a folder whose names sort after {@code after}, in order. */
    List<Item> list(String folder, String after, int max) throws IOException;

    /** All objects of a folder whose names sort after {@code after}. They are read as needed. */
    default Items items(String folder, String after) {
        return new Listing((from, max) -> list(folder, from, max), after);
    }

    /** The last wanted object of a folder whose name sorts after {@code after}; null for none. */
    default @Nullable Item last(String folder, String after, Predicate<String> isWanted)
            throws IOException {
        Items items = items(folder, after);
        Item last = null;
        for (Item item = items.next(); item != null; item = items.next()) {
            last = isWanted.test(item.name()) ? item : last;
        }
        return last;
    }

    /** The names of the folders at the top, in order. */
    List<String> folders() throws IOException;

    /**
     * Returns a folder as a target of its own, for the backup of a keyspace. It shares the
     * connections, and needs no closing. The default throws; the targets for directories and S3
     * override it.
     */
    default Target within(String folder) {
        throw new UnsupportedOperationException("this target has no room for keyspaces");
    }

    /** Deletes an object, if it exists. */
    void delete(String name) throws IOException;

    @Override
    void close();
}
