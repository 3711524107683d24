package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.BackupHistory.ClippedDelta;
import dev.plinth.server.backup.archive.BadObjectException;
import dev.plinth.server.backup.archive.Copy;
import dev.plinth.server.backup.archive.Ids;
import dev.plinth.server.backup.archive.RecordFormat;
import dev.plinth.server.backup.archive.WrongKeyException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The result of reading all objects of a backup's history: which are damaged, and which need
 * another decryption key. An object that disappeared before it could be read is not listed: it may
 * have expired or been merged, and {@link HistorySummary} finds out whether it is missing.
 *
 * @param damaged the error message for each damaged object, by its name
 * @param undecryptable the error message for each object that has the right checksum but needs
 *     another key
 */
public record ContentCheck(Map<String, String> damaged, Map<String, String> undecryptable) {
    /** The result to use if the objects were not read. */
    public static final ContentCheck NONE = new ContentCheck(Map.of(), Map.of());

    /**
     * Reads every object that a restore may need: the parts of the full copies, and the deltas with
     * the changes.
     */
    public static ContentCheck of(
            Archive archive, BackupHistory history, BackupReplay.Observer observer)
            throws IOException {
        List<Copy> copies = history.copies();
        List<String> names = new ArrayList<>();
        copies.forEach(copy -> names.addAll(copy.partNames()));
        int partCount = names.size();
        BackupHistory.ClippedDeltas deltas = history.deltasAfter(HistorySummary.firstIndex(copies));
        for (ClippedDelta clipped = deltas.next(); clipped != null; clipped = deltas.next()) {
            names.add(clipped.delta().name());
        }
        ContentCheck check = new ContentCheck(new LinkedHashMap<>(), new LinkedHashMap<>());
        // Read an unencrypted history without the keys, because an archive with keys refuses
        // unencrypted objects.
        ReadAhead contents =
                new ReadAhead(
                        Ids.isEncrypted(history.lastSegment().name())
                                ? archive
                                : archive.withoutKeys(),
                        names);
        for (int i = 0; i < names.size(); i++) {
            String name = names.get(i);
            try {
                parse(name, contents.next(), i < partCount);
            } catch (BadObjectException e) {
                if (!e.isMissing()) {
                    check.damaged.put(name, String.valueOf(e.getMessage()));
                }
            } catch (WrongKeyException e) {
                check.undecryptable.put(name, String.valueOf(e.getMessage()));
            }
            observer.progress(i + 1, names.size());
        }
        return check;
    }

    private static void parse(String name, byte[] content, boolean isPart) throws IOException {
        RecordFormat.RowConsumer discard = (_, _, _) -> {};
        if (isPart) {
            RecordFormat.forEachRow(name, ByteBuffer.wrap(content), discard);
            return;
        }
        for (RecordFormat.Entry entry : RecordFormat.entries(name, content)) {
            RecordFormat.forEachRow(name, entry.rows(), discard);
        }
    }
}
