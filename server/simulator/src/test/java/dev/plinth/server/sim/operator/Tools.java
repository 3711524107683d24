package dev.plinth.server.sim.operator;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.cli.Console;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.KeyFile;
import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.sim.backup.TargetFolder;
import dev.plinth.server.testing.MemoryTarget;
import dev.plinth.server.testing.SimulatedLibraries;
import dev.plinth.tools.util.UtilTool;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs {@code plinth util}, and has the buckets, key files and snapshot files that it reads. The
 * tools need a real file system, so they work on copies of the data directories.
 */
final class Tools implements AutoCloseable {
    static final int NOT_INTERRUPTED = -1;

    private static final Path SHARED_MEMORY = Path.of("/dev/shm");
    private static final int KILLED = 137;

    /** The exit code of a command, and all that it has printed apart from its log. */
    record Result(int code, String output) {
        boolean isSuccess() {
            return code == 0;
        }

        boolean isInterrupted() {
            return code == KILLED;
        }
    }

    private final Path folder;
    private final Libraries libraries = new SimulatedLibraries();
    private final Map<String, Target> buckets = new HashMap<>();
    private final Map<Path, KeyFile> keyFiles = new HashMap<>();

    Tools() throws IOException {
        folder =
                Files.isWritable(SHARED_MEMORY)
                        ? Files.createTempDirectory(SHARED_MEMORY, "plinth-operator")
                        : Files.createTempDirectory("plinth-operator");
    }

    /** Only the name counts: {@link ToolLibraries} opens no connection and reads no credentials. */
    static String bucketUrl(String name) {
        return "s3://" + name + "?region=none&credentials-file=none";
    }

    Target target(String url) {
        return buckets.computeIfAbsent(url, _ -> new TargetFolder(new MemoryTarget(), ""));
    }

    Archive archive(Target target, @Nullable Path keyFile) {
        return new Archive(target, libraries, keyFile == null ? null : keyFiles.get(keyFile));
    }

    /** Creates a file with keys, each of which is chosen by a small number. Returns its name. */
    String keyFile(int... keys) {
        StringBuilder name = new StringBuilder("key");
        StringBuilder text = new StringBuilder();
        for (int key : keys) {
            name.append('-').append(key);
            text.append("%02x".formatted(key).repeat(32)).append('\n');
        }
        Path file = Path.of(write(name.toString(), text.toString().getBytes(UTF_8)));
        try {
            keyFiles.put(file.getFileName(), KeyFile.read(file, libraries));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return name.toString();
    }

    /** Creates a file in the tools' working directory, and returns its path. */
    String write(String name, byte[] content) {
        try {
            return Files.write(folder.resolve(name), content).toString();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static String dataDirOf(Machine machine) {
        return machine.name + ".etcd";
    }

    /**
     * Runs a command on the first machine, with the data directories of all. Those of stopped
     * members keep what it has changed.
     *
     * @param killedAtCall how many calls to the disk the command makes before it is killed
     */
    Result run(List<Machine> machines, List<String> words, int killedAtCall) {
        World world = machines.getFirst().world;
        world.tell("operator: plinth util " + String.join(" ", words));
        world.count("util " + words.getFirst());
        Map<Machine, DirectoryCopy> left = new LinkedHashMap<>();
        Runnable copyBack =
                () -> machines.forEach(each -> left.put(each, DirectoryCopy.ofReal(pathOf(each))));
        AtomicInteger calls = new AtomicInteger();
        try {
            for (Machine machine : machines) {
                machine.copyDirectory().writeToReal(pathOf(machine));
            }
            // To kill the command, keep the files as they are at that call, and ignore the rest.
            Disk disk =
                    ScratchDisk.create(() -> {
                        if (calls.getAndIncrement() == killedAtCall) {
                            copyBack.run();
                        }
                    });
            Result result = execute(disk, machines.getFirst().clock, words);
            if (left.isEmpty()) {
                copyBack.run();
            } else {
                result = new Result(KILLED, "");
            }
            for (Machine machine : machines) {
                delete(pathOf(machine));
                if (!machine.isUp()) {
                    machine.replaceDirectory(left.get(machine));
                }
            }
            result.output().lines().forEach(line -> world.show("  | " + line));
            world.tell("exit code " + result.code());
            return result;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Path pathOf(Machine machine) {
        return folder.resolve(dataDirOf(machine));
    }

    private Result execute(Disk disk, Clock clock, List<String> words) {
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        Console console = Console.of(InputStream.nullInputStream(), printed, printed);
        int code =
                ScopedValue.where(ToolLibraries.BUCKETS, name -> target(bucketUrl(name)))
                        .call(() -> UtilTool.run(disk, clock, folder, console, words));
        console.flush();
        return new Result(
                code,
                printed.toString(UTF_8)
                        .lines()
                        .filter(line -> !line.contains("\tinfo\t"))
                        .collect(Collectors.joining("\n")));
    }

    private static void delete(Path path) throws IOException {
        if (Files.isDirectory(path)) {
            try (Stream<Path> content = Files.list(path)) {
                for (Path each : content.toList()) {
                    delete(each);
                }
            }
        }
        Files.deleteIfExists(path);
    }

    @Override
    public void close() throws IOException {
        delete(folder);
    }
}
