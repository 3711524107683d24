package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.util.List;

/**
 * Where a backup is stored: objects whose names are paths such as {@code a/b/c}. Any thread. Every
 * call may block for a long time.
 */
public interface Target extends AutoCloseable {
    /**
     * An object in a folder.
     *
     * @param name without the folder
     */
    record Item(String name, long bytes) {}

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

    /** The names of the folders at the top, in order. */
    List<String> folders() throws IOException;

    /** Deletes an object, if it exists. */
    void delete(String name) throws IOException;

    @Override
    void close();
}
