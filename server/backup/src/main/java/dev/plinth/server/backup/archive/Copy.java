package dev.plinth.server.backup.archive;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A full copy of the database in the backup. The database is read while clients write, so the copy
 * is only complete together with the changes from {@code start} to {@code end}. Its rows are stored
 * in objects called <em>parts</em>. After all parts and those changes, one more object is written,
 * which marks the copy as complete. Its name is {@code
 * SEGMENT/copies/END_START_RUNID_PARTS[_resumed]}.
 *
 * <p>An interrupted copy can be resumed, also by another member. Each attempt writes one
 * <em>run</em> of parts.
 *
 * @param start the moment before the first part was read
 * @param end the moment after the last part was read: the first that this copy can restore
 * @param lastRun the parts that were written by the member which finished the copy
 * @param earlierRuns the parts that were written before the copy was interrupted, oldest first
 */
public record Copy(Moment start, Moment end, Run lastRun, List<Run> earlierRuns) {
    static final String FOLDER = "/copies";
    static final String PARTS_FOLDER = "/parts";

    /**
     * The suffix of a resumed copy's name. It hides the copy from release 0.3, which would restore
     * only its last run.
     */
    static final String RESUMED = "_resumed";

    private static final int PARTS_MAX = 999_999;
    private static final Pattern NAME =
            Pattern.compile(
                    "%s_%s_(%s)_(\\d{1,6})(%s)?"
                            .formatted(Moment.NAME_REGEX, Moment.NAME_REGEX, Ids.ID, RESUMED));

    /**
     * Parts that one member has written in a row. Whoever resumes a copy begins a run with a new
     * ID, because a deposed leader may still add parts to the old one.
     */
    public record Run(String segment, String id, int parts) {
        /** Checks the fields, because they may come from a file. */
        public Run {
            Ids.requireSegment(segment);
            Ids.requireId(id);
            if (parts < 0 || parts > PARTS_MAX) {
                throw new IllegalArgumentException(parts + " parts");
            }
        }

        /** The name of a part. They are numbered from 0, in the order of their writing. */
        public String partName(int number) {
            return String.format(Locale.ROOT, "%s%s/%s_%06d", segment, PARTS_FOLDER, id, number);
        }
    }

    /** The name of the object that says that the copy is complete. */
    public String name() {
        return String.join(
                        "_",
                        lastRun.segment() + FOLDER + "/" + end.toName(),
                        start.toName(),
                        lastRun.id(),
                        Integer.toString(lastRun.parts()))
                + (earlierRuns.isEmpty() ? "" : RESUMED);
    }

    /** All runs, in the order of their writing. */
    public List<Run> runs() {
        return Stream.concat(earlierRuns.stream(), Stream.of(lastRun)).toList();
    }

    /**
     * Returns the names of the parts in the order for a restore. That is the reverse of their
     * writing, because a copy is written from the newest revision to the oldest.
     */
    public List<String> partNames() {
        List<String> names = new ArrayList<>();
        for (Run run : runs().reversed()) {
            for (int number = run.parts() - 1; number >= 0; number--) {
                names.add(run.partName(number));
            }
        }
        return names;
    }

    /**
     * Parses an object's name; null if it is not that of a copy. The result has no earlier runs,
     * because the name does not list them. If the name ends in {@link #RESUMED}, the result is
     * therefore incomplete until the caller adds them from the object's content.
     */
    static @Nullable Copy of(String segment, Target.Item item) {
        Matcher name = NAME.matcher(item.name());
        // The name has the end first, and then the start.
        return name.matches()
                ? new Copy(
                        Moment.ofName(name.group(2)),
                        Moment.ofName(name.group(1)),
                        new Run(segment, name.group(3), Integer.parseInt(name.group(4))),
                        /* earlierRuns= */ List.of())
                : null;
    }
}
