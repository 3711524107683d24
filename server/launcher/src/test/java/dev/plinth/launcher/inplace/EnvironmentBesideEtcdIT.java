package dev.plinth.launcher.inplace;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.jar.Attributes;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import org.jspecify.annotations.Nullable;

/**
 * Sets the options that people give to a JVM, in each variable and for each command. They must
 * reach a member, and must not change what a tool beside it does or prints.
 */
class EnvironmentBesideEtcdIT extends BesideEtcd {
    /**
     * Options for a member.
     *
     * @param effect a command that succeeds if the member has taken them
     */
    private record Options(String name, String text, String effect) {}

    private static final String LISTENS = "(exec 5<>/dev/tcp/127.0.0.1/$extra)";

    private static final String JMX =
            "-Dcom.sun.management.jmxremote.port=$extra -Dcom.sun.management.jmxremote.rmi.port=$extra"
                    + " -Dcom.sun.management.jmxremote.host=127.0.0.1 -Djava.rmi.server.hostname=127.0.0.1"
                    + " -Dcom.sun.management.jmxremote.authenticate=false -Dcom.sun.management.jmxremote.ssl=false";

    private static final List<Options> OPTIONS =
            List.of(
                    new Options("JMX", JMX, LISTENS),
                    new Options(
                            "debugger",
                            "-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,address=127.0.0.1:$extra",
                            LISTENS),
                    new Options("agent", "-javaagent:$FILES/agent.jar=$extra", LISTENS),
                    new Options(
                            "logs",
                            "-verbose:gc -Xlog:gc*:file=gc.log -XX:+PrintCommandLineFlags -XX:+PrintGCDetails",
                            "test -s gc.log"),
                    new Options(
                            "flight recorder",
                            "-XX:StartFlightRecording=filename=flight.jfr",
                            "test -e flight.jfr"),
                    new Options(
                            "fixed heap",
                            "-Xms200m -Xmx200m -XX:+AlwaysPreTouch -XX:+UseG1GC",
                            "heap_is 2.097152e+08"),
                    new Options(
                            "share of the memory",
                            "-XX:MaxRAM=1g -XX:MaxRAMPercentage=50.0 -XX:InitialRAMPercentage=10 -XX:+UseZGC",
                            "heap_is 5.36870912e+08"),
                    new Options(
                            "quotes",
                            "-XX:OnOutOfMemoryError='kill -9 %p' -Dnote='a b' -Xshare:auto",
                            "grep -qz '^-Dnote=a b$' /proc/$member/cmdline"),
                    new Options("file of options", "-XX:VMOptionsFile=$OUT/options", LISTENS));

    private static final List<String> VARIABLES =
            List.of(
                    "PLINTH_JAVA_OPTS",
                    "JAVA_TOOL_OPTIONS",
                    "JDK_JAVA_OPTIONS",
                    "_JAVA_OPTIONS",
                    "PLINTH_SERVER_OPTS");

    private static final String CTL =
            "run_quiet $ETCDCTL --dial-timeout 30s --command-timeout 30s --endpoints ";

    private static final List<String> COMMANDS =
            List.of(
                    CTL + "$TARGET get key",
                    "run_quiet $ETCDUTL version | cut -d : -f 1",
                    "run_quiet $ETCD --version | sed -n '1s/:.*//p; /^[^:]*$/p'");

    /** Like the exporters of metrics, it takes a port and says so. */
    public static final class Agent {
        @SuppressWarnings("unused") // Keeps the port open.
        private static @Nullable ServerSocket socket;

        private Agent() {}

        public static void premain(String port) throws IOException {
            socket = new ServerSocket(Integer.parseInt(port), 1, InetAddress.getLoopbackAddress());
            System.out.println("the agent has started");
        }
    }

    @Override
    void prepare(Path files) throws IOException {
        Manifest manifest = new Manifest();
        manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
        manifest.getMainAttributes().putValue("Premain-Class", Agent.class.getName());
        String name = Agent.class.getName().replace('.', '/') + ".class";
        try (var jar =
                        new JarOutputStream(
                                Files.newOutputStream(files.resolve("agent.jar")), manifest);
                InputStream code = Agent.class.getResourceAsStream("/" + name)) {
            jar.putNextEntry(new JarEntry(name));
            Objects.requireNonNull(code).transferTo(jar);
        }
    }

