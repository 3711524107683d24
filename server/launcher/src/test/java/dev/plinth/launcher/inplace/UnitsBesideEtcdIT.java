package dev.plinth.launcher.inplace;

import java.util.ArrayList;
import java.util.List;

/**
 * Goes through the settings of systemd.exec(5), the resource limits and the signals. It does to the
 * process what systemd would do. Settings that cannot affect each other share a scenario.
 */
class UnitsBesideEtcdIT extends BesideEtcd {
    private static final String UNNEEDED =
            "@aio @chown @clock @cpu-emulation @debug @keyring @memlock @module @mount @obsolete"
                    + " @pkey @privileged @raw-io @reboot @resources @setuid @swap @timer";

    private static final String GET =
            "run_quiet $ETCDCTL --endpoints $TARGET --dial-timeout 30s --command-timeout 30s ";

    private static final String NO_TEMPORARY_FILES =
            "mounts 'keep $WORK; mount --rbind /tmp /tmp; mount -o remount,bind,ro /tmp; mount -t tmpfs -o ro none /dev/shm'\n";

    private static final List<Scenario> USES =
            List.of(
                    new Scenario("member", "serve --quota-backend-bytes 50000000; exercise; stop"),
                    new Scenario(
                            "tools",
                            """
                            run_quiet $ETCDCTL --endpoints $SECURE_TARGET --dial-timeout 30s --command-timeout 30s \\
                              --cacert $FILES/$CA --cert $FILES/$CERT --key $FILES/$KEY get key
                            run $ETCDUTL snapshot status $FILES/snapshot.db >/dev/null
                            """));

    private static final List<Scenario> SETTINGS =
            List.of(
                    new Scenario(
                            "SystemCallFilter=@system-service",
                            "filter SystemCallFilter=@system-service"),
                    new Scenario(
                            "SystemCallFilter without the unneeded groups",
                            "filter 'SystemCallFilter=~" + UNNEEDED + "'"),
                    new Scenario(
                            "SystemCallErrorNumber",
                            "filter 'SystemCallFilter=~mincore "
                                    + UNNEEDED
                                    + "' SystemCallErrorNumber=EPERM"),
                    new Scenario(
                            "SystemCallFilter without hints",
                            "filter 'SystemCallFilter=~fadvise64 sync_file_range getpriority sched_getattr'"),
                    new Scenario("SystemCallFilter=~@ipc", "filter SystemCallFilter=~@ipc"),
                    new Scenario(
                            "MemoryDenyWriteExecute",
                            "filter MemoryDenyWriteExecute=yes",
                            "MemoryDenyWriteExecute=no"),
                    new Scenario(
                            "RestrictAddressFamilies", "filter RestrictAddressFamilies=AF_INET"),
                    new Scenario(
                            "ProcSubset and ProtectProc",
                            "mounts 'mount -t proc -o subset=pid,hidepid=invisible proc /proc'"),
                    new Scenario(
                            "RootDirectory without MountAPIVFS",
                            "mounts 'mount -t tmpfs none /sys; mount -t tmpfs none /proc'"),
                    new Scenario(
                            "ProtectSystem, NoExecPaths, PrivateDevices and ProtectControlGroups",
                            """
                            mounts 'keep $WORK $CHECKOUT $PEERS/..; mount --rbind /tmp /tmp
                              mount -o remount,bind,noexec $WORK
                              mount -o remount,bind,ro,noexec /tmp; mount -o remount,bind,ro /
                              mount -t tmpfs none /sys/fs/cgroup
                              mount -t tmpfs none /dev; mknod /dev/null c 1 3; mknod /dev/random c 1 8; mknod /dev/urandom c 1 9'
                            """),
                    new Scenario(
                            "DynamicUser, UMask and ProtectHostname",
                            "wrap+=(unshare --uts sh -c 'echo no-such-host.invalid >/proc/sys/kernel/hostname; exec \"$@\"' sh); as_nobody; umask 077"),
                    new Scenario(
                            "Nice, CPUAffinity, and policies for scheduling",
                            "wrap+=(nice -n 1 chrt --batch 0 ionice -c 2 -n 7 taskset -c 0 setarch -R setpriv --no-new-privs)"),
                    new Scenario(
                            "limits that do not matter",
                            "wrap+=(prlimit --core=0 --memlock=0 --msgqueue=0 --nice=0 --rtprio=0 --rttime=1 --sigpending=0 --locks=0 --rss=1000000 --cpu=1:unlimited --fsize=70000000 --stack=262144)"),
                    new Scenario(
                            "LimitSTACK=infinity and a low soft LimitNOFILE",
                            "wrap+=(prlimit --stack=unlimited --nofile=200:4096)"),
                    new Scenario("LimitNOFILE", "wrap+=(prlimit --nofile=160)"),
                    new Scenario("LimitAS", "wrap+=(prlimit --as=$((2 << 30)))"),
                    new Scenario("LimitDATA", "wrap+=(prlimit --data=$((256 << 20)))"),
                    new Scenario("TasksMax", "limit_tasks_as_root 48"),
                    new Scenario(
                            "low TasksMax",
                            "limit_tasks_as_root 16; export GOMAXPROCS=1",
                            "TasksMax.*raise"),
                    new Scenario("LimitNPROC", "switch_user_as_root; wrap+=(prlimit --nproc=48)"),
                    new Scenario(
                            "low LimitNPROC",
                            "switch_user_as_root; wrap+=(prlimit --nproc=16); export GOMAXPROCS=1",
                            "LimitNPROC.*raise"));

