package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The histories in a target. A history is a folder with the copies and changes of one cluster. Any
 * thread may read, but each writing thread needs its own instance.
 */
public final class Archive {
    /** Ends the name of an encrypted history, so that no history has objects of both kinds. */
    private static final String ENCRYPTED = "-encrypted";

    private static final Pattern HISTORY = Pattern.compile(Ids.ID + "(" + ENCRYPTED + ")?");
    private static final Pattern PART = Pattern.compile("(" + Ids.ID + ")_\\d{6}");
    private static final int ALL = Integer.MAX_VALUE;

    /**
     * A stored part, whether or not its copy is complete.
     *
     * @param name the name of the object
     * @param copy the ID of its copy
     */
    public record Part(String name, String copy, long bytes) {}

    private final Target target;
    private final Envelope envelope;
    private final boolean isEncrypted;

    /**
     * @param keys null if the backup is not encrypted
     */
    public Archive(Target target, Libraries libraries, @Nullable KeyFile keys) {
        this.target = target;
        this.envelope = new Envelope(libraries, keys);
        this.isEncrypted = keys != null;
    }

    /** Makes the name for a new history. */
    public String newHistory(long millis, RandomGenerator random) {
        return Ids.make(millis, random) + (isEncrypted ? ENCRYPTED : "");
    }

    /** Whether a history is encrypted if and only if we have a key. */
    public boolean canContinue(String history) {
        return history.endsWith(ENCRYPTED) == isEncrypted;
    }

    /** The names of all histories, oldest first. */
    public List<String> histories() throws IOException {
        return target.folders().stream().filter(HISTORY.asMatchPredicate()).toList();
    }

    /** The complete copies of a history, oldest first. */
    public List<Copy> copies(String history) throws IOException {
        return target.list(history + Copy.FOLDER, "", ALL).stream()
                .flatMap(item -> Stream.ofNullable(Copy.of(history, item)))
                .toList();
    }

    /** All parts in a history. */
    public List<Part> parts(String history) throws IOException {
        String folder = history + Copy.PARTS_FOLDER;
        List<Part> parts = new ArrayList<>();
        for (Target.Item item : target.list(folder, "", ALL)) {
            Matcher name = PART.matcher(item.name());
            if (name.matches()) {
                parts.add(new Part(folder + "/" + item.name(), name.group(1), item.bytes()));
            }
        }
        return parts;
    }

    /** The pieces that end at or after an index, in the order of their ends. */
    public List<Piece> pieces(String history, long fromIndex) throws IOException {
        return pieces(history, fromIndex, ALL);
    }

    /** Like {@link #pieces(String, long)}, but only the first {@code max}. */
    public List<Piece> pieces(String history, long fromIndex, int max) throws IOException {
        return target.list(history + Piece.FOLDER, Moment.digits(fromIndex), max).stream()
                .flatMap(item -> Stream.ofNullable(Piece.of(history, item)))
                .toList();
    }

    /** The last moment of the history that has this copy. */
    public Moment end(Copy copy) throws IOException {
        List<Piece> later = pieces(copy.history(), copy.ready().index() + 1);
        return later.isEmpty() ? copy.ready() : later.getLast().last();
    }

    /** Stores an object, and returns its stored size. */
    public int write(String name, Chunk content) throws IOException {
        Chunk object = envelope.seal(name, content);
        target.put(name, object.bytes(), object.length());
        return object.length();
    }

    /**
     * Reads the content of an object.
     *
     * @throws BadObjectException if it is missing or damaged
     */
    public byte[] read(String name) throws IOException {
        try {
            return envelope.open(name, target.get(name));
        } catch (NoSuchFileException _) {
            throw new BadObjectException(name, "is missing");
        }
    }

    /** Deletes an object. */
    public void delete(String name) throws IOException {
        target.delete(name);
    }
}
