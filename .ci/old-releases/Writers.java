import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * The load of the script "rolling". Puts new keys into several stores as long as FOLDER/writing
 * exists, and appends the line "KEY VALUE" to FOLDER/STORE.acknowledged for each put that succeeds.
 *
 * <p>usage: Writers FOLDER STORE=ENDPOINT,ENDPOINT...
 */
class Writers {
    private static final int WRITERS_PER_STORE = 8;

    /** Limits a store to 200 puts a second, so that a small machine can also start members. */
    private static final int PAUSE_MILLIS = 40;

    public static void main(String[] arguments) throws Exception {
        Path folder = Path.of(arguments[0]);
        List<Future<Void>> writers = new ArrayList<>();
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (int store = 1; store < arguments.length; store++) {
                String[] parts = arguments[store].split("=");
                for (int writer = 0; writer < WRITERS_PER_STORE; writer++) {
                    writers.add(threads.submit(() -> write(folder, parts[0], parts[1].split(","))));
                }
            }
        }
        for (Future<Void> writer : writers) {
            writer.get();
        }
    }

    private static Void write(Path folder, String store, String[] endpoints)
            throws IOException, InterruptedException {
        Path list = folder.resolve(store + ".acknowledged");
        try (PlinthClient client = PlinthClient.of(endpoints);
                OutputStream acknowledged = new FileOutputStream(list.toFile(), /* append= */ true)) {
            while (Files.exists(folder.resolve("writing"))) {
                String key = "key/" + UUID.randomUUID();
                String value = UUID.randomUUID().toString().repeat(8);
                try {
                    client.kv().put(Bytes.of(key), Bytes.of(value));
                    acknowledged.write((key + " " + value + "\n").getBytes(StandardCharsets.UTF_8));
                } catch (EtcdException e) {
                    // A put may fail while its member stops.
                    System.err.println(store + ": " + e);
                }
                Thread.sleep(PAUSE_MILLIS);
            }
        }
        return null;
    }
}