    /** {@code port} is what the options listen on. */
    private static String export(String variable, String options, String port) {
        return "extra=%s; echo \"%s\" >$OUT/options; export %s=\"${%s:-} %s\"\n"
                .formatted(port, JMX, variable, variable, options);
    }

    @Override
    List<Scenario> scenarios() {
        List<Scenario> all = new ArrayList<>();
        int turn = 0;
        for (Options options : OPTIONS) {
            // The target's port is taken, as that of a member in the same container would be.
            for (String variable : VARIABLES) {
                all.add(
                        new Scenario(
                                options.name() + " in " + variable + ": tool",
                                export(variable, options.text(), "$TARGET_PORT")
                                        + COMMANDS.get(turn++ % COMMANDS.size())
                                        + "; ls"));
            }
            String variable = VARIABLES.get(OPTIONS.indexOf(options) % VARIABLES.size());
            all.add(
                    new Scenario(
                            options.name() + " in " + variable + ": member and probe",
                            export(variable, options.text(), "$((PORT + 3))")
                                    + "heap_is() { page /metrics | grep -qx \"jvm_memory_heap_max_bytes $1\"; }\nserve\n"
                                    + "[ -z \"$PLINTH\" ] || "
                                    + options.effect()
                                    + "\n"
                                    + CTL
                                    + "$URL put key value"));
        }
        String hostile = JMX + " -verbose:gc -javaagent:$FILES/agent.jar=$extra";
        for (String command :
                List.of(
                        "bolt",
                        "dump-db",
                        "dump-logs",
                        "disk",
                        "cluster",
                        "bench",
                        "torture",
                        "server")) {
            all.add(
                    new Scenario(
                            "options and the help of " + command,
                            export("JAVA_TOOL_OPTIONS", hostile, "$TARGET_PORT")
                                    + "if_plinth run $PLINTH "
                                    + command
                                    + " --help >help; ! grep -s 'agent has\\|\\[gc\\|Picked' help $OUT/errors"));
        }
        all.addAll(others());
        return all;
    }

    private static List<Scenario> others() {
        String get = CTL + "$TARGET get key";
        return List.of(
                new Scenario(
                        "empty variables",
                        "export JAVA_TOOL_OPTIONS= JDK_JAVA_OPTIONS= _JAVA_OPTIONS=; " + get),
                new Scenario(
                        "options of an older Java",
                        "export JAVA_TOOL_OPTIONS='-XX:+UseConcMarkSweepGC -XX:MaxPermSize=1g -Djava.security.manager=allow -Xverify:none'\n"
                                + get
                                + "; serve; stop"),
                new Scenario(
                        "options of two words",
                        "export JDK_JAVA_OPTIONS='--add-opens java.base/java.lang=ALL-UNNAMED'; "
                                + get),
                new Scenario(
                        "another class archive",
                        "export JAVA_TOOL_OPTIONS=-XX:SharedArchiveFile=/none; " + get),
                new Scenario(
                        "no variables",
                        "wrap+=(env -i PLINTH_BUILD=off JAVA_HOME=$JAVA_HOME PATH=/none); "
                                + get
                                + "; serve; stop"),
                new Scenario(
                        "variables without meaning",
                        "export HOME=/none TMPDIR=/none TZ=None LANG=xx_XX CDPATH=/ CLASSPATH=/none; "
                                + get),
                new Scenario(
                        "a password stays off the command line",
                        "export JAVA_TOOL_OPTIONS=-Djavax.net.ssl.trustStorePassword=hidden; serve; ! grep -q hidden /proc/$member/cmdline"),
                new Scenario(
                        "a tool prints no password",
                        "echo -Xms1g -Dtoken=b >$OUT/options; export JAVA_TOOL_OPTIONS=\"-Dpassword=a -XX:VMOptionsFile=$OUT/options\"\n"
                                + get),
                new Scenario(
                        "the variables of a program under a lock",
                        """
                        export JAVA_TOOL_OPTIONS='-verbose:gc -Da="b c"' value=1 home=2 command=3 flags=4 java=5 name=$'\\xe9\\n'
                        """
                                + CTL
                                + "$TARGET lock $PORT -- env -0 | grep -azv '^\\(ETCD_LOCK\\|OUT=\\|PORT=\\|PLINTH=\\|PWD=\\|OLDPWD=\\|_=\\)' | sort -z"));
    }
}
