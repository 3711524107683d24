package dev.plinth.keyspaces.catalog;

import com.google.protobuf.ByteString;
import java.util.Map;
import java.util.TreeMap;

/** Rows without a database. */
public final class MemoryRows implements CatalogRows {
    private final Map<String, ByteString> rows;
    int writes;

    public MemoryRows(Map<String, ByteString> first) {
        rows = new TreeMap<>(first);
    }

    @Override
    public Map<String, ByteString> all() {
        return new TreeMap<>(rows);
    }

    @Override
    public void put(String key, ByteString value) {
        writes++;
        rows.put(key, value);
    }

    @Override
    public void delete(String key) {
        writes++;
        rows.remove(key);
    }
}
