package dev.plinth.tools.dump;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.WireFormat;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.GoText;
import dev.plinth.cli.RawProcessInput;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.server.config.FlagException;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagSyntax;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.FlagValues;
import dev.plinth.server.config.GoFlag;
import dev.plinth.server.files.DataDirPath;
import dev.plinth.server.state.cluster.ConfStateJson;
import dev.plinth.text.FileErrors;
import dev.plinth.walio.LogEntry;
import dev.plinth.walio.LogState;
import dev.plinth.walio.Replay;
import dev.plinth.walio.SnapshotMark;
import dev.plinth.walio.SnapshotMarks;
import dev.plinth.walio.io.PosixException;
import dev.plinth.walio.snap.SnapshotDirectory;
import dev.plinth.walio.snap.SnapshotFile;
import dev.plinth.walio.snap.SnapshotFileException;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * {@code plinth dump-logs}: prints the write-ahead log as text, in the format of etcd's own tool as
 * of 3.6. It takes no locks and changes nothing, so it can run while the member runs.
 */
public final class DumpLogs {
    private static final String START_SNAP = "start-snap";
    private static final String START_INDEX = "start-index";
    private static final String END_INDEX = "end-index";
    private static final String WAL_DIR = "wal-dir";
    private static final String ENTRY_TYPE = "entry-type";
    private static final String DECODER = "stream-decoder";
    private static final String RAW = "raw";

    /** The flags, in the order in which the usage lists them. */
    private static final FlagTable FLAGS =
            FlagTable.of(
                    indexFlag(END_INDEX, "The index to stop dumping before; 0 for none"),
                    new GoFlag(
                            ENTRY_TYPE,
                            new FlagSyntax.Text(),
                            EntryFilter.DEFAULT,
                            EntryFilter.USAGE),
                    new GoFlag(
                            RAW,
                            new FlagSyntax.Bool(),
                            "false",
                            "Print each record, even if the log is damaged"),
                    indexFlag(START_INDEX, "The index after which to start dumping"),
                    textFlag(START_SNAP, "The base name of snapshot file to start dumping"),
                    textFlag(
                            DECODER,
                            "The program that decodes requests: it reads one line of hexadecimal digits for\n"
                                    + "each entry and answers with one line \"status|data\""),
                    textFlag(
                            WAL_DIR,
                            "If set, dumps the log in this folder instead of 'data-dir/member/wal'"));

    private final DumpContext context;
    private final PrintStream out;
    private final FlagValues flags;

    private DumpLogs(DumpContext context, FlagValues flags) {
        this.context = context;
        this.out = context.out();
        this.flags = flags;
    }

    private static GoFlag indexFlag(String name, String help) {
        return new GoFlag(name, FlagSyntax.WholeNumber.UINT64, "0", help);
    }

    private static GoFlag textFlag(String name, String help) {
        return new GoFlag(name, new FlagSyntax.Text(), "", help);
    }

    /**
     * Runs the command and ends the process. The exit code is 0, 1 if the log cannot be read, or 2
     * for invalid flags.
     */
    public static void main(String[] words) {
        System.exit(run(DumpContext.ofProcess(), RawProcessInput.arguments(words)));
    }

    public static int run(DumpContext context, List<String> words) {
        try {
            FlagParser.Result parsed = new FlagParser(FLAGS).parse(words);
            if (parsed.isHelpAsked()) {
                context.out()
                        .println(
                                "Usage: plinth dump-logs [flags] DATA_DIR\n\nPrints the write-ahead log of a member as text.\n");
                printUsage(context.out());
            } else {
                new DumpLogs(context, parsed.values()).dump(parsed.rest());
            }
            return 0;
        } catch (FlagException e) {
            context.err().println(e.getMessage());
            printUsage(context.err());
            return 2;
        } catch (CommandFailure e) {
            context.out().flush();
            context.log(String.valueOf(e.getMessage()));
            return 1;
        } catch (InvalidPathException e) {
            context.log(FileErrors.explainNotUtf8(e.getInput()));
            return 1;
        } finally {
            context.out().flush();
            context.err().flush();
        }
    }

    /** Lists the flags like Go's flag package. */
    private static void printUsage(PrintStream to) {
        to.println("Usage of dump-logs:");
        for (GoFlag flag : FLAGS.all()) {
            boolean isText = flag.type() instanceof FlagSyntax.Text;
            String label = isText ? " string" : flag.name().equals(RAW) ? "" : " uint";
            String defaultNote =
                    isText && !flag.defaultText().isEmpty()
                            ? " (default " + GoText.quote(flag.defaultText()) + ")"
                            : "";
            to.println("  -" + flag.name() + label);
            to.println("    \t" + flag.help().replace("\n", "\n    \t") + defaultNote);
        }
    }

