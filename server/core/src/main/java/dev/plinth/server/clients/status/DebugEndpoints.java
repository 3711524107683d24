package dev.plinth.server.clients.status;

import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.clients.http.SharedPage;
import dev.plinth.server.clients.json.JsonMapping;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.text.JsonStrings;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryUsage;
import java.lang.management.ThreadInfo;
import java.nio.file.Files;
import java.nio.file.Path;
import java.text.ParseException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import javax.management.JMException;
import javax.management.ObjectName;
import jdk.jfr.Configuration;
import jdk.jfr.Recording;
import org.jspecify.annotations.Nullable;

/**
 * Diagnostics for a running process, in place of etcd's {@code pprof}: threads, heap, flight
 * recorder. {@code /debug/vars} is always available. The rest needs {@code --enable-pprof} or the
 * log level debug, like in etcd. None of this shows keys, values, environment variables or secrets
 * in the command line.
 *
 * <pre>
 *  GET  /debug/vars                      the variables that etcd exports, as JSON
 *  GET  /debug/pprof/                    this list
 *  GET  /debug/threads                   stack of every platform thread
 *  GET  /debug/heap                      memory pools, and the classes that fill the heap
 *  POST /debug/flight-recorder/start     starts a recording; 409 if one is running
 *  POST /debug/flight-recorder/stop      stops it
 *  GET  /debug/flight-recorder/download  the current or last recording
 * </pre>
 *
 * <p>Any thread may call this. Slow requests run on the executor.
 */
public final class DebugEndpoints implements HttpPages {
    private static final long RECORDED_BYTES_MAX = 64L << 20;
    private static final String JSON = "application/json; charset=utf-8";
    private static final String INDEX =
            """
            Go's profiles do not exist here; instead there are
            GET  /debug/threads
            GET  /debug/heap
            POST /debug/flight-recorder/start
            POST /debug/flight-recorder/stop
            GET  /debug/flight-recorder/download
            """;

    private final LocalMember member;
    private final boolean isPprofEnabled;
    private final List<String> commandLine;
    private final Executor background;
    private final SharedPage variables;
    private final SharedPage threads;
    private final SharedPage heap;
    private @Nullable Recording recording;

    /**
     * @param isPprofEnabled whether to offer more than {@code /debug/vars}
     * @param commandLine arguments of the process, without secrets
     * @param background runs slow requests
     */
    public DebugEndpoints(
            LocalMember member,
            boolean isPprofEnabled,
            List<String> commandLine,
            Executor background) {
        this.member = member;
        this.isPprofEnabled = isPprofEnabled;
        this.commandLine = List.copyOf(commandLine);
        this.background = background;
        this.variables = share(background, JSON, this::variablesJson);
        this.threads = share(background, HttpResponder.TEXT, DebugEndpoints::threadDump);
        this.heap = share(background, HttpResponder.TEXT, DebugEndpoints::heapSummary);
    }

    private static SharedPage share(Executor background, String type, Supplier<String> text) {
        return new SharedPage(
                background, () -> SharedPage.text(HttpResponseStatus.OK, type, text.get()));
    }

    /** Responds and returns true if the path is an enabled debug path. */
    @Override
    public boolean handle(HttpMethod method, String path, HttpResponder response) {
        HttpRoute route = HttpRoute.of(path);
        if (route == HttpRoute.VARIABLES) {
            variables.serve(response);
            return true;
        }
        if (!isPprofEnabled) {
            return false;
        }
        switch (route) {
            case PROFILES -> respond(response, HttpResponder.TEXT, INDEX);
            case THREADS -> threads.serve(response);
            case HEAP -> heap.serve(response);
            case RECORDER_START, RECORDER_STOP, RECORDER_DOWNLOAD -> {
                boolean isDownload = route == HttpRoute.RECORDER_DOWNLOAD;
                if (method.equals(isDownload ? HttpMethod.GET : HttpMethod.POST)) {
                    inBackground(response, () -> controlRecorder(route, response));
                } else {
                    fail(response, HttpResponseStatus.METHOD_NOT_ALLOWED, "Method Not Allowed");
                }
            }
            case null, default -> {
                return false;
            }
        }
        return true;
    }

    /**
     * Runs a task on the background executor. The task sends the response. If it throws, for
     * example because a recording cannot be stored, this method responds with status 500.
     */
    private void inBackground(HttpResponder response, Runnable task) {
        background.execute(() -> {
            try {
                task.run();
            } catch (RuntimeException | Error e) {
                fail(response, HttpResponseStatus.INTERNAL_SERVER_ERROR, String.valueOf(e));
            }
        });
    }

    private static void respond(HttpResponder response, String type, String text) {
        response.respond(HttpResponseStatus.OK, type, JsonMapping.utf8(text));
    }

    private static void fail(HttpResponder response, HttpResponseStatus status, String text) {
        response.respond(status, HttpResponder.TEXT, JsonMapping.utf8(text + "\n"));
    }

