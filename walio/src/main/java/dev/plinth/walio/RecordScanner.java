package dev.plinth.walio;

import dev.plinth.walio.frame.Crc32cChain;
import dev.plinth.walio.frame.Frame;
import dev.plinth.walio.frame.MalformedMessageException;
import dev.plinth.walio.frame.ProtoFields;
import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.Supplier;

/**
 * Reads the records of consecutive write-ahead log segments one by one and checks their framing,
 * protobuf encoding and crc chain. A record is a word with its length, an encoded walpb.Record, and
 * padding to a multiple of 8 bytes. Its crc continues that of the record before. The files are not
 * trusted: a length field never makes the scanner read or allocate more than the file's size.
 *
 * <p>It follows etcd's rules. A zero length word ends a file. A record that does not fit in its
 * file is an unexpected end. The same holds for a record in the last file that fails its check and
 * contains a sector of zeros: it is a torn write, which a crash has interrupted.
 *
 * <p>Only one thread at a time may use a scanner. Records are views that stay valid until the next
 * call of {@link #next}; nothing is allocated per record.
 */
public final class RecordScanner implements AutoCloseable {
    private static final ValueLayout.OfLong WORD =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    private static final MemorySegment ZEROS =
            MemorySegment.ofArray(new byte[64 * 1024]).asReadOnly();

    /** How many bytes to read from the file at a time. */
    private static final int WINDOW_BYTES = 1 << 20;

    private final List<DiskFile> files;
    private final long[] fileSizes;
    private final Crc32cChain chain = new Crc32cChain();
    private final ProtoFields fields = new ProtoFields();
    private final Supplier<Arena> arenaFactory;
    private Arena arena;

    /**
     * The read buffer. It holds {@link #windowLength} bytes of the current file, from offset {@link
     * #windowStart} on.
     */
    private MemorySegment window;

    private ByteBuffer windowBuffer;
    private long windowStart;
    private long windowLength;
    private int currentFileIndex;
    private long nextOffset;

    /** Where the current record begins in its file. */
    private long offset;

    /** Where the last parsed record ends, even if its crc was wrong. */
    private long endOffset;

    private int type;
    private int crc;
    private long dataOffset;
    private long dataLength;
    private int chainValue;

    /**
     * Creates a scanner at the first record of the first file. The caller still owns the files and
     * closes them.
     *
     * @param files open segments, sorted by name
     */
    public RecordScanner(List<DiskFile> files) throws IOException {
        this(files, Arena::ofConfined);
    }

    /**
     * Creates a scanner that takes its memory from {@code arenaFactory}. With shared arenas,
     * another thread may continue or close it.
     */
    RecordScanner(List<DiskFile> files, Supplier<Arena> arenaFactory) throws IOException {
        this.files = List.copyOf(files);
        this.arenaFactory = arenaFactory;
        this.fileSizes = new long[files.size()];
        for (int i = 0; i < fileSizes.length; i++) {
            fileSizes[i] = files.get(i).size();
        }
        this.arena = arenaFactory.get();
        long longest = Arrays.stream(fileSizes).max().orElse(0);
        this.window = arena.allocate(Math.clamp(longest, Frame.SECTOR_BYTES, WINDOW_BYTES));
        this.windowBuffer = window.asByteBuffer();
    }

    /**
     * Moves to the next record.
     *
     * @return false at the end of the log
     * @throws WalException with kind UNEXPECTED_END, MALFORMED or CRC_MISMATCH; the scanner does
     *     not advance
     */
    public boolean next() throws IOException {
        while (currentFileIndex < files.size()) {
            long available = fetch(nextOffset, Frame.WORD_BYTES);
            if (available > 0 && available < Frame.WORD_BYTES) {
                throw failure(WalException.Kind.UNEXPECTED_END, "");
            }
            long lengthWord = available == 0 ? 0 : window.get(WORD, nextOffset - windowStart);
            if (lengthWord != 0) {
                readRecord(lengthWord);
                return true;
            }
            if (isLastFile()) {
                return false;
            }
            currentFileIndex++;
            nextOffset = 0;
            windowLength = 0;
        }
        return false;
    }

