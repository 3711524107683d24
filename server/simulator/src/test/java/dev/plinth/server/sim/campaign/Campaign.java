package dev.plinth.server.sim.campaign;

import dev.plinth.server.sim.Violation;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs seeds on several threads until the time or the seeds are used up. A failure does not stop
 * the other seeds. The thread that calls {@link #run} looks for hangs and saves the state. One lock
 * guards all fields, and no thread holds it while it runs a seed.
 */
final class Campaign {
    private static final long SAVE_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long TELL_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final int MESSAGE_MAX = 300;
    private static final int HANG_FRAMES = 4;

    /** One seed that a thread is running. */
    private final class Job {
        final Thread thread = Thread.currentThread();
        final long startCpuNanos = cpu.getCurrentThreadCpuTime();
        final Tally tally;
        final long seed;
        long blockedNanos;

        Job(Tally tally) {
            this.tally = tally;
            this.seed = tally.take();
        }

        long cpuNanos() {
            return Math.max(0, cpu.getThreadCpuTime(thread.threadId()) - startCpuNanos);
        }
    }

    private final ThreadMXBean cpu = ManagementFactory.getThreadMXBean();
    private final Progress progress;
    private final Path stateFile;
    private final int threads;
    private final long hangNanos;
    private final Consumer<String> out;
    private final List<Job> jobs = new ArrayList<>();
    private final List<Thread> hung = new ArrayList<>();
    private boolean isStopped;

    /**
     * @param hang a seed fails when it has computed or been blocked for this long
     */
    Campaign(Progress progress, Path stateFile, int threads, Duration hang, Consumer<String> out) {
        this.progress = progress;
        this.stateFile = stateFile;
        this.threads = threads;
        this.hangNanos = hang.toNanos();
        this.out = out;
    }

    /** Returns after the report, with true if no seed has failed. */
    synchronized boolean run() throws IOException, InterruptedException {
        for (int i = 0; i < threads; i++) {
            startWorker();
        }
        long tickNanos = Math.min(SAVE_NANOS, hangNanos);
        long before = System.nanoTime();
        long told = before;
        while (!isStopped && (!jobs.isEmpty() || progress.next().isPresent())) {
            progress.save(stateFile);
            TimeUnit.NANOSECONDS.timedWait(this, tickNanos);
            long now = System.nanoTime();
            progress.elapsedNanos += now - before;
            // A longer step means that the whole process was paused.
            endHungJobs(Math.min(now - before, tickNanos));
            before = now;
            if (now - told >= TELL_NANOS) {
                told = now;
                out.accept(progress.line());
            }
        }
        stop();
        return progress.failures() == 0;
    }

    /**
     * Saves the state and prints the report, unless that has happened. It does not wait for the
     * seeds that are running. A continued campaign runs them again.
     */
    synchronized void stop() throws IOException {
        if (isStopped) {
            return;
        }
        isStopped = true;
        notifyAll();
        out.accept(progress.line());
        progress.report().forEach(out);
        progress.save(stateFile);
        if (!jobs.isEmpty() || progress.next().isPresent()) {
            out.accept("To go on: .ci/campaign continue --state " + stateFile);
        }
    }

    private void startWorker() {
        Thread.ofPlatform().daemon().name("campaign").start(this::work);
    }

    private void work() {
        for (Job job = take(); job != null; job = take()) {
            long simulatedNanos = 0;
            String failure = null;
            try {
                simulatedNanos = job.tally.simulator.check(job.seed, null).simulatedNanos();
            } catch (Throwable e) {
                failure = e instanceof Violation ? String.valueOf(e.getMessage()) : e.toString();
            }
            if (!end(job, simulatedNanos, failure)) {
                return;
            }
        }
    }

    private synchronized @Nullable Job take() {
        Job job = isStopped ? null : progress.next().map(Job::new).orElse(null);
        if (job == null) {
            notifyAll();
        } else {
            jobs.add(job);
        }
        return job;
    }

    /** Returns false if the campaign has stopped, or has given up on this job. */
    private synchronized boolean end(Job job, long simulatedNanos, @Nullable String failure) {
        if (isStopped || !jobs.remove(job)) {
            return false;
        }
        job.tally.end(job.seed, simulatedNanos, job.cpuNanos());
        if (failure != null) {
            String line = failure.strip().lines().findFirst().orElse("");
            job.tally.failures.put(
                    job.seed,
                    line.length() > MESSAGE_MAX ? line.substring(0, MESSAGE_MAX) + "..." : line);
            out.accept(Progress.failure(job.tally, job.seed));
        }
        return true;
    }

    /** Time that a thread spends waiting for a core does not count, so load causes no failure. */
    private void endHungJobs(long stepNanos) throws IOException {
        for (Job job : List.copyOf(jobs)) {
            if (job.thread.getState() != Thread.State.RUNNABLE) {
                job.blockedNanos += stepNanos;
            }
            if (job.cpuNanos() + job.blockedNanos < hangNanos) {
                continue;
            }
            // Java cannot end a thread that ignores its interrupt, and each such one takes a core.
            hung.removeIf(thread -> !thread.isAlive());
            hung.add(job.thread);
            var _ = end(job, 0, "hangs in " + topFrames(job.thread));
            job.thread.interrupt();
            if (hung.size() > threads) {
                out.accept("Too many threads hang, so the campaign stops.");
                stop();
                return;
            }
            startWorker();
        }
    }

    private static String topFrames(Thread thread) {
        return Arrays.stream(thread.getStackTrace())
                .filter(frame -> frame.getClassName().startsWith("dev.plinth."))
                .limit(HANG_FRAMES)
                .map(frame -> frame.getFileName() + ":" + frame.getLineNumber())
                .collect(Collectors.joining(", "));
    }
}
