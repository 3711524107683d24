import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.pagestore.*;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Path;

/** Uses what release 0.4.0 added to the page store. Do not modernize it. */
class Store {
    private static final byte[] KEY = "key".getBytes(UTF_8);

    static void run(Path folder) throws Exception {
        Options options = Options.defaults().withDurability(Durability.AT_CHECKPOINT);
        try (Database database =
                Database.openWithChecksums(new LinuxDisk(), folder.resolve("pages"), options)) {
            database.update(transaction -> transaction.createBucket(KEY).put(KEY, KEY));
            database.shrinkBuffers();
            System.out.println(database.hasChecks());
            System.out.println(database.hasFoundChecksums());
            try (ReadTransaction transaction = database.beginRead()) {
                System.out.println(transaction.bucket(KEY).cursor().seekIntact(KEY));
            }
        }
    }
}
