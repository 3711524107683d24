package dev.plinth.server.harness;

import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * The source files of the project. It never enters the build's folders, where other modules may be
 * deleting files meanwhile.
 */
public final class Checkout {
    public static final Path TOP = Launcher.ofProject().resolveSibling("");

    private static final Set<String> NO_SOURCES = Set.of("target", ".git", ".peers", ".idea");
    private static final Pattern JOINT = Pattern.compile("\"\\s*\\+\\s*\"");

    private Checkout() {}

    /** The files whose path below the top of the checkout matches, in the order of their paths. */
    public static List<Path> files(String pattern) throws IOException {
        Pattern wanted = Pattern.compile(pattern);
        List<Path> files = new ArrayList<>();
        Files.walkFileTree(
                TOP,
                new SimpleFileVisitor<>() {
                    @Override
                    public FileVisitResult preVisitDirectory(Path folder, BasicFileAttributes any) {
                        return NO_SOURCES.contains(TOP.relativize(folder).toFile().getName())
                                ? FileVisitResult.SKIP_SUBTREE
                                : FileVisitResult.CONTINUE;
                    }

                    @Override
                    public FileVisitResult visitFile(Path file, BasicFileAttributes any) {
                        if (wanted.matcher(TOP.relativize(file).toString()).matches()) {
                            files.add(file);
                        }
                        return FileVisitResult.CONTINUE;
                    }
                });
        files.sort(null);
        return files;
    }

    public static String text(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(file.toString(), e);
        }
    }

    /** The text of a source file, in which strings that the formatter has split are whole again. */
    public static String code(Path file) {
        return JOINT.matcher(text(file)).replaceAll("");
    }

    /** The rows of one of the lists that {@code SurfaceIT} checks against a running member. */
    public static List<String[]> surface(String list) {
        return text(TOP.resolve("server/core/src/test/resources/surface").resolve(list))
                .lines()
                .map(line -> line.split("\t", -1))
                .toList();
    }
}
