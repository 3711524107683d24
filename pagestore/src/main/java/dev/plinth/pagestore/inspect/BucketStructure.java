package dev.plinth.pagestore.inspect;

import dev.plinth.pagestore.tree.BucketPath;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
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
        // Buckets nest too deep for the thread's stack.
        Deque<Unfinished> enclosing = new ArrayDeque<>();
        byte[] rootName = "root".getBytes(StandardCharsets.UTF_8);
        Unfinished current =
                new Unfinished(walk, rootName, TreeWalk.Root.at(rootPage), BucketPath.TOP);
        while (true) {
            Child child = current.unread.poll();
            if (child != null) {
                enclosing.push(current);
                BucketPath path = current.path.child(child.name, child.root.page(), walk.pages());
                current = new Unfinished(walk, child.name, child.root, path);
                continue;
            }
            var done = new BucketStructure(current.name, current.keys, List.copyOf(current.read));
            if (enclosing.isEmpty()) {
                return done;
            }
            current = enclosing.pop();
            current.read.add(done);
        }
    }

    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Child(byte[] name, TreeWalk.Root root) {}

    /** A bucket whose own keys are counted, but whose nested buckets are not all read yet. */
    private static final class Unfinished {
        final byte[] name;
        final BucketPath path;
        final Deque<Child> unread = new ArrayDeque<>();
        final List<BucketStructure> read = new ArrayList<>();
        long keys;

        Unfinished(TreeWalk walk, byte[] name, TreeWalk.Root root, BucketPath path) {
            this.name = name;
            this.path = path;
            walk.forEachElement(
                    root,
                    entry -> {
                        if (entry.isBucket()) {
                            unread.add(new Child(entry.key(), entry.bucketRoot()));
                        } else {
                            keys++;
                        }
                    });
        }
    }
}
