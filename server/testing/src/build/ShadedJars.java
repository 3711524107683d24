import java.io.BufferedOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TimeZone;
import java.util.TreeMap;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * Builds the shaded jars of plinth-testing, which contain the server and all its libraries under
 * names of their own. The same input gives the same bytes.
 *
 * <p>Usage: {@code ShadedJars.java BASE VERSION TIMESTAMP LICENCE CLASSPATH} writes {@code
 * BASE-shaded.jar} and {@code BASE-shaded-without-client.jar}.
 */
final class ShadedJars {
    private static final String APACHE = "Apache-2.0";

    /** The bundled libraries and their licences. A class from anywhere else fails the build. */
    private static final Map<String, String> LICENCES =
            Map.ofEntries(
                    Map.entry("at/favre/", APACHE),
                    Map.entry("com/google/", APACHE),
                    Map.entry("com/google/protobuf/", "BSD-3-Clause"),
                    Map.entry("com/nimbusds/", APACHE),
                    Map.entry("io/grpc/", APACHE),
                    Map.entry("io/netty/", APACHE),
                    Map.entry("io/opentelemetry/", APACHE),
                    Map.entry("io/perfmark/", APACHE),
                    Map.entry("org/bouncycastle/", "MIT"),
                    Map.entry("org/snakeyaml/", APACHE));

    /** Netty would use the project's copies of these. Under their new names, it finds none. */
    private static final List<String> HIDDEN =
            List.of("org/apache/log4j/", "org/apache/logging/", "org/conscrypt/", "org/slf4j/");

    /** JUnit comes from the project, and annotations are not needed to run. */
    private static final Pattern LEFT_OUT =
            Pattern.compile(
                    "(junit|opentest4j|apiguardian|jspecify|jsr305|.*annotations)-.*\\.jar");

    private static final Pattern LEGAL = Pattern.compile("META-INF/.*(LICENSE|NOTICE)[^/]*");

    /** The only place in protobuf's jar that has its licence is the head of such a file. */
    private static final String PROTOBUF_LICENCE = "google/protobuf/any.proto";

    private static final String NATIVE = "META-INF/native/lib";
    private static final String LEGAL_FOLDER = "META-INF/licenses/";
    private static final String CLIENT = "dev/plinth/client/";

    /** Decides which classes of a multi-release jar are used, whichever JDK runs the build. */
    private static final Runtime.Version JAVA = Runtime.Version.parse("25");

    private final Relocation relocation = relocationWithout("");

    /** The client's name resolver is made for the project's channels, so it uses their gRPC. */
    private final Relocation ofNaming = relocationWithout("io/grpc/");

    private final SortedMap<String, byte[]> files = new TreeMap<>();
    private final SortedMap<String, String> services = new TreeMap<>();
    private final SortedMap<String, String> licenceOfJar = new TreeMap<>();

    public static void main(String[] arguments) throws IOException {
        // The zip file system converts times with the default zone.
        TimeZone.setDefault(TimeZone.getTimeZone("UTC"));
        ShadedJars jars = new ShadedJars();
        for (String place : arguments[4].split(File.pathSeparator)) {
            jars.addAll(Path.of(place));
        }
        jars.addServices();
        jars.addLicences(Path.of(arguments[3]));
        Path whole = Path.of(arguments[0] + "-shaded.jar");
        jars.write(whole, arguments[1], OffsetDateTime.parse(arguments[2]).toLocalDateTime());
        jars.copyWithoutClient(whole, Path.of(arguments[0] + "-shaded-without-client.jar"));
    }

    private static Relocation relocationWithout(String kept) {
        List<String> moved = new ArrayList<>(LICENCES.keySet());
        moved.addAll(HIDDEN);
        moved.remove(kept);
        return new Relocation(moved);
    }

    private void addAll(Path place) throws IOException {
        String source = place.getFileName().toString();
        if (Files.isDirectory(place)) {
            try (Stream<Path> all = Files.walk(place)) {
                for (Path file : all.filter(Files::isRegularFile).toList()) {
                    add(source, place.relativize(file).toString(), Files.readAllBytes(file));
                }
            }
        } else if (!LEFT_OUT.matcher(source).matches()) {
            try (JarFile jar = new JarFile(place.toFile(), false, ZipFile.OPEN_READ, JAVA)) {
                for (JarEntry entry : jar.versionedStream().toList()) {
                    if (!entry.isDirectory()) {
                        try (InputStream in = jar.getInputStream(entry)) {
                            add(source, entry.getName(), in.readNBytes((int) entry.getSize()));
                        }
                    }
                }
            }
        }
    }

