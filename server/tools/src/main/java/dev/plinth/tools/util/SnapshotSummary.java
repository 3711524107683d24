package dev.plinth.tools.util;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.cli.Command;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import dev.plinth.tools.backup.MissingKeyspaces;
import dev.plinth.tools.backup.SnapshotArchive;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import java.util.zip.ZipEntry;
import java.util.zip.ZipException;
import org.jspecify.annotations.Nullable;

/** {@code plinth util snapshot status}: checks a snapshot file and prints a summary. */
record SnapshotSummary(UtilContext context) {
    Command command() {
        return new Command("status <filename>", "Gets backend snapshot status of a given file")
                .describe(
                        """
                        When --write-out is set to simple, this command prints out comma-separated status lists for each endpoint.
                        The items in the lists are hash, revision, total keys, total size, version.
                        """)
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        String name = flags.onlyArgument("snapshot status requires exactly one argument");
        boolean isV35Format = UtilContext.compatVersion(flags) == CompatVersion.V3_5;
        Path path = context.requireFile(name);
        try (SnapshotArchive archive = SnapshotArchive.open(path)) {
            if (archive != null) {
                checkArchive(archive, flags);
                return;
            }
        } catch (IOException e) {
            throw ToolFailure.of(e);
        }
        CommandReport report;
        try (Database database = context.openReadOnly(path, flags);
                ReadTransaction read = database.beginRead()) {
            requireIntact(read);
            report = isV35Format ? v35Report(read) : report(read);
        } catch (DatabaseException | StoreCorruptedException e) {
            throw ToolFailure.of(e);
        } catch (InvalidProtocolBufferException e) {
            throw ToolFailure.error(
                    path + ": bucket key: a value is not a key-value pair: " + e.getMessage());
        }
        context.print(flags, report);
        // This warns only if the snapshot lists keyspaces, whose data it does not contain.
        MissingKeyspaces.warn(
                context.console(),
                context.disk(),
                path,
                "plinth ctl snapshot save --all-stores saves them too");
    }

    /**
     * Checks each snapshot in the file of {@code snapshot save --all-stores}, and prints its size.
     * Throws if any is damaged.
     */
    private void checkArchive(SnapshotArchive archive, ParsedFlags flags)
            throws IOException, ToolFailure {
        Map<String, ZipEntry> stores = new LinkedHashMap<>(Map.of("main", archive.main()));
        archive.keyspaces().forEach(each -> stores.put(each.name(), each.entry()));
        List<String> damaged = new ArrayList<>();
        for (Map.Entry<String, ZipEntry> store : stores.entrySet()) {
            if (!isIntact(archive, store.getValue())) {
                damaged.add(store.getKey());
                continue;
            }
            long size = store.getValue().getSize();
            // Each value has three names: for a table, for --write-out=fields, and for JSON.
            context.print(
                    flags,
                    new CommandReport()
                            .addText("store", "Store", "store", store.getKey())
                            .addNumber(
                                    "total size",
                                    "Size",
                                    "totalSize",
                                    ByteSizes.text(size),
                                    Long.toString(size)));
        }
        if (!damaged.isEmpty()) {
            throw ToolFailure.error(
                    "these snapshots are damaged or incomplete: " + String.join(", ", damaged));
        }
    }

    private static boolean isIntact(SnapshotArchive archive, ZipEntry entry) throws IOException {
        try (InputStream in = archive.zip().getInputStream(entry)) {
            SavedSnapshot checksums =
                    SavedSnapshot.copy(in, OutputStream.nullOutputStream(), _ -> {});
            return Arrays.equals(checksums.storedChecksum(), checksums.computedChecksum());
        } catch (ZipException | EOFException _) {
            return false;
        }
    }

    private static void requireIntact(ReadTransaction read) throws ToolFailure {
        List<String> findings = new ArrayList<>();
        read.check(CheckOptions.wholeFile(), finding -> findings.add(finding.text()));
        if (!findings.isEmpty()) {
            throw ToolFailure.error(
                    String.format(
                            Locale.ROOT,
                            "snapshot file integrity check failed. %d errors found.\n%s",
                            findings.size(),
                            String.join("\n", findings)));
        }
    }

