package dev.plinth.lab.counts;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.instrument.Instrumentation;
import java.lang.instrument.UnmodifiableClassException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import jdk.jfr.Recording;
import org.jspecify.annotations.Nullable;

/**
 * The Java agent that {@code bench counts} loads into each member, to count copied bytes and
 * allocated objects. It takes one request per connection on a Unix socket: a byte that says what to
 * do. The response is {@link #DONE} and the result, or the text of an error.
 */
public final class CountingAgent {
    static final String THREAD_NAME = "counting-agent";
    static final String DONE = "done\n";

    /** Without thread-local allocation buffers, the JVM reports every object with this event. */
    static final String OBJECT_EVENT = "jdk.ObjectAllocationOutsideTLAB";

    static final String DATA_LOSS_EVENT = "jdk.DataLoss";

    /**
     * Asks for a line per call site: the bytes that {@link CopyCounter} has counted for it, a tab,
     * and its name.
     */
    static final int REPORT_COPIES = 'c';

    static final int START_RECORDING = 'r';

    /** Asks to end the recording of objects, and to write it to {@link #recordingFile}. */
    static final int END_RECORDING = 'e';

    private final CopyTransformer transformer = new CopyTransformer();
    private final Path folder;
    private @Nullable Recording recording;

    private CountingAgent(Path folder) {
        this.folder = folder;
    }

    static Path socket(Path folder, long pid) {
        return folder.resolve(pid + ".socket");
    }

    static Path recordingFile(Path folder, long pid) {
        return folder.resolve(pid + ".jfr");
    }

    /** The JVM calls this before the program's main method. */
    public static void premain(String folder, Instrumentation jvm)
            throws IOException, UnmodifiableClassException {
        CountingAgent agent = new CountingAgent(Path.of(folder));
        agent.rewriteClasses(jvm);
        ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        listener.bind(
                UnixDomainSocketAddress.of(socket(agent.folder, ProcessHandle.current().pid())));
        Thread.ofPlatform().name(THREAD_NAME).daemon().start(() -> agent.serve(listener));
    }

    private void rewriteClasses(Instrumentation jvm)
            throws IOException, UnmodifiableClassException {
        // Run the counter and the transformer once, to load the classes that they need. Otherwise
        // they could need a class while that class is being loaded.
        CopyCounter.cloned(new byte[Byte.MAX_VALUE]);
        try (InputStream sample = Object.class.getResourceAsStream("/java/util/Arrays.class")) {
            var _ = transformer.rewrite(Objects.requireNonNull(sample).readAllBytes());
        }
        jvm.addTransformer(transformer, /* canRetransform= */ true);
        List<Class<?>> loaded = new ArrayList<>();
        for (Class<?> each : jvm.getAllLoadedClasses()) {
            // Leave out the JDK's class-file API, which the rewriter itself uses.
            if (jvm.isModifiableClass(each) && !each.getName().contains(".classfile.")) {
                loaded.add(each);
            }
        }
        jvm.retransformClasses(loaded.toArray(new Class<?>[0]));
    }

    private void serve(ServerSocketChannel listener) {
        while (true) {
            try (SocketChannel connection = listener.accept()) {
                String response;
                try {
                    response = DONE + execute(Channels.newInputStream(connection).read());
                } catch (IOException | RuntimeException e) {
                    response = e.toString();
                }
                Channels.newOutputStream(connection)
                        .write(response.getBytes(StandardCharsets.UTF_8));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private String execute(int request) throws IOException {
        if (transformer.failure() != null) {
            throw new IOException("cannot count the copies of " + transformer.failure());
        }
        StringBuilder result = new StringBuilder();
        switch (request) {
            case REPORT_COPIES ->
                    CopyCounter.bytesBySite()
                            .forEach((site, bytes) -> result.append(bytes + "\t" + site + "\n"));
            case START_RECORDING -> {
                recording = new Recording();
                recording.enable(OBJECT_EVENT).withStackTrace();
                recording.enable(DATA_LOSS_EVENT);
                recording.start();
            }
            case END_RECORDING -> {
                try (Recording ended = Objects.requireNonNull(recording, "nothing is recorded")) {
                    ended.stop();
                    ended.dump(recordingFile(folder, ProcessHandle.current().pid()));
                }
            }
            default -> throw new IOException("unknown request " + request);
        }
        return result.toString();
    }
}