    /** Drops all other files, such as signatures and {@code .proto} files. */
    private void add(String source, String name, byte[] bytes) {
        String moved = relocation.text(name);
        if (name.startsWith(Relocation.SERVICES)) {
            String providers =
                    lines(bytes)
                            .map(line -> relocation.text(line.strip()) + "\n")
                            .collect(Collectors.joining());
            services.merge(moved, providers, String::concat);
        } else if (name.startsWith(NATIVE)) {
            String prefix = Relocation.PREFIX.replace('/', '_');
            files.put(NATIVE + prefix + name.substring(NATIVE.length()), bytes);
            licenceOfJar.put(source, APACHE);
        } else if (LEGAL.matcher(name).matches()) {
            files.put(LEGAL_FOLDER + source + name.substring(name.indexOf('/')), bytes);
        } else if (name.equals(PROTOBUF_LICENCE)) {
            String licence =
                    lines(bytes)
                            .takeWhile(line -> line.startsWith("//"))
                            .map(line -> line.substring(2).strip() + "\n")
                            .collect(Collectors.joining());
            put(LEGAL_FOLDER + source + "/LICENSE", licence);
        } else if (name.endsWith(".class") && !name.endsWith("module-info.class")) {
            if (!name.startsWith("dev/plinth/")) {
                licenceOfJar.putIfAbsent(source, licence(source, name));
            }
            Relocation suitable = name.startsWith(CLIENT + "naming/") ? ofNaming : relocation;
            files.putIfAbsent(moved, suitable.classFile(bytes));
        } else if (moved.startsWith("dev/plinth/")) {
            files.putIfAbsent(moved, bytes);
        }
    }

    private static String licence(String source, String name) {
        for (int end = name.lastIndexOf('/'); end > 0; end = name.lastIndexOf('/', end - 1)) {
            String licence = LICENCES.get(name.substring(0, end + 1));
            if (licence != null) {
                return licence;
            }
        }
        throw new IllegalStateException(
                source + " has " + name + ": add its package and licence to ShadedJars.java");
    }

    /**
     * Keeps the providers of the bundled interfaces only. The others would act on the project: the
     * server's {@code System.LoggerFinder}, for example, would take over its logging.
     */
    private void addServices() {
        services.forEach((name, providers) -> {
            String type = name.substring(Relocation.SERVICES.length()).replace('.', '/');
            if (files.containsKey(type + ".class")) {
                put(name, providers);
            }
        });
    }

    private void addLicences(Path apache) throws IOException {
        files.put(LEGAL_FOLDER + "LICENSE", Files.readAllBytes(apache));
        StringBuilder list =
                new StringBuilder(
                        """
                        This jar contains the libraries below. They were changed: their packages were moved
                        below dev.plinth.shaded. The file LICENSE is the Apache License 2.0, which also covers
                        Plinth. The folders beside it have the licences and notices that the libraries came with.

                        """);
        licenceOfJar.forEach((jar, licence) -> list.append(jar + ": " + licence + "\n"));
        put(LEGAL_FOLDER + "THIRD-PARTY", list.toString());
    }

    private void write(Path jar, String version, LocalDateTime time) throws IOException {
        String manifest =
                """
                Manifest-Version: 1.0
                Automatic-Module-Name: plinth.testing
                Implementation-Version: %s

                """
                        .formatted(version);
        try (var zip = new ZipOutputStream(new BufferedOutputStream(Files.newOutputStream(jar)))) {
            zip.setLevel(Deflater.BEST_SPEED);
            write(zip, JarFile.MANIFEST_NAME, manifest.getBytes(StandardCharsets.UTF_8), time);
            for (Map.Entry<String, byte[]> file : files.entrySet()) {
                write(zip, file.getKey(), file.getValue(), time);
            }
        }
    }

    private static void write(ZipOutputStream zip, String name, byte[] bytes, LocalDateTime time)
            throws IOException {
        ZipEntry entry = new ZipEntry(name);
        entry.setTimeLocal(time);
        zip.putNextEntry(entry);
        zip.write(bytes);
    }

    /** Deleting from a copy saves compressing everything again. */
    private void copyWithoutClient(Path whole, Path copy) throws IOException {
        Files.copy(whole, copy, StandardCopyOption.REPLACE_EXISTING);
        try (FileSystem zip = FileSystems.newFileSystem(copy)) {
            for (String name : files.keySet()) {
                if (name.startsWith(CLIENT) || name.startsWith(Relocation.PREFIX + CLIENT)) {
                    Files.delete(zip.getPath(name));
                }
            }
        }
    }

    private void put(String name, String text) {
        files.put(name, text.getBytes(StandardCharsets.UTF_8));
    }

    private static Stream<String> lines(byte[] bytes) {
        return new String(bytes, StandardCharsets.UTF_8).lines();
    }
}
