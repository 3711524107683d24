package dev.plinth.mvcc;

import dev.plinth.mvcc.index.IndexReader;
import dev.plinth.mvcc.index.KeyIndex;
import dev.plinth.mvcc.index.KeyState;
import dev.plinth.mvcc.reclaim.Epochs;
import java.nio.charset.StandardCharsets;

/**
 * Writes and reads a scratch index, so that a new process compiles this code before its first
 * client comes. No other part of a put is as slow in the interpreter, because each access to native
 * memory is a dozen calls there.
 */
public final class IndexWarmUp {
    /** Enough for some leaves. The virtual machine compiles a method after about 200 calls. */
    static final int KEYS = 250;

    private IndexWarmUp() {}

    /** Puts each key twice. Returns how many of the puts it could read back. */
    public static int run() {
        Epochs epochs = new Epochs();
        KeyState state = new KeyState();
        int found = 0;
        try (KeyIndex index = new KeyIndex(epochs)) {
            IndexReader reader = index.newReader();
            for (int revision = 1; revision <= 2 * KEYS; revision++) {
                String name = "warming/up/".concat(Integer.toString(revision % KEYS));
                byte[] key = name.getBytes(StandardCharsets.US_ASCII);
                index.put(key, revision, 0, state);
                int root = index.publish();
                index.published(epochs.advance());
                found += reader.find(root, key, revision, state) ? 1 : 0;
            }
        }
        return found;
    }
}