    /**
     * Continues at a record of the first file. The arguments are the {@link #nextOffset} and {@link
     * #chainValue} that an earlier scanner had there.
     */
    void resume(long recordOffset, int crcBefore) {
        nextOffset = recordOffset;
        chain.seed(crcBefore);
        chainValue = crcBefore;
    }

    private void readRecord(long lengthWord) throws IOException {
        long recordBytes = Frame.recordBytes(lengthWord);
        int padBytes = Frame.declaredPadding(lengthWord);
        // This limit does not subtract the length word. The fetch below catches a record that is
        // too long by that much.
        long limit = fileSizes[currentFileIndex] - nextOffset - padBytes;
        if (recordBytes > limit) {
            throw failure(
                    WalException.Kind.UNEXPECTED_END, tooLongMessage(recordBytes, padBytes, limit));
        }
        if (padBytes != Frame.paddingFor(recordBytes)) {
            // etcd accepts this and continues at an offset that is not a multiple of 8, where a
            // length word could be torn.
            throw failure(
                    WalException.Kind.MALFORMED,
                    "length word "
                            + Long.toHexString(lengthWord)
                            + ": padding does not fit the length");
        }
        long bodyOffset = nextOffset + Frame.WORD_BYTES;
        long bodyBytes = recordBytes + padBytes;
        if (fetch(bodyOffset, bodyBytes) < bodyBytes) {
            throw failure(WalException.Kind.UNEXPECTED_END, "");
        }
        offset = nextOffset;
        try {
            parse(bodyOffset - windowStart, recordBytes);
        } catch (MalformedMessageException e) {
            throw failure(kindUnlessTorn(WalException.Kind.MALFORMED, bodyBytes), e.reason());
        }
        endOffset = bodyOffset + bodyBytes;
        checkCrc(bodyBytes);
        chainValue = chain.value();
        nextOffset = endOffset;
    }

    private String tooLongMessage(long recordBytes, int padBytes, long limit) {
        return String.format(
                Locale.ROOT,
                "[wal] max entry size limit exceeded when reading \"%s\", recBytes: %d,"
                        + " fileSize(%d) - offset(%d) - padBytes(%d) = entryLimit(%d)",
                file().path().getFileName(),
                recordBytes,
                fileSizes[currentFileIndex],
                nextOffset,
                padBytes,
                limit);
    }

    /**
     * Parses the walpb.Record in this range of the window. Field 1 is the type, 2 the crc, and 3
     * the data.
     */
    private void parse(long start, long length) throws MalformedMessageException {
        type = 0;
        crc = 0;
        dataOffset = start;
        dataLength = 0;
        fields.reset(window, start, length);
        while (fields.next()) {
            switch (fields.number()) {
                case 1 -> type = Math.clamp(fields.varint(), -1, Integer.MAX_VALUE);
                case 2 -> crc = (int) fields.varint();
                case 3 -> {
                    dataOffset = fields.bytesOffset();
                    dataLength = fields.bytesLength();
                }
                default -> {}
            }
        }
    }

    private void checkCrc(long bodyBytes) throws WalException {
        int computed = chain.value();
        if (type == Frame.TYPE_CRC) {
            // 0 means that nothing has been read yet. A log whose old segments were purged starts
            // with any crc.
            if (computed != 0 && computed != crc) {
                throw failure(WalException.Kind.CRC_MISMATCH, mismatchMessage(computed));
            }
            chain.seed(crc);
            return;
        }
        computed = chain.update(windowBuffer, (int) dataOffset, (int) dataLength);
        if (computed != crc) {
            WalException.Kind kind = kindUnlessTorn(WalException.Kind.CRC_MISMATCH, bodyBytes);
            throw failure(
                    kind, kind == WalException.Kind.CRC_MISMATCH ? mismatchMessage(computed) : "");
        }
    }

    private String mismatchMessage(int computed) {
        return "expected: "
                + Integer.toHexString(crc)
                + " computed: "
                + Integer.toHexString(computed);
    }

