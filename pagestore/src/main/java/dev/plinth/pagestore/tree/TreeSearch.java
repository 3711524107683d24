package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds keys in the committed pages of a tree. It allocates nothing, and any thread may use it.
 *
 * <p>A page is only validated on its first use; later uses just test a bit. If possible, the search
 * within a page starts at a guess of the key's position ({@link KeyPositionEstimate}).
 */
public final class TreeSearch {
    public static final long NOT_FOUND = -1;

    private static final long NO_ELEMENT = -1;

    private TreeSearch() {}

    /**
     * Finds a key.
     *
     * @param rootOffset where the root page starts in the mapping
     * @return the offset of the leaf element with this key, or {@link #NOT_FOUND}
     */
    public static long find(Pages pages, long rootOffset, byte[] key, int keyLength) {
        return find(
                pages, rootOffset, key, keyLength, /* onLeafEntered= */ null, /* mayWait= */ true);
    }

    /**
     * Finds a key, and reports which leaf it has searched.
     *
     * @param onLeafEntered gets the offset of that leaf, whether or not it has the key; may be null
     * @param mayWait see {@link Pages#locate(long, boolean)}
     */
    public static long find(
            Pages pages,
            long rootOffset,
            byte[] key,
            int keyLength,
            @Nullable LongConsumer onLeafEntered,
            boolean mayWait) {
        MemorySegment map = pages.map();
        boolean usesEstimates = KeyPositionEstimate.isUsefulFor(key, keyLength);
        float estimate = KeyPositionEstimate.NONE;
        // The branch element that has the first key after the current page. The last page of a
        // level has none.
        long upperBoundElement = NO_ELEMENT;
        long pageOffset = rootOffset;
        for (int depth = 1; !PageHeader.isLeaf(map, pageOffset); depth++) {
            int index = BranchPage.search(map, pageOffset, key, keyLength, estimate);
            long element = BranchPage.element(pageOffset, index);
            if (index + 1 < PageHeader.count(map, pageOffset)) {
                upperBoundElement = element + BranchPage.ELEMENT_SIZE;
            }
            pageOffset = pages.locate(BranchPage.child(map, element), mayWait);
            if (depth == Pages.DEPTH_MAX) {
                throw tooDeep(pages, pageOffset);
            }
            Prefetch.pageStart(map, pageOffset);
            if (usesEstimates && upperBoundElement != NO_ELEMENT) {
                estimate =
                        KeyPositionEstimate.fractionBetween(
                                map, element, upperBoundElement, key, keyLength);
            }
        }
        if (onLeafEntered != null) {
            onLeafEntered.accept(pageOffset);
        }
        int index = LeafPage.search(map, pageOffset, key, keyLength, estimate);
        return index < 0 ? NOT_FOUND : LeafPage.element(pageOffset, index);
    }

    static RuntimeException tooDeep(Pages pages, long offset) {
        return pages.corrupted(
                offset / pages.pageSize(),
                "tree of more than " + Pages.DEPTH_MAX + " levels: its pages form a cycle");
    }
}