    private long unsignedFlag(String flag) {
        return Long.parseUnsignedLong(flags.text(flag));
    }

    private void dump(List<String> arguments) throws CommandFailure {
        if (arguments.size() != 1) {
            throw new CommandFailure(
                    "Must provide data-dir argument (got [" + String.join(" ", arguments) + "])");
        }
        if (!flags.text(START_SNAP).isEmpty() && unsignedFlag(START_INDEX) != 0) {
            throw new CommandFailure("start-snap and start-index flags cannot be used together.");
        }
        Path memberDirectory;
        try {
            memberDirectory =
                    DataDirPath.locate(context.directory().resolve(arguments.getFirst()))
                            .resolve("member");
        } catch (IOException e) {
            throw new CommandFailure(String.valueOf(e.getMessage()));
        }
        Path wal =
                flags.text(WAL_DIR).isEmpty()
                        ? memberDirectory.resolve("wal")
                        : context.directory().resolve(flags.text(WAL_DIR));
        if (flags.bool(RAW)) {
            dumpRaw(wal);
        } else {
            dumpEntries(wal, memberDirectory.resolve("snap"));
        }
    }

    private void dumpRaw(Path wal) throws CommandFailure {
        if (!flags.text(START_SNAP).isEmpty()
                || flags.isGiven(ENTRY_TYPE)
                || flags.isGiven(DECODER)) {
            throw new CommandFailure(
                    "flags --start-snap, --entry-type, --stream-decoder cannot be used in the RAW mode.");
        }
        try {
            new RawLogPrinter(context, unsignedFlag(START_INDEX)).print(wal);
        } catch (IOException e) {
            throw new CommandFailure("Error: Failed to read directory content: " + e.getMessage());
        }
    }

    // ---- where to start ----

    private void dumpEntries(Path wal, Path snapDir) throws CommandFailure {
        SnapshotMark from =
                flags.isGiven(START_INDEX)
                        ? startAtIndex(wal)
                        : startAtSnapshot(snapshotFile(snapDir));
        Replay replay = readLog(wal, from);
        List<LogEntry> entries = replay.entries().stream().filter(this::isBeforeEnd).toList();
        printMetadata(replay);
        out.println("WAL entries: " + entries.size());
        if (!entries.isEmpty()) {
            out.println("lastIndex=" + Long.toUnsignedString(entries.getLast().index()));
        }
        String decoder = flags.text(DECODER);
        out.printf(
                Locale.ROOT,
                "%4s\t%10s\ttype\tdata%s%n",
                "term",
                "index",
                decoder.isEmpty() ? "" : "\tdecoder_status\tdecoded_data");
        printEntries(entries, decoder);
    }

    private boolean isBeforeEnd(LogEntry entry) {
        long end = unsignedFlag(END_INDEX);
        return end == 0 || Long.compareUnsigned(entry.index(), end) < 0;
    }

    /**
     * Prints that the dump starts at {@code -start-index}, and returns the position after which the
     * log is read: the log's snapshot mark at that index, or else a made-up one with term 0.
     */
    private SnapshotMark startAtIndex(Path wal) throws CommandFailure {
        long index = unsignedFlag(START_INDEX);
        out.println("Start dumping log entries from index " + Long.toUnsignedString(index) + ".");
        try {
            return SnapshotMarks.valid(context.disk(), wal).stream()
                    .filter(mark -> mark.index() == index)
                    .findFirst()
                    .orElse(new SnapshotMark(index, /* term= */ 0, /* confState= */ null));
        } catch (IOException e) {
            throw new CommandFailure("Failed reading WAL: " + e.getMessage());
        }
    }

    private Optional<SnapshotFile> snapshotFile(Path snapDir) throws CommandFailure {
        try {
            String chosen = flags.text(START_SNAP);
            return chosen.isEmpty()
                    ? newestSnapshot(snapDir)
                    : Optional.of(SnapshotDirectory.read(context.disk(), snapDir.resolve(chosen)));
        } catch (IOException e) {
            throw new CommandFailure("Failed loading snapshot: " + e.getMessage());
        }
    }

    /**
     * Finds the newest readable snapshot. It only skips unreadable files, whereas a member would
     * rename them.
     */
    private Optional<SnapshotFile> newestSnapshot(Path snapDir) throws IOException {
        if (!context.disk().exists(snapDir)) {
            return Optional.empty();
        }
        List<String> names =
                context.disk().list(snapDir).stream()
                        .filter(name -> name.endsWith(".snap"))
                        .sorted(Comparator.reverseOrder())
                        .toList();
        for (String name : names) {
            try {
                return Optional.of(SnapshotDirectory.read(context.disk(), snapDir.resolve(name)));
            } catch (SnapshotFileException e) {
                context.log("Warning: skipped: " + e.getMessage());
            }
        }
        return Optional.empty();
    }