    private String variablesJson() {
        MemoryUsage usage = ManagementFactory.getMemoryMXBean().getHeapMemoryUsage();
        StringBuilder out = new StringBuilder("{\n\"cmdline\": [");
        String separator = "";
        for (String word : commandLine) {
            out.append(separator);
            JsonStrings.append(out, word);
            separator = ",";
        }
        return out.append("],\n\"file_descriptor_limit\": ")
                .append(fileLimit())
                .append(",\n\"memstats\": {\"HeapAlloc\":")
                .append(usage.getUsed())
                .append(",\"HeapSys\":")
                .append(usage.getCommitted())
                .append(",\"Sys\":")
                .append(Runtime.getRuntime().totalMemory())
                .append("},\n\"raft.status\": {\"id\":")
                .append(JsonStrings.quote(Long.toHexString(member.memberId())))
                .append(",\"term\":")
                .append(member.raftTerm())
                .append(",\"commit\":")
                .append(member.committedIndex())
                .append(",\"applied\":")
                .append(member.appliedIndex())
                .append(",\"lead\":")
                .append(JsonStrings.quote(Long.toHexString(member.leaderId())))
                .append(",\"raftState\":")
                .append(
                        JsonStrings.quote(
                                member.leaderId() == member.memberId()
                                        ? "StateLeader"
                                        : "StateFollower"))
                .append("}\n}\n")
                .toString();
    }

    private static String fileLimit() {
        try {
            Object limit =
                    ManagementFactory.getPlatformMBeanServer()
                            .getAttribute(
                                    new ObjectName("java.lang:type=OperatingSystem"),
                                    "MaxFileDescriptorCount");
            return String.valueOf(limit);
        } catch (JMException _) {
            return "0";
        }
    }

    private static String threadDump() {
        StringBuilder out = new StringBuilder(1 << 16);
        for (ThreadInfo thread :
                ManagementFactory.getThreadMXBean()
                        .dumpAllThreads(
                                /* lockedMonitors= */ true,
                                /* lockedSynchronizers= */ true,
                                /* maxDepth= */ Integer.MAX_VALUE)) {
            out.append('"')
                    .append(thread.getThreadName())
                    .append("\" ")
                    .append(thread.getThreadState());
            if (thread.getLockName() != null) {
                out.append(" on ").append(thread.getLockName());
            }
            out.append('\n');
            for (StackTraceElement frame : thread.getStackTrace()) {
                out.append("    at ").append(frame).append('\n');
            }
            out.append('\n');
        }
        return out.toString();
    }

    private static String heapSummary() {
        StringBuilder out = new StringBuilder();
        for (MemoryPoolMXBean pool : ManagementFactory.getMemoryPoolMXBeans()) {
            MemoryUsage usage = pool.getUsage();
            out.append(
                    String.format(
                            Locale.ROOT,
                            "%-40s used %d committed %d max %d%n",
                            pool.getName(),
                            usage.getUsed(),
                            usage.getCommitted(),
                            usage.getMax()));
        }
        try {
            out.append('\n')
                    .append(
                            ManagementFactory.getPlatformMBeanServer()
                                    .invoke(
                                            new ObjectName(
                                                    "com.sun.management:type=DiagnosticCommand"),
                                            "gcClassHistogram",
                                            new Object[] {new String[0]},
                                            new String[] {String[].class.getName()}));
        } catch (JMException e) {
            out.append("no histogram of classes: ").append(e.getMessage()).append('\n');
        }
        return out.toString();
    }

    /**
     * The events that recordings leave out. Arguments, system properties and environment variables
     * may contain passwords.
     */
    private static final List<String> EVENTS_WITH_SECRETS =
            List.of(
                    "jdk.JVMInformation",
                    "jdk.InitialSystemProperty",
                    "jdk.InitialEnvironmentVariable",
                    // Options such as OnOutOfMemoryError contain commands.
                    "jdk.StringFlag",
                    "jdk.JavaAgent",
                    "jdk.NativeAgent",
                    // The messages of libraries quote the input that they refuse.
                    "jdk.JavaExceptionThrow",
                    // These two also have the arguments of other programs.
                    "jdk.SystemProcess",
                    "jdk.ProcessStart");

    private synchronized void controlRecorder(HttpRoute route, HttpResponder response) {
        Recording current = recording;
        try {
            switch (route) {
                case RECORDER_START -> {
                    if (current != null && current.getState() == jdk.jfr.RecordingState.RUNNING) {
                        fail(response, HttpResponseStatus.CONFLICT, "a recording runs");
                        return;
                    }
                    if (current != null) {
                        current.close();
                    }
                    Recording started = new Recording(Configuration.getConfiguration("default"));
                    started.setMaxSize(RECORDED_BYTES_MAX);
                    EVENTS_WITH_SECRETS.forEach(started::disable);
                    started.start();
                    recording = started;
                    respond(response, HttpResponder.TEXT, "recording\n");
                }
                case RECORDER_STOP -> {
                    if (current == null || current.getState() != jdk.jfr.RecordingState.RUNNING) {
                        fail(response, HttpResponseStatus.CONFLICT, "no recording runs");
                        return;
                    }
                    current.stop();
                    respond(response, HttpResponder.TEXT, "stopped\n");
                }
                default -> download(current, response);
            }
        } catch (IOException | ParseException e) {
            fail(
                    response,
                    HttpResponseStatus.INTERNAL_SERVER_ERROR,
                    String.valueOf(e.getMessage()));
        }
    }

    private static void download(@Nullable Recording current, HttpResponder response)
            throws IOException {
        if (current == null) {
            fail(response, HttpResponseStatus.NOT_FOUND, "nothing has been recorded");
            return;
        }
        Path file = Files.createTempFile("plinth", ".jfr");
        try {
            current.dump(file);
            response.header("Content-Disposition", "attachment; filename=\"plinth.jfr\"");
            response.respond(
                    HttpResponseStatus.OK, "application/octet-stream", Files.readAllBytes(file));
        } finally {
            Files.deleteIfExists(file);
        }
    }
}
