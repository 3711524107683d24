package dev.plinth.testing.released;

import com.google.protobuf.Descriptors;
import com.google.protobuf.GeneratedFile;
import java.io.IOException;
import java.lang.module.ModuleDescriptor;
import java.lang.reflect.Modifier;
import java.net.URISyntaxException;
import java.nio.ByteBuffer;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The {@link Signatures} of exported types.
 *
 * @param types the lines of each type, by its binary name
 */
record Api(SortedMap<String, SortedSet<String>> types) {
    /** One class of each artefact. */
    private static final List<String> ARTEFACTS =
            List.of(
                    "dev.plinth.walio.WriteAheadLog",
                    "dev.plinth.pagestore.Database",
                    "dev.plinth.raft.RawNode",
                    "dev.plinth.mvcc.KeyValueStore",
                    "dev.plinth.api.etcdserverpb.KVGrpc",
                    "dev.plinth.client.PlinthClient",
                    "dev.plinth.testing.PlinthServer");

    /** What the artefacts without a module descriptor export, apart from generated code. */
    private static final Set<String> PACKAGES =
            Set.of(
                    "dev.plinth.client",
                    "dev.plinth.client.naming",
                    "dev.plinth.client.recipes",
                    "dev.plinth.testing");

    /** The API of the classes on the class path. */
    static Api current() throws IOException, ReflectiveOperationException, URISyntaxException {
        Api api = new Api(new TreeMap<>());
        for (String name : ARTEFACTS) {
            Path place =
                    Path.of(load(name).getProtectionDomain().getCodeSource().getLocation().toURI());
            if (Files.isDirectory(place)) {
                api.addArtefact(place);
            } else {
                try (FileSystem jar = FileSystems.newFileSystem(place)) {
                    api.addArtefact(jar.getPath("/"));
                }
            }
        }
        return api;
    }

    private void addArtefact(Path root) throws IOException, ReflectiveOperationException {
        Set<String> exported = new TreeSet<>(PACKAGES);
        Path descriptor = root.resolve("module-info.class");
        if (Files.exists(descriptor)) {
            ModuleDescriptor.read(ByteBuffer.wrap(Files.readAllBytes(descriptor)))
                    .exports()
                    .stream()
                    .filter(export -> !export.isQualified())
                    .forEach(export -> exported.add(export.source()));
        }
        for (String name : classNames(root)) {
            if (name.startsWith("dev.plinth.api.")) {
                if (!name.contains("$") && GeneratedFile.class.isAssignableFrom(load(name))) {
                    Object file = load(name).getMethod("getDescriptor").invoke(null);
                    types.put(name, Signatures.of((Descriptors.FileDescriptor) file));
                }
            } else if (exported.contains(name.substring(0, name.lastIndexOf('.')))
                    && isVisible(load(name))) {
                types.put(name, Signatures.of(load(name)));
            }
        }
    }

    private static List<String> classNames(Path root) throws IOException {
        try (Stream<Path> files = Files.walk(root.resolve("dev"))) {
            return files.map(file -> root.relativize(file).toString())
                    .filter(file -> file.endsWith(".class") && !file.contains("-"))
                    .map(file -> file.substring(0, file.lastIndexOf('.')).replace('/', '.'))
                    .toList();
        }
    }

    private static Class<?> load(String name) throws ClassNotFoundException {
        return Class.forName(name, false, Api.class.getClassLoader());
    }

    private static boolean isVisible(Class<?> type) {
        return (type.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) != 0
                && (!type.isMemberClass() || isVisible(type.getDeclaringClass()));
    }

    /** Parses the text of {@link #lines}. */
    static Api parse(List<String> lines) {
        Api api = new Api(new TreeMap<>());
        SortedSet<String> type = new TreeSet<>();
        for (String line : lines) {
            if (line.startsWith(" ")) {
                type.add(line.strip());
            } else {
                type = api.types.computeIfAbsent(line, _ -> new TreeSet<>());
            }
        }
        return api;
    }

    /** Each type's name, followed by its lines, which are indented. */
    List<String> lines() {
        List<String> lines = new ArrayList<>();
        types.forEach((name, signatures) -> {
            lines.add(name);
            signatures.forEach(line -> lines.add(" " + line));
        });
        return lines;
    }

    /** What this API has and {@code other} lacks. */
    Api without(Api other) {
        Api rest = parse(lines());
        rest.types.forEach((name, lines) -> lines.removeAll(other.linesOf(name)));
        rest.types.values().removeIf(Set::isEmpty);
        return rest;
    }

    /** Why a program that was built against {@code released} may fail with this API. */
    List<String> breaks(Api released) {
        List<String> found = new ArrayList<>();
        released.types.forEach((name, before) -> {
            SortedSet<String> now = linesOf(name);
            if (now.isEmpty()) {
                found.add(name + " is gone");
                return;
            }
            for (String line : before) {
                if (!now.contains(line) && !line.startsWith(Signatures.ABSTRACT)) {
                    found.add(name + " lost: " + line);
                }
            }
            for (String line : now) {
                if (before.contains(Signatures.EXTENSIBLE)
                        && line.startsWith(Signatures.ABSTRACT)
                        && !before.contains(line)) {
                    found.add(name + " gained: " + line);
                }
            }
        });
        return found;
    }

    private SortedSet<String> linesOf(String name) {
        return types.getOrDefault(name, new TreeSet<>());
    }
}
