package dev.plinth.keyspaces.replica;

import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A disk that leaves the files which it deletes or replaces to a {@link Trash}. Any thread. */
public final class TrashingDisk extends ForwardingDisk {
    private final Supplier<@Nullable Trash> trash;

    /**
     * @param trash gives null while no keyspaces run, which a pause could disturb
     */
    public TrashingDisk(Disk disk, Supplier<@Nullable Trash> trash) {
        super(disk);
        this.trash = trash;
    }

    @Override
    public void rename(Path source, Path target) throws IOException {
        remove(target, () -> super.rename(source, target));
    }

    @Override
    public void unlink(Path path) throws IOException {
        remove(path, () -> super.unlink(path));
    }

    private void remove(Path path, Trash.Removal removal) throws IOException {
        Trash present = trash.get();
        if (present == null) {
            removal.run();
        } else {
            present.remove(path, removal);
        }
    }
}
