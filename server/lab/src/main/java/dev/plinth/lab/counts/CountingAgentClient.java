package dev.plinth.lab.counts;

import dev.plinth.tools.cluster.Folders;
import java.io.IOException;
import java.io.InputStream;
import java.lang.constant.ClassDesc;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.jar.Attributes;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import jdk.jfr.consumer.RecordedClass;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordedFrame;
import jdk.jfr.consumer.RecordedStackTrace;
import jdk.jfr.consumer.RecordedThread;
import jdk.jfr.consumer.RecordingFile;
import org.jspecify.annotations.Nullable;

/**
 * The benchmark's side of {@link CountingAgent}. It writes the agent's jar, and asks JVMs that were
 * started with {@link #javaOption} how many bytes they have copied and which objects they have
 * allocated.
 */
public final class CountingAgentClient implements AutoCloseable {
    private static final List<Class<?>> AGENT_CLASSES =
            List.of(CountingAgent.class, CopyTransformer.class, CopyCounter.class, CallSites.class);

    /**
     * What {@link #allocationSite} returns, instead of a method's name, for an allocation that does
     * not count.
     */
    private static final String NOT_COUNTED = "not counted";

    private final Path folder;

    /**
     * Writes the agent and its options to a temporary folder.
     *
     * @param moreOptions further options for the counted JVMs
     */
    public CountingAgentClient(String moreOptions) throws IOException {
        folder = Files.createTempDirectory("plinth-counts-");
        Path jar = folder.resolve("agent.jar");
        writeAgent(jar);
        // Use only the quick compiler (C1). It optimizes away neither allocations nor calls that
        // copy, so the counts do not depend on what has been compiled so far. Without TLABs, the
        // flight recorder sees every object.
        Files.writeString(
                folder.resolve("options"),
                """
                %s
                -XX:TieredStopAtLevel=1 -XX:-UseTLAB
                --add-exports=java.base/jdk.internal.misc=ALL-UNNAMED
                "-Xbootclasspath/a:%s" "-javaagent:%s=%s"
                "-XX:FlightRecorderOptions:repository=%s"
                """
                        .formatted(moreOptions, jar, jar, folder, folder));
    }

    private static void writeAgent(Path jar) throws IOException {
        Manifest manifest = new Manifest();
        Attributes attributes = manifest.getMainAttributes();
        attributes.put(Attributes.Name.MANIFEST_VERSION, "1.0");
        attributes.putValue("Premain-Class", CountingAgent.class.getName());
        attributes.putValue("Can-Retransform-Classes", "true");
        try (JarOutputStream out = new JarOutputStream(Files.newOutputStream(jar), manifest)) {
            for (Class<?> outer : AGENT_CLASSES) {
                for (Class<?> each : outer.getNestMembers()) {
                    String file = each.getName().replace('.', '/') + ".class";
                    out.putNextEntry(new JarEntry(file));
                    try (InputStream bytes = each.getResourceAsStream("/" + file)) {
                        Objects.requireNonNull(bytes, file).transferTo(out);
                    }
                }
            }
        }
    }

    /** The option of {@code java} that loads the agent. */
    public String javaOption() {
        return "@" + folder.resolve("options");
    }

    /**
     * How many bytes a process has copied since its start. Only values that are filled with {@link
     * CopyCounter#MARK} count.
     */
    public Tally copiedBytes(long pid) throws IOException {
        Map<String, Double> bytes = new HashMap<>();
        for (String line : request(pid, CountingAgent.REPORT_COPIES).lines().toList()) {
            String[] columns = line.split("\t", 2);
            bytes.put(columns[1], Double.valueOf(columns[0]));
        }
        return new Tally(bytes);
    }

    /** Makes a process record each object that it allocates. */
    public void startRecording(long pid) throws IOException {
        var _ = request(pid, CountingAgent.START_RECORDING);
    }

    /** Ends the recording, which {@link #allocatedObjects} can then read. */
    public void endRecording(long pid) throws IOException {
        var _ = request(pid, CountingAgent.END_RECORDING);
    }

