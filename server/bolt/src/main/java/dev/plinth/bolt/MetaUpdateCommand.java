package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.FlagType;
import dev.plinth.cli.GoNumbers;
import dev.plinth.cli.GoText;
import dev.plinth.pagestore.error.DatabaseException.Corrupted;
import dev.plinth.pagestore.surgery.MetaPage;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * {@code plinth bolt surgery meta update}: copies a database file, and changes fields of a meta
 * page in the copy.
 */
final class MetaUpdateCommand extends SurgeryCommand {
    private static final String PAGE_SIZE = "pageSize";
    private static final String ROOT = "root";
    private static final String FREELIST = "freelist";
    private static final String HIGH_WATER_MARK = "pgid";
    private static final Set<String> FIELDS = Set.of(PAGE_SIZE, ROOT, FREELIST, HIGH_WATER_MARK);

    MetaUpdateCommand(BoltContext context) {
        super(
                context,
                new Command("update <bbolt-file>", "Update fields in meta pages")
                        .flags(
                                Flag.texts(
                                        "fields",
                                        /* defaultValue= */ "",
                                        "comma separated list of fields (supported fields:"
                                                + " pageSize, root, freelist and pgid) to be"
                                                + " updated, and each item is a colon-separated"
                                                + " key-value pair"),
                                new Flag(
                                        "meta-page",
                                        /* shorthand= */ "",
                                        FlagType.UINT32,
                                        "0",
                                        "the meta page ID to operate on, valid values are 0 and 1",
                                        /* isRequired= */ false)));
    }

    @Override
    void execute() throws CommandFailure {
        requireOutput();
        long page = flags().number("meta-page");
        if (page > 1) {
            throw new CommandFailure("invalid meta page id: " + page);
        }
        MetaPage.Change change = parseChange();
        copyToOutput(/* errorPrefix= */ "[meta update]");
        update((int) page, change);
    }

    private MetaPage.Change parseChange() throws CommandFailure {
        Map<String, Long> values = new HashMap<>();
        for (String list : flags().texts("fields")) {
            for (String field : list.split(",", -1)) {
                String[] parts = field.split(":", -1);
                if (parts.length != 2) {
                    throw new CommandFailure("invalid key-value pair: " + field);
                }
                if (!FIELDS.contains(parts[0])) {
                    throw new CommandFailure(
                            "field " + GoText.quote(parts[0]) + " isn't allowed to be updated");
                }
                values.put(parts[0], parseValue(parts[0], parts[1]));
            }
        }
        Long pageSize = values.get(PAGE_SIZE);
        // A meta page has 32 bits for the page size. Like bbolt, ignore the higher bits.
        @Nullable Integer lowBits = pageSize == null ? null : Integer.valueOf(pageSize.intValue());
        return new MetaPage.Change(
                lowBits, values.get(ROOT), values.get(FREELIST), values.get(HIGH_WATER_MARK));
    }

    private static long parseValue(String field, String text) throws CommandFailure {
        try {
            return GoNumbers.parseDecimalUint(text);
        } catch (CommandFailure e) {
            throw new CommandFailure(
                    "invalid value %s for field %s"
                            .formatted(GoText.quote(text), GoText.quote(field)));
        }
    }

    private void update(int page, MetaPage.Change change) throws CommandFailure {
        // The offset of the second meta page is the page size that the first one contains.
        int pageSize =
                page == 0
                        ? 0
                        : readPageSize(
                                /* page= */ 0,
                                /* secondMetaOffset= */ 0,
                                "read the first meta page failed: ");
        boolean isChanged;
        try {
            isChanged = MetaPage.update(disk(), outputPath(), page, pageSize, change);
        } catch (Corrupted e) {
            throw new CommandFailure("read meta page " + page + " failed: " + e.reason());
        }
        int ownPageSize = readPageSize(page, pageSize, "read meta page failed: ");
        if (page == 1 && pageSize != ownPageSize) {
            out().println(
                            ("WARNING: The page size (%s) in the first meta page doesn't match the"
                                            + " second meta page (%s)")
                                    .formatted(
                                            Integer.toUnsignedString(pageSize),
                                            Integer.toUnsignedString(ownPageSize)));
        }
        out().println(
                        isChanged
                                ? "The meta page " + page + " has been updated!"
                                : "Nothing changed!");
    }

    /**
     * Returns the page size that a meta page contains.
     *
     * @param secondMetaOffset where the second meta page begins; ignored for the first one
     */
    private int readPageSize(int page, int secondMetaOffset, String errorPrefix)
            throws CommandFailure {
        try {
            return MetaPage.read(disk(), outputPath(), page, secondMetaOffset).fields().pageSize();
        } catch (Corrupted e) {
            throw new CommandFailure(errorPrefix + e.reason());
        }
    }
}
