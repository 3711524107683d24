package dev.plinth.server.backup.archive;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A full copy of the database. It is read while clients write, so it is only complete together with
 * the changes from {@code start} to {@code ready}. Its own object is empty, and is written after
 * all parts and those changes.
 *
 * @param start the moment before the first part was read
 * @param ready the moment after the last part was read: the first that this copy can restore
 * @param id tells its parts from those of other copies
 * @param parts the number of parts
 */
public record Copy(String history, Moment start, Moment ready, String id, int parts) {
    static final String FOLDER = "/copies";
    static final String PARTS_FOLDER = "/parts";

    private static final Pattern NAME =
            Pattern.compile(Moment.NAME + "_" + Moment.NAME + "_(" + Ids.ID + ")_(\\d{1,6})");

    /** The name of the object that says that the copy is complete. */
    public String name() {
        return history
                + FOLDER
                + "/"
                + ready.toName()
                + "_"
                + start.toName()
                + "_"
                + id
                + "_"
                + parts;
    }

    /** The names of the parts in the order for a restore, in which revisions ascend. */
    public List<String> partNames() {
        List<String> names = new ArrayList<>();
        for (int number = parts - 1; number >= 0; number--) {
            names.add(partName(history, id, number));
        }
        return names;
    }

    /** The name of a part. They are numbered from 0, in the order in which they are written. */
    public static String partName(String history, String id, int number) {
        return String.format(Locale.ROOT, "%s%s/%s_%06d", history, PARTS_FOLDER, id, number);
    }

    /** Null for an object that someone else has put there. */
    static @Nullable Copy of(String history, Target.Item item) {
        Matcher name = NAME.matcher(item.name());
        return name.matches()
                ? new Copy(
                        history,
                        Moment.ofName(name.group(2)),
                        Moment.ofName(name.group(1)),
                        name.group(3),
                        Integer.parseInt(name.group(4)))
                : null;
    }
}