    /**
     * Returns UNEXPECTED_END if the bad record looks like a torn write, and otherwise {@code kind}.
     */
    private WalException.Kind kindUnlessTorn(WalException.Kind kind, long bodyBytes) {
        return isLastFile() && hasZeroSector(nextOffset + Frame.WORD_BYTES, bodyBytes)
                ? WalException.Kind.UNEXPECTED_END
                : kind;
    }

    /**
     * Whether a range of the file, cut at the sector boundaries, has a piece that is all zeros. The
     * first and the last piece may be shorter than a sector.
     */
    private boolean hasZeroSector(long start, long length) {
        long at = start;
        long end = start + length;
        while (at < end) {
            long border = Math.min(end, (at / Frame.SECTOR_BYTES + 1) * Frame.SECTOR_BYTES);
            if (isZero(window, at - windowStart, border - at)) {
                return true;
            }
            at = border;
        }
        return false;
    }

    /** Whether a range contains only zeros. Runs at memory bandwidth. */
    static boolean isZero(MemorySegment segment, long offset, long length) {
        long at = offset;
        long end = offset + length;
        while (at < end) {
            long piece = Math.min(end - at, ZEROS.byteSize());
            if (MemorySegment.mismatch(segment, at, at + piece, ZEROS, 0, piece) >= 0) {
                return false;
            }
            at += piece;
        }
        return true;
    }

    /**
     * Loads a range of the current file into the window. Returns how many of its bytes the file
     * has.
     */
    private long fetch(long from, long length) throws IOException {
        boolean inWindow = from >= windowStart && from + length <= windowStart + windowLength;
        if (!inWindow) {
            if (length > window.byteSize()) {
                growWindow(length);
            }
            windowStart = from;
            long wanted =
                    Math.min(window.byteSize(), Math.max(0, fileSizes[currentFileIndex] - from));
            windowLength = wanted == 0 ? 0 : file().pread(window.asSlice(0, wanted), from);
        }
        return Math.min(length, windowStart + windowLength - from);
    }

    private void growWindow(long length) throws IOException {
        // A ByteBuffer cannot be larger.
        if (length > Integer.MAX_VALUE - 8) {
            throw failure(WalException.Kind.MALFORMED, "a record of " + length + " bytes");
        }
        Arena old = arena;
        arena = arenaFactory.get();
        window = arena.allocate(length);
        windowBuffer = window.asByteBuffer();
        old.close();
    }

    private WalException failure(WalException.Kind kind, String detail) {
        return WalException.at(kind, file().path(), nextOffset, detail);
    }

    private boolean isLastFile() {
        return currentFileIndex == files.size() - 1;
    }

    /**
     * Type of the current record, see {@link Frame}. A number outside the range of an int becomes
     * -1 or {@link Integer#MAX_VALUE}, which are no types either.
     */
    public int type() {
        return type;
    }

    /** The crc stored in the current record. */
    public int crc() {
        return crc;
    }

    /** Data of the current record, valid until the next call of {@link #next}. */
    public MemorySegment data() {
        return window.asSlice(dataOffset, dataLength).asReadOnly();
    }

    /** File offset of the current record's length word. */
    public long offset() {
        return offset;
    }

    /** The file of the current record, or the one in which reading ended. */
    public DiskFile file() {
        return files.get(Math.min(currentFileIndex, files.size() - 1));
    }

    /** The position of {@link #file} in the list of files, from 0. */
    int fileIndex() {
        return Math.min(currentFileIndex, files.size() - 1);
    }

    /** File offset at which the next record starts: right after the last good one. */
    public long nextOffset() {
        return nextOffset;
    }

    /** The running crc after the last good record. */
    public int chainValue() {
        return chainValue;
    }

    /**
     * Skips a record whose crc did not match, for dumping a damaged log. The chain stays wrong
     * until the next crc record.
     */
    public void skipMismatch() {
        if (type == Frame.TYPE_CRC) {
            chain.seed(crc);
        }
        nextOffset = endOffset;
    }

    @Override
    public void close() {
        arena.close();
    }
}
