package dev.plinth.server.backup.archive;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads, writes and lists the objects of a backup in a {@link Target}. Any thread may read, but
 * each writing thread needs its own instance.
 *
 * <p>A <em>segment</em> is a folder with the objects of one cluster, and has a <em>label</em> that
 * describes it. {@link SegmentListing} joins segments into histories. A <em>delta</em> has the
 * changes of consecutive log entries.
 *
 * <p>A <em>copy</em> of the whole database consists of <em>parts</em>, and a <em>draft</em>
 * describes a copy in progress. A <em>run</em> is a series of parts with one ID. A copy has several
 * runs if it was interrupted and <em>resumed</em>.
 */
public final class Archive {
    /** The folder with the backups of keyspaces. No segment has such a name. */
    public static final String KEYSPACES = "keyspaces";

    private static final Pattern PART = Pattern.compile("(" + Ids.ID + ")_\\d{6}");
    private static final int NO_LIMIT = Integer.MAX_VALUE;
    private static final Gson JSON = new Gson();

    /**
     * A stored part, whether or not its copy is complete.
     *
     * @param runId the ID of the {@link Copy.Run} that it belongs to
     */
    public record Part(String name, String runId, long bytes) {}

    /**
     * An iterator over deltas, in the order of their last entries. It lists the target page by
     * page.
     */
    public interface Deltas {
        /** Returns the next delta; null after the last one. */
        @Nullable Delta next() throws IOException;
    }

    private final Target target;
    private final Libraries libraries;
    private final @Nullable KeyFile keys;
    private final Envelope envelope;
    private final Envelope unencryptedEnvelope;

    /**
     * The IDs of the keys, with the one that encrypts first. Without keys, it has only the empty
     * ID.
     */
    private final List<String> keyIds;

    /**
     * @param keys null if the backup is not encrypted
     */
    public Archive(Target target, Libraries libraries, @Nullable KeyFile keys) {
        this.target = target;
        this.libraries = libraries;
        this.keys = keys;
        this.envelope = new Envelope(libraries, keys);
        this.unencryptedEnvelope = new Envelope(libraries, /* keys= */ null);
        this.keyIds =
                keys == null
                        ? List.of("")
                        : keys.keys().stream()
                                .map(key -> HexFormat.of().toHexDigits(key.id()))
                                .toList();
    }

    /** Returns an archive of the same target without keys, for reading what is not encrypted. */
    public Archive withoutKeys() {
        return new Archive(target, libraries, /* keys= */ null);
    }

    /** The names of the keyspaces that have a backup beside this one, in order. */
    public List<String> keyspaces() throws IOException {
        return target.within(KEYSPACES).folders();
    }

    /** The backup of the keyspace with this name. */
    public Archive ofKeyspace(String name) {
        return new Archive(target.within(KEYSPACES + "/" + name), libraries, keys);
    }

    /** Frees the memory that writing has needed. Only for the thread that writes. */
    public void dropBuffer() {
        envelope.dropBuffer();
        unencryptedEnvelope.dropBuffer();
    }

    /** The ID of the key that encrypts; empty if there is none. */
    public String keyId() {
        return keyIds.getFirst();
    }

    public boolean hasKey(String id) {
        return keyIds.contains(id);
    }

    /** Makes a name for a new segment, without storing anything. */
    public String newSegmentName(long millis, RandomGenerator random) {
        return Ids.make(millis, random) + (keyId().isEmpty() ? "" : Ids.ENCRYPTED);
    }

    /** The names of all segments, in order. */
    public List<String> segments() throws IOException {
        return target.folders().stream().filter(Ids.SEGMENT.asMatchPredicate()).toList();
    }

    /**
     * Reads the label of a segment. Returns null if it has none, as in release 0.3.
     *
     * @throws BadObjectException if it is damaged
     */
    public @Nullable SegmentLabel label(String segment) throws IOException {
        return readJson(SegmentLabel.objectName(segment), SegmentLabel.class);
    }

    /** The complete copies of a segment, oldest first. */
    public List<Copy> copies(String segment) throws IOException {
        List<Copy> copies = new ArrayList<>();
        for (Target.Item item : target.list(segment + Copy.FOLDER, /* after= */ "", NO_LIMIT)) {
            Copy copy = Copy.of(segment, item);
            if (copy != null && item.name().endsWith(Copy.RESUMED)) {
                // The object of a resumed copy lists the earlier runs, in the form of a draft.
                // Copy.of has parsed only the object's name, so copy has no earlier runs yet, and
                // copy.name() lacks the suffix.
                CopyDraft draft = readDraftIfIntact(copy.name() + Copy.RESUMED);
                copy =
                        draft == null
                                ? null
                                : new Copy(
                                        copy.start(), copy.end(), copy.lastRun(), draft.earlier());
            }
            if (copy != null) {
                copies.add(copy);
            }
        }
        return copies;
    }

    /** The IDs of the copies in a segment that have a draft, whether they were finished or not. */
    public List<String> draftIds(String segment) throws IOException {
        return target.list(segment + CopyDraft.FOLDER, /* after= */ "", NO_LIMIT).stream()
                .map(Target.Item::name)
                .filter(Ids.COPY.asMatchPredicate())
                .toList();
    }

    /** Reads the draft of a copy; null if it is missing or damaged. */
    public @Nullable CopyDraft draft(String segment, String id) throws IOException {
        return readDraftIfIntact(CopyDraft.objectName(segment, id));
    }

    private @Nullable CopyDraft readDraftIfIntact(String name) throws IOException {
        try {
            return readJson(name, CopyDraft.class);
        } catch (BadObjectException _) {
            return null;
        }
    }

