package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The pages of one listing of a directory. A directory has no order, so finding any page takes a
 * read of all names. From the second page on, this class therefore keeps the names that follow.
 */
final class DirectoryPages implements Listing.Pages {
    private final Listing.Pages fresh;
    private final Path folder;
    private final long namesBytesMax;
    private boolean isFirstPage = true;
    private @Nullable SortedNames remembered;

    /**
     * @param fresh reads the directory for one page
     */
    DirectoryPages(Listing.Pages fresh, Path folder, long namesBytesMax) {
        this.fresh = fresh;
        this.folder = folder;
        this.namesBytesMax = namesBytesMax;
    }

    @Override
    public List<Target.Item> after(String name, int max) throws IOException {
        List<Target.Item> page = new ArrayList<>();
        if (!isFirstPage) {
            // If this throws, the names that it has taken are lost, so a retry must read anew.
            SortedNames names = remembered == null ? namesAfter(name) : remembered;
            remembered = null;
            if (fill(page, names, max)) {
                remembered = names;
                return page;
            }
        }
        isFirstPage = false;
        page.addAll(fresh.after(page.isEmpty() ? name : page.getLast().name(), max - page.size()));
        return page;
    }

    private SortedNames namesAfter(String after) throws IOException {
        SortedNames names = new SortedNames(namesBytesMax);
        FileTarget.visit(
                folder,
                name -> {
                    if (name.compareTo(after) > 0) {
                        names.add(name);
                    }
                });
        return names;
    }

    /** Returns false if the names are used up or outdated. */
    private boolean fill(List<Target.Item> page, SortedNames names, int max) throws IOException {
        while (page.size() < max) {
            String name = names.next();
            if (name == null) {
                return false;
            }
            try {
                page.add(new Target.Item(name, Files.size(folder.resolve(name))));
            } catch (NoSuchFileException _) {
                // A merged delta may have replaced it. To go on without that would leave a gap.
                return false;
            }
        }
        return true;
    }
}
