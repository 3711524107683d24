package dev.plinth.walio.peers;

import dev.plinth.walio.frame.Crc32cChain;
import dev.plinth.walio.frame.Frame;
import dev.plinth.walio.frame.MalformedMessageException;
import dev.plinth.walio.frame.ProtoFields;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A log as etcd reads it at its start. This model follows etcd's rules and does not use our own
 * reader, which tolerates more. Wherever etcd would refuse the log, it throws an {@link
 * AssertionError}.
 */
public final class EtcdLog {
    /** A snapshot record. */
    public record Mark(long term, long index) {
        public static final Mark START = new Mark(0, 0);
    }

    /**
     * @param index of an entry or a mark, or the commit index of a hard state
     */
    private record Item(int type, long term, long index) {}

    private record Segment(Path path, long sequence, long firstIndex, List<Item> items) {}

    private final Path directory;
    private final List<Segment> segments = new ArrayList<>();
    private final Crc32cChain chain = new Crc32cChain();
    private final ProtoFields fields = new ProtoFields();
    private byte[] metadata = {};
    private Item state = new Item(Frame.TYPE_STATE, 0, 0);

    private EtcdLog(Path directory) {
        this.directory = directory;
    }

    /** Reads every segment, because etcd looks for marks also in those that it does not need. */
    public static EtcdLog read(SimulatedDisk disk, Path directory) throws IOException {
        EtcdLog log = new EtcdLog(directory);
        List<String> names =
                disk.list(directory).stream().filter(name -> name.endsWith(".wal")).toList();
        for (String name : names) {
            Path path = directory.resolve(name);
            require(name.matches("[0-9a-f]{16}-[0-9a-f]{16}\\.wal"), path, "bad wal name");
            Segment segment =
                    new Segment(
                            path,
                            Long.parseLong(name, 0, 16, 16),
                            Long.parseLong(name, 17, 33, 16),
                            new ArrayList<>());
            log.segments.add(segment);
            log.decode(segment, disk.content(path), name.equals(names.getLast()));
            // A later start may begin at this segment, even if this one does not.
            List<Item> items = segment.items;
            require(
                    items.size() >= 2
                            && items.get(0).type == Frame.TYPE_CRC
                            && items.get(1).type == Frame.TYPE_METADATA,
                    path,
                    "the segment has no head");
        }
        return log;
    }