    /** Returns the report of etcdutl 3.6 and later, which counts only the live keys. */
    private static CommandReport report(ReadTransaction read)
            throws InvalidProtocolBufferException {
        Set<ByteString> live = new HashSet<>();
        Bucket keys = read.root().bucket(SchemaBucket.KEY.nameBytes());
        if (keys != null) {
            Cursor cursor = keys.cursor();
            for (boolean found = cursor.first(); found; found = cursor.next()) {
                MemorySegment key = cursor.key();
                RevisionKey.check(key, 0, key.byteSize());
                ByteString name =
                        KeyValue.parseFrom(cursor.value().toArray(ValueLayout.JAVA_BYTE)).getKey();
                if (name.isEmpty()) {
                    // Skip the empty entry that a restore with --bump-revision adds.
                    continue;
                }
                if (RevisionKey.isTombstone(key, 0, key.byteSize())) {
                    live.remove(name);
                } else {
                    live.add(name);
                }
            }
        }
        return commonReport(read, live.size())
                .addText("version", "Version", "version", version(read));
    }

    /**
     * Returns the report of etcdutl 3.5, which counts every entry of every bucket as a key and has
     * no version.
     */
    private static CommandReport v35Report(ReadTransaction read) {
        LongAdder entries = new LongAdder();
        forEachBucket(read, (_, bucket) -> forEachEntry(bucket, _ -> entries.increment()));
        return commonReport(read, entries.sum());
    }

    private static CommandReport commonReport(ReadTransaction read, long keys) {
        long hash = hash(read);
        long size = read.sizeBytes();
        return new CommandReport()
                .addNumber("hash", "Hash", "hash", Long.toHexString(hash), Long.toString(hash))
                .addNumber("revision", "Revision", "revision", revision(read))
                .addNumber("total keys", "Keys", "totalKey", keys)
                .addNumber(
                        "total size",
                        "Size",
                        "totalSize",
                        ByteSizes.text(size),
                        Long.toString(size));
    }

    private static long revision(ReadTransaction read) {
        Bucket keys = read.root().bucket(SchemaBucket.KEY.nameBytes());
        if (keys == null) {
            return 0;
        }
        Cursor cursor = keys.cursor();
        return cursor.last() ? RevisionKey.mainOf(cursor.keyBytes()) : 0;
    }

    private static String version(ReadTransaction read) {
        Bucket meta = read.root().bucket(SchemaBucket.META.nameBytes());
        @Nullable MemorySegment value = meta == null ? null : meta.get(MetaKeys.storageVersion());
        return value == null
                ? ""
                : new String(value.toArray(ValueLayout.JAVA_BYTE), StandardCharsets.US_ASCII);
    }

    /** Returns the CRC-32C of each bucket's name and entries, in order. */
    private static long hash(ReadTransaction read) {
        CRC32C crc = new CRC32C();
        forEachBucket(
                read,
                (name, bucket) -> {
                    crc.update(name);
                    forEachEntry(
                            bucket,
                            entry -> {
                                crc.update(entry.key().asByteBuffer());
                                if (!entry.isBucket()) {
                                    crc.update(entry.value().asByteBuffer());
                                }
                            });
                });
        return crc.getValue();
    }

    private static void forEachBucket(ReadTransaction read, BiConsumer<byte[], Bucket> action) {
        Cursor buckets = read.root().cursor();
        for (boolean found = buckets.first(); found; found = buckets.next()) {
            byte[] name = buckets.keyBytes();
            @Nullable Bucket bucket = buckets.isBucket() ? read.root().bucket(name) : null;
            if (bucket != null) {
                action.accept(name, bucket);
            }
        }
    }

    private static void forEachEntry(Bucket bucket, Consumer<Cursor> action) {
        Cursor cursor = bucket.cursor();
        for (boolean found = cursor.first(); found; found = cursor.next()) {
            action.accept(cursor);
        }
    }
}
