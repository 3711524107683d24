package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.pagestore.inspect.InspectedFile;
import dev.plinth.pagestore.map.PageMap;
import dev.plinth.pagestore.map.PageMapHtml;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;

/**
 * {@code plinth bolt map}: draws the pages of a database file as an HTML page. bbolt has no such
 * command.
 */
final class MapCommand extends BoltCommand {
    private static final String DESCRIPTION =
            """
            map draws every page of the file as a cell coloured by its kind and fill, with free
            pages and their fragmentation, the shape of the trees and what the check finds.
            In a large file a cell stands for several neighbouring pages.\
            """;

    private static final int FILE_MODE = 0666;

    MapCommand(BoltContext context) {
        super(
                context,
                new Command(
                                "map <bbolt-file> -o <html-file>",
                                "draw the database file as a self-contained HTML page")
                        .describe(DESCRIPTION)
                        .arguments(ArgumentCount.exactly(1))
                        .flags(
                                Flag.text(
                                                "output",
                                                /* defaultValue= */ "",
                                                "path of the HTML file to write; an existing file"
                                                        + " is replaced")
                                        .withShorthand("o")
                                        .required()));
    }

    @Override
    void execute() throws CommandFailure {
        if (flags().text("output").isEmpty()) {
            throw new CommandFailure("output file required");
        }
        requireDifferentFromSource(path(flags().text("output")));
        String html;
        try (InspectedFile file = openWithFreePages()) {
            html = PageMapHtml.of(PageMap.of(file));
        }
        write(html.getBytes(StandardCharsets.UTF_8));
    }

    private void write(byte[] bytes) throws CommandFailure {
        try (Arena arena = Arena.ofConfined();
                DiskFile file =
                        disk().open(
                                        path(flags().text("output")),
                                        FILE_MODE,
                                        OpenFlag.WRITE,
                                        OpenFlag.CREATE,
                                        OpenFlag.TRUNCATE)) {
            MemorySegment content = arena.allocateFrom(ValueLayout.JAVA_BYTE, bytes);
            file.pwrite(content, 0);
        } catch (IOException e) {
            throw new CommandFailure(String.valueOf(e.getMessage()));
        }
    }
}
