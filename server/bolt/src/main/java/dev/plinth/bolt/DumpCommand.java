package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.inspect.RawPages;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/** {@code plinth bolt dump}: prints pages of a database file in hexadecimal. */
final class DumpCommand extends BoltCommand {
    private static final int LINE_BYTES = 16;

    DumpCommand(BoltContext context) {
        super(
                context,
                new Command(
                                "dump <bbolt-file> pageid [pageid...]",
                                "prints a hexadecimal dump of one or more pages of bbolt database.")
                        .arguments(ArgumentCount.atLeast(2)));
    }

    @Override
    void execute() throws CommandFailure {
        List<Long> ids = pageIds();
        if (ids.isEmpty()) {
            throw new CommandFailure("page id required");
        }
        Path source = source();
        warnOfDamage(ids::contains);
        try (RawPages pages = RawPages.open(disk(), source)) {
            for (int i = 0; i < ids.size(); i++) {
                if (i > 0) {
                    out().println(PageCommand.SEPARATOR);
                }
                dump(pages.pageBytes(ids.get(i)), ids.get(i) * pages.pageSize());
            }
        } catch (DatabaseException.Corrupted e) {
            throw new CommandFailure(e.reason(), List.of("  " + e.getMessage()));
        }
    }

    /**
     * Prints 16 bytes per line. Lines that repeat the previous one are replaced by a single
     * asterisk, except the last line of the page.
     */
    private void dump(byte[] page, long address) {
        boolean isSkipping = false;
        for (int at = 0; at < page.length; at += LINE_BYTES) {
            boolean isRepeated =
                    at > 0
                            && at + LINE_BYTES < page.length
                            && Arrays.equals(page, at - LINE_BYTES, at, page, at, at + LINE_BYTES);
            if (!isRepeated) {
                out().println(line(page, at, address));
            } else if (!isSkipping) {
                out().printf(Locale.ROOT, "%07x *%n", address + at);
            }
            isSkipping = isRepeated;
        }
        out().println();
    }

    private static String line(byte[] page, int at, long address) {
        StringBuilder line = new StringBuilder(String.format(Locale.ROOT, "%07x", address + at));
        for (int i = 0; i < LINE_BYTES; i += 2) {
            line.append(String.format(Locale.ROOT, " %02x%02x", page[at + i], page[at + i + 1]));
        }
        return line.toString();
    }
}
