package dev.plinth.nativebench.calls;

import com.sun.jna.Library;
import com.sun.jna.Native;
import com.sun.jna.Pointer;

/**
 * The system calls that {@link CallBench} makes through JNA, in two ways. With interface mapping,
 * calls go through a proxy. With direct mapping, JNA binds native methods. JNA finds the functions
 * by their names in the C library.
 */
final class JnaCalls {
    /** The C library with interface mapping. */
    public interface CLibrary extends Library {
        int getppid();
    }

    static {
        Native.register(JnaCalls.class, "c");
    }

    private JnaCalls() {}

    static CLibrary byInterface() {
        return Native.load("c", CLibrary.class);
    }

    static native int getppid();

    static native long pread(int descriptor, Pointer target, long length, long position);

    static native long pwrite(int descriptor, Pointer source, long length, long position);
}
