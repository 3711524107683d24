package dev.plinth.server.sim.operator;

import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.sim.SimulatedClock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A machine with its disk, its clock and the flags of its member. */
final class Machine {
    static final Path DATA_DIR = Path.of("/data");

    final World world;
    final String site;
    final String name;
    final String url;
    final SimulatedClock clock;

    /** By name, without the dashes. */
    final SortedMap<String, String> flags = new TreeMap<>();

    /** Whether it stands for etcd or an older Plinth, which neither send nor check an origin. */
    boolean runsOlderRelease;

    private final List<String> messages = new ArrayList<>();
    private SimulatedDisk disk = new SimulatedDisk();
    private @Nullable MemberProcess process;
    private boolean hasExited;

    Machine(World world, String site, int number) {
        this.world = world;
        this.site = site;
        name = "m" + number;
        // No socket is opened. An address spares the members their lookups of names.
        url = "http://127.0.0." + number + ":2380";
        clock = new SimulatedClock(world.time, 1);
    }

    boolean isUp() {
        return process != null;
    }

    boolean isReady() {
        return process != null && process.isReady();
    }

    /** Whether its last process has ended by itself. */
    boolean hasExited() {
        return hasExited;
    }

    MemberProcess process() {
        return Objects.requireNonNull(process);
    }

    SimulatedDisk disk() {
        return disk;
    }

    /** The warnings and errors of its current or last process. */
    String log() {
        return String.join("\n", messages);
    }

    void logged(String line) {
        if (!messages.contains(line) && !line.contains("simple token")) {
            messages.add(line);
            world.show(this + ": " + line);
        }
    }

    /** Starts the member, unless it runs. */
    void start() {
        if (process != null) {
            return;
        }
        world.tell(this + ": starts");
        messages.clear();
        hasExited = false;
        List<String> words = new ArrayList<>();
        flags.forEach((flag, value) -> words.add("--" + flag + "=" + value));
        process = new MemberProcess(this, WholeMember.config(words));
        process.start();
    }

    /** Stops the member as a signal does, if it runs. */
    void stop() {
        if (process != null) {
            world.tell(this + ": stops");
            process.shutDown();
            end(disk.kill());
        }
    }

    void restart() {
        stop();
        start();
    }

    void losePower() {
        if (process != null) {
            world.tell(this + ": loses power");
            end(disk.crash(world.random.nextLong()));
        }
    }

    /** The process has ended by itself, with this last message. */
    void exited(String message) {
        world.tell(this + ": exits");
        logged(message);
        hasExited = true;
        end(disk.kill());
    }

    private void end(SimulatedDisk found) {
        MemberProcess ended = process();
        process = null;
        ended.drop();
        disk.endProcess();
        disk = found;
        if (runsOlderRelease) {
            DirectoryCopy files = copyDirectory();
            files.files().remove("member/origin");
            disk = new SimulatedDisk();
            files.writeTo(disk, DATA_DIR);
        }
    }

    /** A copy of the data directory, as of this instant. */
    DirectoryCopy copyDirectory() {
        return DirectoryCopy.of(disk, DATA_DIR);
    }

    /** Stops the member, and puts other files in the place of its data directory. */
    void replaceDirectory(DirectoryCopy files) {
        stop();
        disk = new SimulatedDisk();
        files.writeTo(disk, DATA_DIR);
        hasExited = false;
    }

    @Override
    public String toString() {
        return site + "/" + name;
    }
}