    /**
     * Returns the objects that a process has allocated in each time span of its recording. It
     * leaves out the objects of the counting itself, of class loading and of the diagnosis of slow
     * calls.
     */
    public Map<Span, Tally> allocatedObjects(long pid, Span... spans) throws IOException {
        Map<Span, Tally> objects = new HashMap<>();
        for (Span span : spans) {
            objects.put(span, new Tally(new HashMap<>()));
        }
        IdentityHashMap<RecordedStackTrace, String> sites = new IdentityHashMap<>();
        try (RecordingFile file = new RecordingFile(CountingAgent.recordingFile(folder, pid))) {
            while (file.hasMoreEvents()) {
                RecordedEvent event = file.readEvent();
                String kind = event.getEventType().getName();
                if (kind.equals(CountingAgent.DATA_LOSS_EVENT)) {
                    throw new IOException("the flight recorder of process " + pid + " lost events");
                }
                if (kind.equals(CountingAgent.OBJECT_EVENT)
                        && !isAgentOrRecorder(event.getThread())) {
                    String site =
                            sites.computeIfAbsent(
                                    event.getStackTrace(), CountingAgentClient::allocationSite);
                    String line = site + ": " + simpleName(event.getClass("objectClass"));
                    objects.forEach((span, tally) -> {
                        if (!site.equals(NOT_COUNTED) && span.contains(event.getStartTime())) {
                            tally.bySite().merge(line, 1.0, Double::sum);
                        }
                    });
                }
            }
        }
        return objects;
    }

    private static boolean isAgentOrRecorder(@Nullable RecordedThread thread) {
        String name = thread == null ? null : thread.getJavaName();
        return name != null && (name.equals(CountingAgent.THREAD_NAME) || name.startsWith("JFR "));
    }

    private static String allocationSite(@Nullable RecordedStackTrace stack) {
        List<RecordedFrame> frames = stack == null ? List.of() : stack.getFrames();
        List<String> methods =
                frames.stream()
                        .map(RecordedFrame::getMethod)
                        .map(method -> method.getType().getName() + "." + method.getName())
                        .toList();
        return methods.stream()
                        .anyMatch(method -> loadsOrLinksCode(method) || examinesSlowCall(method))
                ? NOT_COUNTED
                : CallSites.of(methods);
    }

    /**
     * Whether a method loads or links code. One class that is loaded during a count would add
     * thousands of objects.
     */
    private static boolean loadsOrLinksCode(String method) {
        return method.endsWith(".<clinit>")
                || method.equals("java.lang.ClassLoader.loadClass")
                || method.startsWith("java.lang.invoke.MethodHandleNatives.")
                || method.startsWith("sun.instrument.")
                || method.startsWith(CopyTransformer.class.getName());
    }

    /**
     * Whether a method belongs to the diagnosis of slow calls. Its objects depend on how busy the
     * machine is, and so do not count.
     */
    private static boolean examinesSlowCall(String method) {
        return method.startsWith("dev.plinth.server.diagnostics.latency.");
    }

    /** The name of a class as in source code, without its package. */
    private static String simpleName(RecordedClass type) {
        String name = type.getName();
        if (name.contains("$$Lambda")) {
            return "lambda";
        }
        int dimensions = name.lastIndexOf('[') + 1;
        String element = name.substring(dimensions);
        if (dimensions > 0 && element.length() == 1) {
            element = ClassDesc.ofDescriptor(element).displayName();
        }
        return element.substring(element.lastIndexOf('.') + 1).replace(";", "")
                + "[]".repeat(dimensions);
    }

    private String request(long pid, int request) throws IOException {
        Path socket = CountingAgent.socket(folder, pid);
        if (!Files.exists(socket)) {
            throw new IOException(
                    "process %s does not count: only a command that becomes Plinth's JVM can"
                            .formatted(pid));
        }
        try (SocketChannel agent = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            Channels.newOutputStream(agent).write(request);
            String response =
                    new String(
                            Channels.newInputStream(agent).readAllBytes(), StandardCharsets.UTF_8);
            if (!response.startsWith(CountingAgent.DONE)) {
                throw new IOException("process " + pid + " does not count: " + response);
            }
            return response.substring(CountingAgent.DONE.length());
        }
    }

    @Override
    public void close() throws IOException {
        Folders.delete(folder);
    }
}
