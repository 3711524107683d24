package dev.plinth.pagestore.inspect;

import dev.plinth.pagestore.error.DatabaseException.Corrupted;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.BucketHeader;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.FreelistPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;

/**
 * A copy of a run from an untrusted file. A run is a page and its overflow pages. Each access to an
 * element checks that it is inside the run. Not thread-safe.
 */
public final class RawRun implements AutoCloseable {
    private final Path path;
    private final long page;
    private final MemorySegment segment;
    private final Arena arena;

    RawRun(Path path, long page, MemorySegment segment, Arena arena) {
        this.path = path;
        this.page = page;
        this.segment = segment;
        this.arena = arena;
    }

    /** The bytes; valid until the run is closed. */
    public MemorySegment segment() {
        return segment;
    }

    /** Size of the run in bytes. */
    public long sizeBytes() {
        return segment.byteSize();
    }

    /** The type of page, see {@link PageHeader}. */
    public int flags() {
        return PageHeader.flags(segment, 0);
    }

    /** The name of the page type. */
    public String type() {
        return PageHeader.typeName(flags());
    }

    /** Number of elements according to the header. */
    public int count() {
        return PageHeader.count(segment, 0);
    }

    /** Number of overflow pages. */
    public long overflow() {
        return PageHeader.overflow(segment, 0);
    }

    /** The fields of a meta page. */
    public Meta meta() {
        return Meta.read(segment, 0);
    }

    /** The version in a meta page. */
    public int metaVersion() {
        return Meta.version(segment, 0);
    }

    /** The checksum stored in a meta page. */
    public long metaChecksum() {
        return Meta.checksum(segment, 0);
    }

    /** The key of an element in a leaf or branch. */
    public byte[] key(int index) {
        boolean isBranch = flags() == PageHeader.BRANCH;
        long element = elementOffset(index);
        long offset =
                isBranch
                        ? BranchPage.keyOffset(segment, element)
                        : LeafPage.keyOffset(segment, element);
        int size =
                isBranch
                        ? BranchPage.keySize(segment, element)
                        : LeafPage.keySize(segment, element);
        return copy(index, offset, size);
    }

    /**
     * The value of an element in a leaf. For a bucket, its header, followed by its content if it is
     * inline.
     */
    public byte[] value(int index) {
        long element = elementOffset(index);
        long keyEnd =
                LeafPage.keyOffset(segment, element)
                        + (LeafPage.keySize(segment, element) & 0xFFFF_FFFFL);
        return copy(index, keyEnd, LeafPage.valueSize(segment, element));
    }

    /** Whether an element of a leaf is a bucket. */
    public boolean isBucket(int index) {
        return LeafPage.isBucket(segment, elementOffset(index));
    }

    /** The flags of an element in a leaf. */
    public int elementFlags(int index) {
        return LeafPage.flags(segment, elementOffset(index));
    }

    /**
     * The root page of the bucket in a leaf element; 0 if the bucket is inline, that is, stored in
     * the element's value.
     */
    public long bucketRoot(int index) {
        return BucketHeader.root(MemorySegment.ofArray(bucketValue(index)), 0);
    }

    /** The sequence number of the bucket in a leaf element; unsigned. */
    public long bucketSequence(int index) {
        return BucketHeader.sequence(MemorySegment.ofArray(bucketValue(index)), 0);
    }

    private byte[] bucketValue(int index) {
        byte[] value = value(index);
        if (value.length < BucketHeader.SIZE) {
            throw new Corrupted(
                    path, page, "element " + index + ": bucket value is shorter than its header");
        }
        return value;
    }

    /** The child page of an element in a branch. */
    public long child(int index) {
        return BranchPage.child(segment, elementOffset(index));
    }

    /**
     * Number of ids on a free list page. Unlike {@link #count}, this is also right if the number is
     * too large for the header.
     */
    public long freelistCount() {
        long count = FreelistPage.count(segment, 0);
        if (count < 0 || count > (sizeBytes() - FreelistPage.ids(segment, 0)) / Long.BYTES) {
            throw new Corrupted(
                    path, page, "freelist claims " + Long.toUnsignedString(count) + " pages");
        }
        return count;
    }

    /** An id on a free list page, in stored order. */
    public long freelistId(long index) {
        return segment.get(Bytes.LONG, FreelistPage.ids(segment, 0) + index * Long.BYTES);
    }

    /**
     * Returns where an element's header begins. {@code LeafPage} also works for a branch, whose
     * element headers have the same size.
     */
    private long elementOffset(int index) {
        long element = LeafPage.element(0, index);
        if (element + LeafPage.ELEMENT_SIZE > sizeBytes()) {
            throw new Corrupted(
                    path, page, count() + " elements do not fit into " + sizeBytes() + " bytes");
        }
        return element;
    }

    private byte[] copy(int index, long offset, int size) {
        long length = size & 0xFFFF_FFFFL;
        if (offset + length > sizeBytes()) {
            throw new Corrupted(
                    path,
                    page,
                    "element "
                            + index
                            + " reaches outside of its page: "
                            + length
                            + " bytes at "
                            + offset
                            + " of "
                            + sizeBytes());
        }
        return Bytes.copy(segment, offset, size);
    }

    @Override
    public void close() {
        arena.close();
    }
}
