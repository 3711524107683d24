package dev.plinth.server.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.replication.consensus.DatabaseReads;
import java.util.HashSet;
import java.util.Set;

/** A database whose pages are all in memory, until a test says otherwise. */
public final class FakeDatabaseReads implements DatabaseReads {
    public final Set<String> keysOnDisk = new HashSet<>();
    public long oldestPageLoad;
    public boolean hasPrefixQuotas;

    @Override
    public long oldestPageLoad() {
        return oldestPageLoad;
    }

    @Override
    public boolean hasPrefixQuotas() {
        return hasPrefixQuotas;
    }

    @Override
    public boolean isCached(byte[] key) {
        return !keysOnDisk.contains(new String(key, UTF_8));
    }
}