    /** Those that a Go program survives: all but the ones that end, crash or stop it. */
    private static final String HARMLESS = "10 12 13 14 17 18 23 24 25 26 27 28 29 30 $(seq 35 64)";

    private static final List<Scenario> OTHERS =
            List.of(
                    new Scenario(
                            "lowest LimitAS for a member",
                            "if_plinth eval 'wrap+=(prlimit --as=$((1 << 30)))'; serve; exercise; stop"),
                    new Scenario(
                            "lowest limits for the tools",
                            "if_plinth eval 'limit_tasks_as_root 20; wrap+=(prlimit --as=$((768 << 20)) --data=$((192 << 20)) --nofile=100)'\n"
                                    + USES.getLast().script()
                                    + "run $ETCDUTL snapshot restore $FILES/snapshot.db --data-dir data"),
                    new Scenario(
                            "@ipc fails, and only TMPDIR is writable",
                            NO_TEMPORARY_FILES
                                    + "export TMPDIR=$WORK; filter SystemCallFilter=~@ipc SystemCallErrorNumber=EPERM\n"
                                    + GET
                                    + "get key; ls"),
                    new Scenario(
                            "@ipc fails, and the shell is bash",
                            "mounts 'mount --bind /bin/bash /bin/sh'; filter SystemCallFilter=~@ipc SystemCallErrorNumber=EPERM\n"
                                    + GET
                                    + "get key"),
                    new Scenario(
                            "@ipc is forbidden, and a killed start had the same process ID",
                            NO_TEMPORARY_FILES
                                    + "export TMPDIR=$WORK; wrap+=(sh -c 'mkdir $TMPDIR/plinth.$$; exec \"$@\"' sh)\n"
                                    + "filter SystemCallFilter=~@ipc\n"
                                    + GET
                                    + "get key"),
                    new Scenario(
                            "@ipc is forbidden, and nothing is writable",
                            NO_TEMPORARY_FILES
                                    + "unset TMPDIR; filter SystemCallFilter=~@ipc\n"
                                    + GET
                                    + "get key",
                            "TMPDIR.*pipes.*SystemCallFilter"),
                    new Scenario(
                            "another processor",
                            "echo ppc64le >$OUT/arch; mounts 'mount -t tmpfs none /proc/sys/kernel; cp $OUT/arch /proc/sys/kernel'; "
                                    + GET
                                    + "get key",
                            "only on x86-64 and arm64.*ppc64le"),
                    new Scenario(
                            "low LimitNOFILE",
                            "wrap+=(prlimit --nofile=32); " + GET + "get key",
                            "LimitNOFILE.*raise"),
                    new Scenario(
                            "low LimitDATA",
                            "wrap+=(prlimit --data=$((150 << 20))); " + GET + "get key",
                            "LimitDATA.*raise"),
                    new Scenario(
                            "a heap above LimitAS",
                            "export JAVA_TOOL_OPTIONS=-Xmx4g; wrap+=(prlimit --as=$((2 << 30))); "
                                    + GET
                                    + "get key",
                            "LimitAS.*raise"),
                    new Scenario(
                            "TasksMax on many cores",
                            "limit_tasks_as_root 76; export PLINTH_SERVER_OPTS=-XX:ActiveProcessorCount=8; serve; exercise; stop"),
                    new Scenario(
                            "all optimizing compilers have a low priority",
                            """
                            export PLINTH_JAVA_OPTS= PLINTH_SERVER_OPTS=-XX:ActiveProcessorCount=16
                            serve
                            lowered() { [ "$(grep -h '(C2 ' /proc/$member/task/*/stat | awk -v own=$(nice) '$20 > own' | wc -l)" = 3 ]; }
                            if_plinth lowered
                            """),
                    new Scenario(
                            "harmless signals to a member",
                            "serve; for signal in "
                                    + HARMLESS
                                    + "; do kill -$signal $member; done; client put key value; stop | head -1"),
                    // The shell must not fork, because it blocks all signals while it does.
                    // The JVM warns if SIGUSR2 happens to reach a thread that it does not know.
                    new Scenario(
                            "harmless signals to ctl, and its program's signals",
                            GET
                                    + "lock $PORT -- sh -c 'for signal in $0; do kill -$signal $PPID; done; exec grep ^Sig[IB] /proc/self/status' \""
                                    + HARMLESS
                                    + "\" | sed '/stray SR signal/d; s/\\t.*\\(.......\\)$/ \\1/'"),
                    new Scenario("SIGHUP", "serve; stop HUP"),
                    new Scenario(
                            "ignored SIGINT and SIGHUP",
                            "wrap+=(env --ignore-signal); serve; kill -HUP $member; client put key value; stop INT"),
                    new Scenario(
                            "ignored and blocked SIGTERM",
                            "wrap+=(env --ignore-signal=TERM --block-signal); serve; stop"),
                    new Scenario(
                            "ignored SIGINT and a lock",
                            """
                            $ETCDCTL --endpoints $TARGET --dial-timeout 30s lock $PORT >held &
                            until [ -s held ]; do sleep 0.2; done
                            kill -INT $!; wait $!
                            """));

    @Override
    List<Scenario> scenarios() {
        List<Scenario> all = new ArrayList<>();
        for (Scenario setting : SETTINGS) {
            USES.forEach(use -> all.add(setting.then(use)));
        }
        all.addAll(OTHERS);
        return all;
    }
}
