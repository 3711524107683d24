package dev.plinth.server.testing;

import dev.plinth.server.backup.archive.ShareExceededException;
import dev.plinth.server.backup.archive.Target;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/** A target for backups in memory, whose calls can fail. */
public final class MemoryTarget implements Target {
    public final NavigableMap<String, byte[]> objects = new ConcurrentSkipListMap<>();
    public boolean isDown;

    /** Says for each change of an object whether it fails. */
    public BooleanSupplier refuses = () -> false;

    /** Says for each stored object whether the response is lost. */
    public BooleanSupplier losesResponse = () -> false;

    /** Says for the name of each new object whether its keyspace has used up its share. */
    public Predicate<String> exceedsShare = _ -> false;

    /** Says for the name of an object whether another Unix user owns it. */
    public Predicate<String> isForbidden = _ -> false;

    /** Like a bucket with a retention policy. */
    public boolean refusesDeletions;

    /** How many requests S3 would charge as a PUT: those, and each page of a listing. */
    public final AtomicInteger dearRequests = new AtomicInteger();

    /** How many objects were asked for. */
    public final AtomicInteger reads = new AtomicInteger();

    /** The most names that one call has returned. */
    public final AtomicInteger longestListing = new AtomicInteger();

    private final Map<String, MemoryTarget> inner = new ConcurrentSkipListMap<>();

    public List<String> names(String containing) {
        return objects.keySet().stream().filter(name -> name.contains(containing)).toList();
    }

    private void check(boolean fails) throws IOException {
        if (isDown || fails) {
            throw new IOException("the target is down");
        }
    }

    @Override
    public void put(String name, byte[] data, int length) throws IOException {
        check(refuses.getAsBoolean());
        if (exceedsShare.test(name)) {
            throw new ShareExceededException("the room is kept for the other stores");
        }
        dearRequests.incrementAndGet();
        objects.put(name, Arrays.copyOf(data, length));
        check(losesResponse.getAsBoolean());
    }

    @Override
    public byte[] get(String name) throws IOException {
        check(false);
        if (isForbidden.test(name)) {
            throw new AccessDeniedException(name);
        }
        reads.incrementAndGet();
        byte[] object = objects.get(name);
        if (object == null) {
            throw new NoSuchFileException(name);
        }
        return object;
    }

    @Override
    public List<Item> list(String folder, String after, int max) throws IOException {
        check(false);
        List<Item> items =
                objects.subMap(folder + "/" + after, false, folder + "0", false).entrySet().stream()
                        .limit(max)
                        .map(each ->
                                new Item(
                                        each.getKey().substring(folder.length() + 1),
                                        each.getValue().length))
                        .toList();
        dearRequests.addAndGet(1 + items.size() / 1000);
        longestListing.accumulateAndGet(items.size(), Math::max);
        return items;
    }

    @Override
    public List<String> folders() throws IOException {
        check(false);
        dearRequests.incrementAndGet();
        List<String> folders = new ArrayList<>();
        for (String name = objects.ceilingKey("");
                name != null;
                name = objects.ceilingKey(folders.getLast() + "0")) {
            folders.add(name.split("/")[0]);
        }
        return folders;
    }

    /** Returns a separate target, which {@link #folders} does not list. It has no faults. */
    @Override
    public MemoryTarget within(String folder) {
        return inner.computeIfAbsent(folder, _ -> new MemoryTarget());
    }

    @Override
    public void delete(String name) throws IOException {
        check(refusesDeletions || refuses.getAsBoolean());
        objects.remove(name);
    }

    @Override
    public void close() {}
}
