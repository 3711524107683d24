import dev.plinth.pagestore.*;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.typed.*;
import java.nio.file.Path;
import java.util.Map;

/** Uses what release 0.5.0 added to the page store. Do not modernize it. */
class Store {
    static void run(Path folder) throws Exception {
        Path file = folder.resolve("pages");
        try (Database database = Database.open(file, Options::withSyncAtCheckpoints)) {
            database.update(
                    transaction -> {
                        for (long day = 1; day <= 4; day++) {
                            visits(transaction).put(10 * day, "day " + day);
                        }
                    });
            boolean isNew = database.updateAndGet(writer -> visits(writer).putIfAbsent(10L, "again"));
            System.out.println(isNew);
        }
        try (Database database = Database.open(file);
                ReadTransaction transaction = database.beginRead()) {
            BucketMap<Long, String> visits = visits(transaction);
            System.out.println(visits.floor(25L).getValue());
            for (Map.Entry<Long, String> visit : visits.entries().after(10L).through(30L).reversed()) {
                System.out.println(visit.getKey() + " " + visit.getValue());
            }
        }
    }

    private static BucketMap<Long, String> visits(Transaction transaction) {
        return BucketMap.open(transaction, "visits", Codec.LONG, Codec.STRING);
    }
}
