package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Finds where a scan of a committed tree can continue after a damaged page. */
public final class IntactKeys {
    private IntactKeys() {}

    /**
     * Returns the first key at or after {@code from} that can be reached through intact pages
     * alone; null if there is none.
     */
    public static byte @Nullable [] firstAtOrAfter(BucketTree tree, byte[] from) {
        return firstAtOrAfter(tree.pages, tree.rootOffset(), from, /* depth= */ 0);
    }

    private static byte @Nullable [] firstAtOrAfter(
            Pages pages, long offset, byte[] from, int depth) {
        if (depth > Pages.DEPTH_MAX) {
            throw TreeSearch.tooDeep(pages, offset);
        }
        MemorySegment map = pages.map();
        if (PageHeader.isLeaf(map, offset)) {
            return firstInLeaf(map, offset, from);
        }
        int count = PageHeader.count(map, offset);
        for (int i = 0; i < count; i++) {
            if (i + 1 < count && Arrays.compareUnsigned(branchKey(map, offset, i + 1), from) <= 0) {
                continue; // all keys of this child are less than "from"
            }
            long child;
            try {
                child = pages.locate(BranchPage.child(map, BranchPage.element(offset, i)));
            } catch (DatabaseException.Corrupted _) {
                continue;
            }
            byte[] found = firstAtOrAfter(pages, child, from, depth + 1);
            if (found != null) {
                return found;
            }
        }
        return null;
    }

    private static byte @Nullable [] firstInLeaf(MemorySegment map, long offset, byte[] from) {
        for (int i = 0; i < PageHeader.count(map, offset); i++) {
            long element = LeafPage.element(offset, i);
            byte[] key =
                    Bytes.copy(
                            map, LeafPage.keyOffset(map, element), LeafPage.keySize(map, element));
            if (Arrays.compareUnsigned(key, from) >= 0) {
                return key;
            }
        }
        return null;
    }

    private static byte[] branchKey(MemorySegment map, long offset, int index) {
        long element = BranchPage.element(offset, index);
        return Bytes.copy(
                map, BranchPage.keyOffset(map, element), BranchPage.keySize(map, element));
    }
}
