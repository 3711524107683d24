package dev.plinth.tools.dump;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.WireFormat;
import dev.plinth.raft.EntryType;
import dev.plinth.walio.RecordScanner;
import dev.plinth.walio.WalException;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Runs {@code plinth dump-logs -raw}. It prints each record of the write-ahead log as one line,
 * without checking snapshot marks or the order, and continues after records with a wrong CRC. Not
 * thread-safe.
 *
 * <p>The CRCs form a chain: each also covers the records before it. So after one damaged record,
 * all CRCs are wrong until a record of the type {@link #CRC} starts a new chain.
 */
final class RawLogPrinter {
    private static final String SUFFIX = ".wal";
    // The types of records.
    private static final int METADATA = 1;
    private static final int ENTRY = 2;
    private static final int STATE = 3;
    private static final int CRC = 4;
    private static final int SNAPSHOT = 5;

    private final DumpContext context;
    private final PrintStream out;
    private final long firstIndex;

    /** Whether a wrong CRC has been reported since the last CRC record. */
    private boolean isChainBroken;

    /**
     * Prepares a dump.
     *
     * @param firstIndex the first index to print; entries, hard states and snapshot marks with a
     *     smaller one are left out
     */
    RawLogPrinter(DumpContext context, long firstIndex) {
        this.context = context;
        this.out = context.out();
        this.firstIndex = firstIndex;
    }

    void print(Path directory) throws IOException {
        List<DiskFile> files = new ArrayList<>();
        try {
            for (String name : context.disk().list(directory)) {
                if (name.endsWith(SUFFIX)) {
                    files.add(
                            context.disk()
                                    .open(directory.resolve(name), /* mode= */ 0, OpenFlag.READ));
                } else {
                    context.log("Warning: Ignoring not .wal file: " + name);
                }
            }
            try (RecordScanner scanner = new RecordScanner(files)) {
                printAll(scanner);
            }
        } finally {
            for (DiskFile file : files) {
                file.close();
            }
        }
    }

    private void printAll(RecordScanner scanner) throws IOException {
        try {
            while (advanceToValidRecord(scanner)) {
                printRecord(scanner);
            }
            out.println("EOF: All entries were processed.");
        } catch (WalException e) {
            if (e.kind() == WalException.Kind.UNEXPECTED_END) {
                out.println(
                        "ErrUnexpectedEOF: The last record might be corrupted, error: unexpected EOF.");
            }
            context.log("Error: Reading failed: " + e.getMessage());
        }
    }

    /**
     * Moves to the next record with a correct CRC. On the way, this prints the records with a wrong
     * CRC, and reports only the first of them in each chain. Returns false at the end of the log.
     */
    private boolean advanceToValidRecord(RecordScanner scanner) throws IOException {
        while (true) {
            try {
                return scanner.next();
            } catch (WalException e) {
                if (e.kind() != WalException.Kind.CRC_MISMATCH) {
                    throw e;
                }
                if (!isChainBroken) {
                    context.log("Error: Reading entry failed with CRC error: " + e.getMessage());
                    isChainBroken = true;
                }
                printRecord(scanner);
                scanner.skipMismatch();
            }
        }
    }

    private void printRecord(RecordScanner scanner) {
        if (scanner.type() == CRC) {
            isChainBroken = false;
            out.println("CRC: " + Integer.toUnsignedString(scanner.crc()));
            return;
        }
        Fields fields;
        try {
            fields = Fields.of(scanner.data());
        } catch (IOException e) {
            context.log(
                    "Error: unreadable record at " + scanner.nextOffset() + ": " + e.getMessage());
            return;
        }
        // The numbers below are those of protobuf fields. Field 3 is the index of an entry, and the
        // commit index of a hard state. Field 1 is the index of a snapshot mark.
        switch (scanner.type()) {
            case METADATA ->
                    out.printf(
                            Locale.ROOT,
                            "Metadata: NodeID:%s  ClusterID:%s%n",
                            fields.hex(1),
                            fields.hex(2));
            case ENTRY -> {
                if (isWanted(fields.numbers[3])) {
                    out.println("Entry: " + entryText(fields));
                }
            }
            case STATE -> {
                if (isWanted(fields.numbers[3])) {
                    out.printf(
                            Locale.ROOT,
                            "HardState: term:%s vote:%s commit:%s%n",
                            fields.decimal(1),
                            fields.decimal(2),
                            fields.decimal(3));
                }
            }
            case SNAPSHOT -> {
                if (isWanted(fields.numbers[1])) {
                    out.printf(
                            Locale.ROOT,
                            "Snapshot: index:%s term:%s%n",
                            fields.decimal(1),
                            fields.decimal(2));
                }
            }
            default -> context.log("Unexpected WAL log type: " + scanner.type());
        }
    }

    private boolean isWanted(long index) {
        return Long.compareUnsigned(index, firstIndex) >= 0;
    }

    private static String entryText(Fields fields) {
        StringBuilder text = new StringBuilder();
        text.append("Term:").append(fields.decimal(2)).append(" Index:").append(fields.decimal(3));
        if (fields.numbers[1] == EntryType.CONF_CHANGE.number()) {
            text.append(" Type:EntryConfChange");
        } else if (fields.numbers[1] == EntryType.CONF_CHANGE_V2.number()) {
            text.append(" Type:EntryConfChangeV2");
        }
        if (!fields.bytes.isEmpty()) {
            text.append(" Data:").append(CompactText.quote(fields.bytes));
        }
        return text.append(' ').toString();
    }

    /**
     * The fields of a record's protobuf message. All kinds of records fit this form: numbers in the
     * fields 1 to 3, and bytes in field 4.
     *
     * @param numbers indexed by field number. An entry has its type, term and index there, a state
     *     has term, vote and commit index, and a snapshot mark has index and term
     */
    private record Fields(long[] numbers, ByteString bytes) {
        static Fields of(MemorySegment data) throws IOException {
            long[] numbers = new long[4];
            ByteString bytes = ByteString.EMPTY;
            CodedInputStream in = CodedInputStream.newInstance(data.asByteBuffer());
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                int number = WireFormat.getTagFieldNumber(tag);
                int type = WireFormat.getTagWireType(tag);
                if (number < numbers.length && type == WireFormat.WIRETYPE_VARINT) {
                    numbers[number] = in.readUInt64();
                } else if (number == 4 && type == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
                    bytes = in.readBytes();
                } else {
                    in.skipField(tag);
                }
            }
            return new Fields(numbers, bytes);
        }

        String decimal(int field) {
            return Long.toUnsignedString(numbers[field]);
        }

        String hex(int field) {
            return Long.toHexString(numbers[field]);
        }
    }
}
