package dev.plinth.pagestore.inspect;

import dev.plinth.pagestore.file.Pages;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * A bucket's name and number of keys, with its nested buckets, for the offline tools.
 *
 * @param name the bucket's name; {@code root} for the bucket that contains all others
 * @param keyCount number of keys that are not buckets
 * @param children nested buckets, sorted by name
 */
public record BucketStructure(byte[] name, long keyCount, List<BucketStructure> children) {
    /** Reads the structure of all buckets, starting at the root bucket's root page. */
    static BucketStructure of(TreeWalk walk, long rootPage) {
        return of(
                walk,
                "root".getBytes(StandardCharsets.UTF_8),
                TreeWalk.Root.at(rootPage),
                rootPage,
                /* depth= */ 0);
    }

    private static BucketStructure of(
            TreeWalk walk, byte[] name, TreeWalk.Root root, long pageForError, int depth) {
        if (depth > Pages.DEPTH_MAX) {
            throw walk.pages().corrupted(pageForError, "buckets nested too deep");
        }
        List<BucketStructure> children = new ArrayList<>();
        long[] keys = new long[1];
        walk.forEachElement(
                root,
                entry -> {
                    if (entry.isBucket()) {
                        TreeWalk.Root child = entry.bucketRoot();
                        children.add(of(walk, entry.key(), child, child.page(), depth + 1));
                    } else {
                        keys[0]++;
                    }
                });
        return new BucketStructure(name, keys[0], List.copyOf(children));
    }
}