    private void decode(Segment segment, byte[] file, boolean isLast) {
        ByteBuffer bytes = ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN);
        int at = 0;
        while (at < file.length) {
            int start = at + Long.BYTES;
            // Less than a word counts as a record that is too long.
            long word = start <= file.length ? bytes.getLong(at) : -1;
            if (word == 0) {
                return;
            }
            long length = word & ~(0xffL << 56);
            long end = start + length + (word < 0 ? (word >>> 56) & 7 : 0);
            if (end > file.length || !add(segment, file, start, (int) length)) {
                boolean isTorn = end > file.length || hasSectorOfZeros(file, start, (int) end);
                require(isLast && isTorn, segment.path, "cannot repair the record at offset " + at);
                return;
            }
            at = (int) end;
        }
    }

    /** Returns false if the record is malformed or has the wrong crc. */
    private boolean add(Segment segment, byte[] file, int start, int length) {
        try {
            long[] record = fieldsOf(file, start, length, true);
            int type = (int) record[1];
            int crc = (int) record[2];
            int from = (int) record[3];
            int dataLength = (int) record[0];
            if (type == Frame.TYPE_CRC) {
                require(chain.value() == 0 || chain.value() == crc, segment.path, "crc mismatch");
                chain.seed(crc);
            } else if (chain.update(ByteBuffer.wrap(file), from, dataLength) != crc) {
                return false;
            }
            if (type == Frame.TYPE_METADATA) {
                byte[] found = Arrays.copyOfRange(file, from, from + dataLength);
                boolean isSame = metadata.length == 0 || Arrays.equals(metadata, found);
                require(isSame, segment.path, "conflicting metadata found");
                metadata = found;
            }
            long[] data = fieldsOf(file, from, dataLength, type == Frame.TYPE_SNAPSHOT);
            Item item =
                    switch (type) {
                        case Frame.TYPE_ENTRY -> new Item(type, data[2], data[3]);
                        case Frame.TYPE_STATE -> new Item(type, data[1], data[3]);
                        case Frame.TYPE_SNAPSHOT -> new Item(type, data[2], data[1]);
                        case Frame.TYPE_CRC, Frame.TYPE_METADATA -> new Item(type, 0, 0);
                        default -> throw refusal(segment.path, "unexpected block type " + type);
                    };
            state = type == Frame.TYPE_STATE ? item : state;
            segment.items.add(item);
            return true;
        } catch (MalformedMessageException _) {
            return false;
        }
    }

    /**
     * The fields 1 to 3 of a message. If the third has bytes, element 3 is their offset, and
     * element 0 their length.
     */
    private long[] fieldsOf(byte[] file, int start, int length, boolean hasBytes)
            throws MalformedMessageException {
        long[] values = new long[4];
        fields.reset(MemorySegment.ofArray(file), start, length);
        while (fields.next()) {
            if (fields.number() > 3) {
                continue;
            }
            if (fields.number() < 3 || !hasBytes) {
                values[fields.number()] = fields.varint();
            } else {
                values[fields.number()] = fields.bytesOffset();
                values[0] = fields.bytesLength();
            }
        }
        return values;
    }

    private static boolean hasSectorOfZeros(byte[] file, int start, int end) {
        byte[] zeros = new byte[Frame.SECTOR_BYTES];
        for (int from = start, to; from < end; from = to) {
            to = Math.min(end, (from / zeros.length + 1) * zeros.length);
            if (Arrays.equals(file, from, to, zeros, 0, to - from)) {
                return true;
            }
        }
        return false;
    }

    /** The marks that the last hard state has committed, in the order of the log. */
    public List<Mark> validMarks() {
        return segments.stream()
                .flatMap(segment -> segment.items.stream())
                .filter(item -> item.type == Frame.TYPE_SNAPSHOT && item.index <= state.index)
                .map(item -> new Mark(item.term, item.index))
                .toList();
    }

    /** Where etcd 3.7 begins. Older versions also need the mark's snapshot file. */
    public Mark lastValidMark() {
        List<Mark> marks = validMarks();
        return marks.isEmpty() ? Mark.START : marks.getLast();
    }

    /** Replays the log from a mark, and returns the index of its last entry. */
    public long replayFrom(Mark mark) {
        int first = segments.size() - 1;
        while (first >= 0 && segments.get(first).firstIndex > mark.index) {
            first--;
        }
        require(first >= 0, directory, "no segment matches the snapshot index " + mark.index);
        long lastIndex = mark.index;
        boolean hasState = state.term == 0;
        long sequence = segments.get(first).sequence;
        for (Segment segment : segments.subList(first, segments.size())) {
            require(segment.sequence == sequence++, segment.path, "the one before it is missing");
            for (Item item : segment.items) {
                hasState |= item.type == Frame.TYPE_STATE;
                if (item.type == Frame.TYPE_ENTRY && item.index > mark.index) {
                    if (item.index > lastIndex + 1) {
                        throw refusal(
                                segment.path, "entry " + item.index + " follows " + lastIndex);
                    }
                    lastIndex = item.index;
                } else if (item.type == Frame.TYPE_SNAPSHOT && item.index == mark.index) {
                    require(item.term == mark.term, segment.path, "snapshot mismatch");
                }
            }
        }
        require(hasState, directory, "the term and the vote are lost from " + mark + " on");
        require(
                mark.index <= state.index && state.index <= lastIndex,
                directory,
                "state.commit %d is out of range [%d, %d]"
                        .formatted(state.index, mark.index, lastIndex));
        return lastIndex;
    }

    private static void require(boolean condition, Path path, String otherwise) {
        if (!condition) {
            throw refusal(path, otherwise);
        }
    }

    private static AssertionError refusal(Path path, String reason) {
        return new AssertionError("etcd would refuse " + path + ": " + reason);
    }
}