    /**
     * Prints the snapshot, and returns the position after which the log is read. Without a
     * snapshot, that is the start of the log.
     */
    private SnapshotMark startAtSnapshot(Optional<SnapshotFile> found) throws CommandFailure {
        out.println("Snapshot:");
        SnapshotMark mark = SnapshotMark.START;
        if (found.isEmpty()) {
            out.println("empty");
        } else {
            SnapshotFile file = found.get();
            ConfState members = confState(file);
            out.println(
                    "term="
                            + Long.toUnsignedString(file.term())
                            + " index="
                            + Long.toUnsignedString(file.index())
                            + members.voters().stream()
                                    .map(Long::toHexString)
                                    .collect(Collectors.joining(" ", " nodes=[", "]"))
                            + " confstate="
                            + ConfStateJson.write(members));
            mark = new SnapshotMark(file.index(), file.term(), /* confState= */ null);
        }
        out.println("Start dumping log entries from snapshot.");
        return mark;
    }

    private static ConfState confState(SnapshotFile file) throws CommandFailure {
        try {
            return ConfState.decode(file.confState(), 0, file.confState().length);
        } catch (RaftDecodeException e) {
            throw new CommandFailure("Failed loading snapshot: " + e.getMessage());
        }
    }

    private Replay readLog(Path wal, SnapshotMark from) throws CommandFailure {
        try {
            Replay replay = Replay.read(context.disk(), wal, from);
            // With -start-index, the log need not have a snapshot mark at that position.
            if (!replay.isSnapshotFound() && !flags.isGiven(START_INDEX)) {
                throw new CommandFailure("Failed reading WAL: wal: snapshot not found");
            }
            return replay;
        } catch (PosixException e) {
            throw new CommandFailure("Failed opening WAL: " + e.getMessage());
        } catch (IOException e) {
            throw new CommandFailure("Failed reading WAL: " + e.getMessage());
        }
    }

    // ---- output ----

    private void printMetadata(Replay replay) throws CommandFailure {
        long node = 0;
        long cluster = 0;
        try {
            // The log's metadata record has the member's ID in field 1, and the cluster's in field
            // 2.
            CodedInputStream in = CodedInputStream.newInstance(replay.metadata());
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                switch (WireFormat.getTagFieldNumber(tag)) {
                    case 1 -> node = in.readUInt64();
                    case 2 -> cluster = in.readUInt64();
                    default -> in.skipField(tag);
                }
            }
        } catch (IOException e) {
            throw new CommandFailure("Failed reading WAL: metadata record: " + e.getMessage());
        }
        LogState state =
                replay.state()
                        .orElse(
                                new LogState(
                                        /* term= */ 0,
                                        /* vote= */ 0,
                                        /* commit= */ 0,
                                        new byte[0]));
        out.println("WAL metadata:");
        out.println(
                "nodeID="
                        + Long.toHexString(node)
                        + " clusterID="
                        + Long.toHexString(cluster)
                        + " term="
                        + Long.toUnsignedString(state.term())
                        + " commitIndex="
                        + Long.toUnsignedString(state.commit())
                        + " vote="
                        + Long.toHexString(state.vote()));
    }

    private void printEntries(List<LogEntry> entries, String decoderCommand) throws CommandFailure {
        String types = flags.text(ENTRY_TYPE);
        EntryFilter filter =
                new EntryFilter(
                        types,
                        unknown -> context.log(unknown + " is not a valid entry-type, ignored"));
        int printed = 0;
        try (DecoderProgram decoder =
                decoderCommand.isEmpty() ? null : new DecoderProgram(decoderCommand)) {
            for (LogEntry entry : entries) {
                EntryContent content = EntryContent.of(entry);
                if (filter.passes(content)) {
                    out.printf(
                            Locale.ROOT,
                            "%4s\t%10s\t%s",
                            Long.toUnsignedString(entry.term()),
                            Long.toUnsignedString(entry.index()),
                            content.text());
                    if (decoder != null) {
                        out.print("\t" + decoder.decode(EntryContent.payload(entry)));
                    }
                    out.println();
                    printed++;
                }
            }
        } catch (IOException e) {
            throw new CommandFailure("stream-decoder: " + e.getMessage());
        }
        out.printf(Locale.ROOT, "%nEntry types (%s) count is : %d%n", types, printed);
    }
}
