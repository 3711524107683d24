package dev.plinth.launcher.manual;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.bolt.BoltContext;
import dev.plinth.bolt.BoltTool;
import dev.plinth.cli.Console;
import dev.plinth.lab.bench.BenchTool;
import dev.plinth.lab.torture.TortureTool;
import dev.plinth.nativebench.DiskMain;
import dev.plinth.proxy.ProxyTool;
import dev.plinth.tools.cluster.ClusterCommand;
import dev.plinth.tools.ctl.CtlTool;
import dev.plinth.tools.dump.DumpContext;
import dev.plinth.tools.dump.DumpDb;
import dev.plinth.tools.dump.DumpLogs;
import dev.plinth.tools.util.UtilTool;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * Asks the programs for their help within this process, because a process for each of their
 * commands would take a minute. Some have no public entry that returns, so this uses reflection.
 */
final class Programs {
    static final List<String> NAMES =
            List.of(
                    "ctl",
                    "util",
                    "cluster",
                    "disk",
                    "bolt",
                    "dump-db",
                    "dump-logs",
                    "server gateway",
                    "server grpc-proxy",
                    "bench",
                    "torture");

    private static final Path HERE = Path.of("");

    private Programs() {}

    /** What {@code plinth} prints for these words. */
    static String output(List<String> command) throws ReflectiveOperationException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        PrintStream out = new PrintStream(bytes, true, UTF_8);
        int code = run(command.getFirst(), command.subList(1, command.size()), out);
        assertThat(code).as("%s: %s", command, bytes).isZero();
        return bytes.toString(UTF_8);
    }

    private static int run(String program, List<String> words, PrintStream out)
            throws ReflectiveOperationException {
        Console console = Console.of(InputStream.nullInputStream(), out, out);
        LinuxDisk disk = new LinuxDisk();
        SystemClock clock = new SystemClock();
        DumpContext dump = new DumpContext(disk, HERE, out, out, clock, ZoneOffset.UTC);
        return switch (program) {
            case "ctl" -> CtlTool.run(console, Map.of(), HERE, _ -> () -> {}, words);
            case "util" -> UtilTool.run(disk, clock, HERE, console, words);
            case "bolt" ->
                    BoltTool.run(
                            new BoltContext(disk, HERE, HERE, out, out, clock, new Random(0)),
                            words);
            case "dump-db" -> DumpDb.run(dump, words);
            case "dump-logs" -> DumpLogs.run(dump, words);
            case "disk" -> call(DiskMain.class, null, console, words);
            case "cluster" ->
                    call(
                            ClusterCommand.class,
                            create(ClusterCommand.class, console, Map.of()),
                            words);
            case "torture" ->
                    call(TortureTool.class, create(TortureTool.class, console, Map.of()), words);
            case "bench" ->
                    call(
                            BenchTool.class,
                            null,
                            create(contextOf(BenchTool.class), console, clock, Map.of(), HERE, 2),
                            words);
            case "server" ->
                    call(
                            ProxyTool.class,
                            null,
                            create(
                                    contextOf(ProxyTool.class),
                                    console,
                                    null,
                                    null,
                                    words,
                                    null,
                                    null));
            default -> throw new IllegalArgumentException(program);
        };
    }

    private static Method entry(Class<?> tool) {
        return Arrays.stream(tool.getDeclaredMethods())
                .filter(method ->
                        method.getName().equals("run") && method.getReturnType() == int.class)
                .findFirst()
                .orElseThrow();
    }

    private static Class<?> contextOf(Class<?> tool) {
        return entry(tool).getParameterTypes()[0];
    }

    private static Object create(Class<?> type, @Nullable Object... arguments)
            throws ReflectiveOperationException {
        Constructor<?> constructor = type.getDeclaredConstructors()[0];
        constructor.setAccessible(true);
        return constructor.newInstance(arguments);
    }

    private static int call(Class<?> tool, @Nullable Object instance, Object... arguments)
            throws ReflectiveOperationException {
        Method run = entry(tool);
        run.setAccessible(true);
        return (Integer) Objects.requireNonNull(run.invoke(instance, arguments));
    }
}