    public List<Part> parts(String segment) throws IOException {
        String folder = segment + Copy.PARTS_FOLDER;
        List<Part> parts = new ArrayList<>();
        for (Target.Item item : target.list(folder, /* after= */ "", NO_LIMIT)) {
            Matcher name = PART.matcher(item.name());
            if (name.matches()) {
                parts.add(new Part(folder + "/" + item.name(), name.group(1), item.bytes()));
            }
        }
        return parts;
    }

    /** The size of all copies and changes, including those that no history needs any more. */
    public long storedBytes() throws IOException {
        long bytes = 0;
        for (String segment : segments()) {
            bytes += parts(segment).stream().mapToLong(Part::bytes).sum();
            Deltas all = deltas(segment, /* fromIndex= */ 0);
            for (Delta delta = all.next(); delta != null; delta = all.next()) {
                bytes += delta.bytes();
            }
        }
        return bytes;
    }

    /** Counts the stored parts with this ID, from number 0 up to the first that is missing. */
    public Copy.Run storedRun(String segment, String id) throws IOException {
        String folder = segment + Copy.PARTS_FOLDER;
        Copy.Run emptyRun = new Copy.Run(segment, id, /* parts= */ 0);
        Target.Items items = target.items(folder, id);
        int count = 0;
        for (Target.Item item = items.next();
                item != null && item.name().startsWith(id);
                item = items.next()) {
            count += emptyRun.partName(count).equals(folder + "/" + item.name()) ? 1 : 0;
        }
        return new Copy.Run(segment, id, count);
    }

    /** Whether the target lists all parts of a copy. */
    public boolean hasAllParts(Copy copy) throws IOException {
        for (Copy.Run run : copy.runs()) {
            if (storedRun(run.segment(), run.id()).parts() < run.parts()) {
                return false;
            }
        }
        return true;
    }

    /** The deltas that end at or after an index. */
    public Deltas deltas(String segment, long fromIndex) {
        Target.Items items = target.items(segment + Delta.FOLDER, Moment.paddedIndex(fromIndex));
        return () -> {
            for (Target.Item item = items.next(); item != null; item = items.next()) {
                Delta delta = Delta.of(segment, item);
                if (delta != null) {
                    return delta;
                }
            }
            return null;
        };
    }

    /** The delta that ends last; null if none ends at or after the index. */
    @Nullable Delta lastDelta(String segment, long fromIndex) throws IOException {
        Target.Item last =
                target.last(segment + Delta.FOLDER, Moment.paddedIndex(fromIndex), Delta::isName);
        return last == null ? null : Delta.of(segment, last);
    }

    /** Stores a delta or a part, and returns its stored size. */
    public int write(String name, Chunk content) throws IOException {
        return put(name, envelope.seal(name, content));
    }

    /** Stores the label of a segment, and returns its stored size. */
    public int write(String segment, SegmentLabel label) throws IOException {
        return writeJson(SegmentLabel.objectName(segment), label);
    }

    /** Stores a draft, and returns its stored size. */
    public int write(CopyDraft draft) throws IOException {
        return writeJson(CopyDraft.objectName(draft.segment(), draft.id()), draft);
    }

    /**
     * Stores the object that marks a copy as complete, and returns its stored size. The object's
     * name describes the copy, so the object is usually empty. For a resumed copy, it lists the
     * earlier runs, in the form of a draft.
     */
    public int write(Copy copy) throws IOException {
        Copy.Run last = copy.lastRun();
        return copy.earlierRuns().isEmpty()
                ? write(copy.name(), new Chunk(new byte[0], 0))
                : writeJson(
                        copy.name(),
                        new CopyDraft(last.segment(), last.id(), copy.start(), copy.earlierRuns()));
    }

    private int writeJson(String name, Record value) throws IOException {
        byte[] text = JSON.toJson(value).getBytes(UTF_8);
        return put(name, unencryptedEnvelope.seal(name, new Chunk(text, text.length)));
    }

    private int put(String name, Chunk object) throws IOException {
        target.put(name, object.bytes(), object.length());
        return object.length();
    }

    /**
     * Reads the content of a delta or a part.
     *
     * @throws BadObjectException if it is missing or damaged
     * @throws WrongKeyException if it needs other keys
     */
    public byte[] read(String name) throws IOException {
        try {
            return envelope.open(name, target.get(name));
        } catch (NoSuchFileException _) {
            throw BadObjectException.missing(name);
        }
    }

    /** Reads an unencrypted JSON object, such as a label or a draft; null if it does not exist. */
    private <T> @Nullable T readJson(String name, Class<T> type) throws IOException {
        byte[] text;
        try {
            text = unencryptedEnvelope.open(name, target.get(name));
        } catch (NoSuchFileException _) {
            return null;
        }
        try {
            return Objects.requireNonNull(JSON.fromJson(new String(text, UTF_8), type));
        } catch (RuntimeException _) {
            // Gson wraps what a constructor throws in a plain RuntimeException.
            throw new BadObjectException(name, "is damaged: a field is missing or malformed");
        }
    }

    /**
     * Deletes all objects of a segment. The copies go first, so that none looks complete without
     * its parts, and the label goes last.
     */
    public void deleteSegment(String segment) throws IOException {
        for (String folder :
                List.of(Copy.FOLDER, CopyDraft.FOLDER, Copy.PARTS_FOLDER, Delta.FOLDER)) {
            Target.Items items = target.items(segment + folder, /* after= */ "");
            for (Target.Item item = items.next(); item != null; item = items.next()) {
                target.delete(segment + folder + "/" + item.name());
            }
        }
        target.delete(SegmentLabel.objectName(segment));
    }

    public void delete(String name) throws IOException {
        target.delete(name);
    }
}
