package dev.plinth.pagestore;

import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.check.Finding;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.tree.BucketTree;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Path;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A transaction that reads one version of the database. That version never changes while the
 * transaction is open, whatever others commit. Any number of threads may use it at once, and any
 * thread may end it. Cursors and views created from it belong to one thread each.
 *
 * <p>An open transaction prevents reuse of the pages in its version, so a long transaction makes
 * the file grow. Beginning and ending take no lock.
 */
public final class ReadTransaction extends Transaction {
    private static final VarHandle OPEN;
    private static final VarHandle MEMORY;

    static {
        try {
            OPEN = MethodHandles.lookup().findVarHandle(Transaction.class, "open", boolean.class);
            MEMORY =
                    MethodHandles.lookup()
                            .findVarHandle(
                                    ReadTransaction.class, "memory", TransactionMemory.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private final CommittedState state;

    /**
     * This transaction's place in the {@link ReaderRegistry}, which keeps its pages from being
     * reused.
     */
    private final int slot;

    /** The thread that will end this transaction; null if that is not known. */
    private final @Nullable Thread owner;

    /**
     * Makes the memory segments in which callers get keys and values. It is created on first use,
     * so that most transactions end without locking and closing it.
     */
    private volatile @Nullable TransactionMemory memory;

    ReadTransaction(Database database, CommittedState state, int slot, @Nullable Thread owner) {
        super(database);
        this.state = state;
        this.slot = slot;
        this.owner = owner;
    }

    @Override
    public long id() {
        return state.txid();
    }

    @Override
    public long sizeBytes() {
        return state.meta().highWaterMark() * state.meta().pageSize();
    }

    @Override
    public boolean isOpen() {
        return open;
    }

    @Override
    public Bucket root() {
        requireOpen();
        Meta meta = state.meta();
        return new Bucket(
                this,
                BucketTree.at(state.pages(), /* space= */ null, meta.root(), meta.rootSequence()));
    }

    /**
     * Checks the consistency of this version, or of a part of it. An intact file has no findings.
     *
     * @param findings receives each finding, in the order of the check
     */
    public void check(CheckOptions options, Consumer<Finding> findings) {
        requireOpen();
        state.check(options, findings);
    }

    int slot() {
        return slot;
    }

    /**
     * Describes a page. Null for ids that this version does not have. Like in bbolt, "free" means
     * free in the newest version.
     *
     * @throws DatabaseException.FreePagesNotLoaded if the database was opened for reading without
     *     {@link Options#preloadFreelist}
     */
    public @Nullable PageInfo page(long id) {
        requireOpen();
        if (id < 0 || id >= state.meta().highWaterMark()) {
            return null;
        }
        boolean free = database.commitWriter().freelist().isFreeOrPending(id);
        Pages pages = state.pages();
        if (id >= pages.readableEnd()) {
            throw pages.corrupted(id, "page beyond the end of the file");
        }
        long offset = id * pages.pageSize();
        if (free && offset >= database.pageFile().fileBytes()) {
            // The file has been truncated since, so the mapping must not be accessed there.
            return new PageInfo(id, "free", /* count= */ 0, /* overflow= */ 0);
        }
        return new PageInfo(
                id,
                free ? "free" : PageHeader.typeName(PageHeader.flags(pages.map(), offset)),
                PageHeader.count(pages.map(), offset),
                PageHeader.overflow(pages.map(), offset));
    }

    /**
     * Writes this version as a database file of {@link #sizeBytes} bytes: two meta pages generated
     * for it, then all its other pages unchanged.
     *
     * @throws IOException if writing to the channel or reading the file fails
     * @throws DatabaseException.Corrupted before it would write a page that does not match its
     *     checksum
     */
    public void writeTo(WritableByteChannel channel) throws IOException {
        requireOpen();
        hotBackup().writeTo(channel, /* offset= */ 0);
    }

    /** Writes this version to a file, replacing its content. Durable on return. */
    public void writeTo(Disk disk, Path target) throws IOException {
        requireOpen();
        hotBackup().writeTo(disk, target);
    }

    private HotBackup hotBackup() {
        return new HotBackup(database.pageFile(), state, /* trailer= */ null);
    }

    @Override
    Pages pages() {
        return state.pages();
    }

    CommittedState state() {
        return state;
    }

    @Override
    TransactionMemory memory() {
        TransactionMemory known = memory;
        if (known == null) {
            TransactionMemory created = new TransactionMemory(state.mapping(), owner);
            known = MEMORY.compareAndSet(this, null, created) ? created : memory;
        }
        // If another thread has ended the transaction before we set the field, that thread has not
        // closed the new memory. The volatile read of "open" detects this case.
        if (known == null || !(boolean) OPEN.getVolatile(this)) {
            throw new DatabaseException.TransactionClosed();
        }
        return known;
    }

    /**
     * Ends the transaction. Ending it twice does nothing. This method throws and leaves the
     * transaction open if the JVM cannot invalidate the memory segments of its keys and values.
     * That happens if they belong to another thread, or if a channel is writing one.
     */
    @Override
    public void close() {
        if (OPEN.compareAndSet(this, true, false)) {
            TransactionMemory used = memory;
            if (used != null) {
                try {
                    used.close();
                } catch (IllegalStateException | WrongThreadException e) {
                    // The segments still need their pages, so a later call must free the slot.
                    OPEN.setVolatile(this, true);
                    throw e;
                }
            }
            database.endRead(slot);
        }
    }
}
