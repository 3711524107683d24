package dev.plinth.server.sim.operator;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The real file system as the tools see it, without what makes it slow: it neither syncs nor
 * reserves space. A member never starts on these files, but on a copy.
 */
final class ScratchDisk {
    /** Larger files grow only with their content. */
    private static final long RESERVED_BYTES_MAX = 64 << 10;

    private ScratchDisk() {}

    /**
     * Creates the disk.
     *
     * @param beforeCall runs before each call that opens, renames, deletes or syncs something
     */
    static Disk create(Runnable beforeCall) {
        Disk real = new LinuxDisk();
        return proxy(
                Disk.class,
                (_, method, arguments) -> {
                    String call = method.getName();
                    if (!Thread.currentThread().getName().equals("wal-filler")
                            && List.of("open", "rename", "unlink", "syncDirectory")
                                    .contains(call)) {
                        beforeCall.run();
                    }
                    return switch (call) {
                        case "syncDirectory" -> null;
                        case "open" -> open(real, method, arguments);
                        default -> forward(real, method, arguments);
                    };
                });
    }

    private static DiskFile open(Disk real, Method open, Object[] parameters) throws Throwable {
        Path path = (Path) parameters[0];
        if (path.getFileName().toString().startsWith("probe-")) {
            // A new log then does without measuring the ways to write it.
            throw new PosixException("open", path, Errno.ENOSPC.number());
        }
        DiskFile file = (DiskFile) forward(real, open, parameters);
        return proxy(
                DiskFile.class,
                (_, method, arguments) ->
                        switch (method.getName()) {
                            case "fsync", "fdatasync", "startWriteback", "awaitWriteback" -> null;
                            case "writeZeroes" -> true;
                            case "fallocate" ->
                                    resize(
                                            file,
                                            Math.max(
                                                    file.size(),
                                                    (long) arguments[1] + (long) arguments[2]));
                            case "ftruncate" -> resize(file, (long) arguments[0]);
                            default -> forward(file, method, arguments);
                        });
    }

    private static @Nullable Object resize(DiskFile file, long bytes) throws IOException {
        file.ftruncate(Math.min(bytes, Math.max(file.size(), RESERVED_BYTES_MAX)));
        return null;
    }

    private static Object forward(Object target, Method method, Object[] arguments)
            throws Throwable {
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }

    private static <T> T proxy(Class<T> type, InvocationHandler calls) {
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, calls));
    }
}
