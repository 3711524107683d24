package dev.plinth.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The flags that the launcher chooses on a host with 64 cores and 512 GiB, and in containers. */
@Timeout(60)
class JvmFlagsTest {
    private static final String SERIAL = "-XX:+UseSerialGC";
    private static final String G1 = "-XX:+UseG1GC";

    @TempDir private Path root = Path.of("");

    @BeforeEach
    void makeHost() throws IOException {
        write("proc/self/status", "Name:\tsh\nCpus_allowed_list:\t0-127\nMems_allowed_list:\t0");
        write("sys/devices/system/cpu/online", "0-63");
        write("proc/meminfo", "MemTotal:       536870912 kB");
        write("proc/self/cgroup", "0::/");
    }

    private void write(String file, String line) throws IOException {
        Files.createDirectories(root.resolve(file).getParent());
        Files.writeString(root.resolve(file), line + "\n");
    }

    private List<String> words(String command, Map<String, String> variables) throws IOException {
        String script =
                "scripts=$1 system_root=$2 is_member=${is_member-yes}; "
                        + "capture() { captured=$(\"$@\"); }; . \"$scripts/flags.sh\"; "
                        + command;
        Path scripts = Launcher.ofProject().resolveSibling("server/launcher/src/main/sh");
        ProcessBuilder shell =
                new ProcessBuilder("sh", "-euc", script, "sh", scripts.toString(), root.toString())
                        .redirectErrorStream(true);
        shell.environment().keySet().retainAll(List.of("PATH"));
        shell.environment().putAll(variables);
        byte[] output = shell.start().getInputStream().readAllBytes();
        return List.of(new String(output, StandardCharsets.UTF_8).strip().split("\\s+"));
    }

    private String limits() throws IOException {
        return String.join(" ", words("find_resources; echo $millicores $memory_mib", Map.of()));
    }

    private List<String> flags(String variable, String options) throws IOException {
        return words("server_flags", Map.of(variable, options));
    }

    @Test
    void usersNettyPropertyReplacesOurs() throws IOException {
        Map<String, String> options =
                Map.of("PLINTH_JAVA_OPTS", "-Dio.netty.leakDetection.level=paranoid");
        assertThat(words("dist=/none; path_flags", options))
                .contains("-Dio.netty.jfr.enabled=false")
                .doesNotContain("-Dio.netty.leakDetection.level=disabled");
    }

    @Test
    void withoutLimitsTheHostCounts() throws IOException {
        write("sys/fs/cgroup/cpu.max", "max 100000");
        write("sys/fs/cgroup/memory.max", "max");
        assertThat(limits()).isEqualTo("64000 524288");
    }

    @Test
    void onlyAllowedCoresCount() throws IOException {
        write("proc/self/status", "Cpus_allowed_list:\t2-4,8,10-11");
        assertThat(limits()).isEqualTo("6000 524288");
    }

    @Test
    void theLowestLimitOfNestedCgroupsCounts() throws IOException {
        write("proc/self/cgroup", "0::/pods/a pod/member");
        write("sys/fs/cgroup/pods/cpu.max", "800000 100000");
        write("sys/fs/cgroup/pods/a pod/cpu.max", "25000 50000");
        write("sys/fs/cgroup/pods/a pod/member/cpu.max", "max 100000");
        write("sys/fs/cgroup/pods/a pod/member/memory.max", "268435456");
        assertThat(limits()).isEqualTo("500 256");
    }

    @Test
    void aContainerWithCgroupV1SeesItsLimitsAtTheTop() throws IOException {
        write("proc/self/cgroup", "4:memory:/docker/1\n3:cpuset:/\n2:cpu,cpuacct:/docker/1\n0::/");
        write("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1");
        write("sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000");
        write("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712");
        assertThat(limits()).isEqualTo("64000 524288");
        write("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "150000");
        write("sys/fs/cgroup/memory/memory.limit_in_bytes", "1073741824");
        assertThat(limits()).isEqualTo("1500 1024");
    }

    @Test
    void onlyALargeMemberGetsG1() throws IOException {
        assertThat(flags("PLINTH_JAVA_OPTS", "")).contains(G1).doesNotContain(SERIAL);
        assertThat(flags("PLINTH_JAVA_OPTS", "-Xmx64m")).contains(SERIAL, "-Xms24m", "-Xmn16m");
        write("sys/fs/cgroup/cpu.max", "400000 100000");
        assertThat(flags("PLINTH_JAVA_OPTS", "")).contains(SERIAL, "-Xmn36m").doesNotContain(G1);
    }

    @Test
    void aSmallContainerGetsASmallHeap() throws IOException {
        write("sys/fs/cgroup/memory.max", "268435456");
        assertThat(flags("PLINTH_JAVA_OPTS", "")).contains(SERIAL, "-Xmx96m", "-Xmn24m");
    }

    @Test
    void theHeapFollowsMaxRamWithoutTheJvm() throws IOException {
        assertThat(flags("PLINTH_JAVA_OPTS", "-XX:MaxRAM=2g")).contains("-Xmx512m");
        assertThat(flags("PLINTH_JAVA_OPTS", "-XX:MaxRAM=512g")).contains("-Xmx30720m");
        assertThat(flags("JAVA_TOOL_OPTIONS", "-XX:MaxRAM=2g -XX:MaxRAMPercentage=50.0"))
                .contains("-Xmx1024m");
        assertThat(flags("PLINTH_SERVER_OPTS", "-XX:MaxRAM=2g -Xms1g")).contains("-Xmx1025m");
        assertThat(flags("PLINTH_JAVA_OPTS", "-XX:MaxRAM=2g -Xmx1g"))
                .noneMatch(flag -> flag.startsWith("-Xmx"));
        assertThat(words("small_flags", Map.of("PLINTH_JAVA_OPTS", "-XX:MaxRAM=2g")))
                .contains("-Xmx512m");
    }

    @Test
    void aLimitThatTheJvmCannotSeeSizesTheHeap() throws IOException {
        Files.delete(root.resolve("proc/meminfo"));
        write("sys/fs/cgroup/memory.max", "1073741824");
        assertThat(flags("PLINTH_JAVA_OPTS", "")).contains("-Xmx256m", "-Dplinth.memory.mib=1024");
    }

    @Test
    void aMemberLearnsTheLimitOfAParentGroupIfThatIsLower() throws IOException {
        write("proc/self/cgroup", "0::/db.slice/plinth.service");
        write("sys/fs/cgroup/db.slice/memory.max", "1073741824");
        write("sys/fs/cgroup/db.slice/plinth.service/memory.max", "max");
        assertThat(flags("PLINTH_JAVA_OPTS", "")).contains("-Xmx256m", "-Dplinth.memory.mib=1024");
        write("sys/fs/cgroup/db.slice/plinth.service/memory.max", "536870912");
        assertThat(flags("PLINTH_JAVA_OPTS", "")).noneMatch(flag -> flag.contains("memory.mib"));
    }

    @Test
    void theWarmUpLearnsTheQuotaAndNeedsTheOptimizingCompiler() throws IOException {
        write("sys/fs/cgroup/cpu.max", "75000 100000");
        assertThat(flags("PLINTH_JAVA_OPTS", "")).contains("-Dplinth.warmUp.millicores=750");
        for (String option : List.of("-XX:TieredStopAtLevel=1", "-Xint", "-Xmx64m")) {
            assertThat(flags("PLINTH_JAVA_OPTS", option))
                    .noneMatch(flag -> flag.contains("warmUp"));
        }
    }

    @Test
    void belowHalfACoreOnlyTheQuickCompilerRuns() throws IOException {
        String quickOnly = "-XX:TieredStopAtLevel=1";
        write("sys/fs/cgroup/cpu.max", "49900 100000");
        assertThat(flags("PLINTH_JAVA_OPTS", "")).contains(quickOnly);
        assertThat(flags("PLINTH_SERVER_OPTS", "-XX:TieredStopAtLevel=4"))
                .doesNotContain(quickOnly);
        write("sys/fs/cgroup/cpu.max", "50000 100000");
        assertThat(flags("PLINTH_JAVA_OPTS", "")).doesNotContain(quickOnly);
    }

    @Test
    void littleMemoryLimitsTheOptimizingCompiler() throws IOException {
        assertThat(flags("PLINTH_JAVA_OPTS", "-XX:MaxRAM=383m"))
                .contains("-XX:TieredStopAtLevel=1");
        assertThat(flags("PLINTH_JAVA_OPTS", "-XX:MaxRAM=384m"))
                .contains("-XX:FreqInlineSize=50")
                .doesNotContain("-XX:TieredStopAtLevel=1");
        assertThat(flags("PLINTH_JAVA_OPTS", "-XX:MaxRAM=2g")).contains("-XX:FreqInlineSize=100");
    }

    @Test
    void aMemberLearnsALimitBelowOneCore() throws IOException {
        write("sys/fs/cgroup/cpu.max", "15000 100000");
        assertThat(flags("PLINTH_JAVA_OPTS", "-Xmx64m")).contains("-Dplinth.cpu.millicores=150");
        write("sys/fs/cgroup/cpu.max", "100000 100000");
        assertThat(flags("PLINTH_JAVA_OPTS", "")).noneMatch(flag -> flag.contains("plinth.cpu"));
    }

    @Test
    void moreProcessorsForTheJvmDoNotHideTheQuota() throws IOException {
        write("sys/fs/cgroup/cpu.max", "15000 100000");
        assertThat(flags("JAVA_TOOL_OPTIONS", "-XX:ActiveProcessorCount=4"))
                .contains(
                        "-Dplinth.cpu.millicores=150",
                        "-XX:TieredStopAtLevel=1",
                        "-Dplinth.warmUp.millicores=150",
                        "-XX:-UseDynamicNumberOfCompilerThreads");
    }

    @Test
    void withoutTheQuickCompilerTheInterpreterCollectsProfiles() throws IOException {
        write("sys/fs/cgroup/cpu.max", "40000 100000");
        String[] quickOnly = {"-XX:-ProfileInterpreter", "-XX:TieredStopAtLevel=1"};
        assertThat(flags("PLINTH_JAVA_OPTS", "")).contains(quickOnly);
        for (String option : List.of("-XX:-TieredCompilation", "-XX:CompilationMode=high-only")) {
            assertThat(flags("PLINTH_JAVA_OPTS", option)).doesNotContain(quickOnly);
        }
    }

    @Test
    void aLowLimitOnFilesLeavesOutTheWarmUp() throws IOException {
        assertThat(words("files=1024; server_flags", Map.of()))
                .contains("-XX:+ExitOnOutOfMemoryError")
                .noneMatch(flag -> flag.contains("warmUp"));
    }

    @Test
    void aLowLimitOnMemoryOrTasksLeavesOutTheWarmUp() throws IOException {
        write("sys/fs/cgroup/memory.max", Long.toString(512 << 20));
        assertThat(flags("PLINTH_JAVA_OPTS", "")).anyMatch(flag -> flag.contains("warmUp"));
        write("sys/fs/cgroup/memory.max", Long.toString(384 << 20));
        assertThat(flags("PLINTH_JAVA_OPTS", "")).noneMatch(flag -> flag.contains("warmUp"));
        write("sys/fs/cgroup/memory.max", "max");
        write("sys/fs/cgroup/pids.max", "80");
        write("sys/fs/cgroup/pids.current", "1");
        assertThat(flags("PLINTH_JAVA_OPTS", "")).noneMatch(flag -> flag.contains("warmUp"));
    }

    @Test
    void aLimitOnTasksLowersTheNumberOfCores() throws IOException {
        assertThat(flags("PLINTH_JAVA_OPTS", "")).noneMatch(flag -> flag.contains("ActiveProc"));
        write("sys/fs/cgroup/pids.max", "100");
        write("sys/fs/cgroup/pids.current", "21");
        assertThat(flags("PLINTH_JAVA_OPTS", "")).contains("-XX:ActiveProcessorCount=9");
    }

    @Test
    void fromFourCoresOnAllCompilersStartAtOnce() throws IOException {
        String atOnce = "-XX:-UseDynamicNumberOfCompilerThreads";
        assertThat(flags("PLINTH_JAVA_OPTS", "")).contains(atOnce, "-XX:CICompilerCount=4");
        assertThat(flags("PLINTH_JAVA_OPTS", "-XX:ActiveProcessorCount=4")).contains(atOnce);
        assertThat(flags("PLINTH_JAVA_OPTS", "-XX:ActiveProcessorCount=3")).doesNotContain(atOnce);
    }

    @Test
    void aToolLeavesOutWhatOnlyAMemberCanHave() throws IOException {
        String shared = "-Xms1g -Xmx1g -XX:+AlwaysPreTouch -javaagent:a.jar -Da=it's";
        Map<String, String> variables =
                new HashMap<>(
                        Map.of(
                                "JDK_JAVA_OPTIONS",
                                shared,
                                "PLINTH_SERVER_OPTS",
                                "-Ds",
                                "PLINTH_TOOL_OPTS",
                                "-verbose"));
        assertThat(String.join(" ", words("echo $java_options", variables)))
                .isEqualTo(shared + " -Ds");
        variables.put("is_member", "");
        assertThat(words("echo $java_options", variables))
                .containsExactly("-Xmx1g", "-Da=it's", "-verbose");
    }

    @Test
    void aToolGetsTheSecretsOfAFileThatAlsoHasOptionsForTheMember() throws IOException {
        write("options", "-Xms1g -Da=b\n'-Dpassword=c d\"e\\f#g' \"-Dtoken=h'i\"");
        String file = "-XX:VMOptionsFile=" + root.resolve("options");
        String java = System.getProperty("java.home") + "/bin/java";
        for (String allowsPipes : List.of("yes", "")) {
            Map<String, String> variables =
                    Map.of(
                            "PLINTH_JAVA_OPTS",
                            file,
                            "is_member",
                            "",
                            "allows_pipes",
                            allowsPipes,
                            "java",
                            java);
            String start = "pass_secrets; hide_java_variables; ";
            assertThat(words(start + "echo $java_options", variables)).containsExactly("-Da=b");
            String shown =
                    String.join(
                            " ",
                            words(
                                    start
                                            + "\"$java\" $secrets_flag -XshowSettings:properties -version",
                                    variables));
            assertThat(shown).contains(" password = c d\"e\\f#g ", " token = h'i ");
            assertThat(shown.contains("Picked up")).isEqualTo(allowsPipes.isEmpty());
        }
        assertThat(words("echo $java_options $secret_options", Map.of("PLINTH_JAVA_OPTS", file)))
                .containsExactly(file);
    }

    /** In these cases, Java executes itself again with the contents of the pipe as arguments. */
    @Test
    void secretsStayInTheEnvironmentIfJavaWouldShowThePipe() throws IOException {
        String start = "pass_secrets; hide_java_variables; echo ${JAVA_TOOL_OPTIONS:-pipe}";
        Map<String, String> variables =
                Map.of("JAVA_TOOL_OPTIONS", "-Dpassword=a", "allows_pipes", "yes");
        assertThat(words(start, variables)).containsExactly("pipe");
        assertThat(words("LD_LIBRARY_PATH=/opt/jdk/lib/server; " + start, variables))
                .containsExactly("\"-Dpassword=a\"");
        write("lib/ld-musl-x86_64.so.1", "");
        assertThat(words(start, variables)).containsExactly("\"-Dpassword=a\"");
    }

    @Test
    void ourDiagnosticFlagsStayUnlockedIfTheUserUnlocksThemLater() throws IOException {
        String unlock = "-XX:+UnlockDiagnosticVMOptions";
        assertThat(flags("PLINTH_JAVA_OPTS", unlock))
                .containsSubsequence(unlock, "-XX:Tier2ProfileDelayFactor=50");
    }

    @Test
    void theUsersOptionsReplaceOurs() throws IOException {
        String options = "-XX:+UseZGC -XX:MaxRAMPercentage=75 -XX:+UsePerfData";
        write("options", options.replace(' ', '\n'));
        for (String variable :
                List.of("PLINTH_JAVA_OPTS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS")) {
            for (String text : List.of(options, "-XX:VMOptionsFile=" + root.resolve("options"))) {
                assertThat(words("server_flags; ctl_flags", Map.of(variable, text, "dist", "")))
                        .contains("-XX:+ExitOnOutOfMemoryError", "-XX:TieredStopAtLevel=1")
                        .doesNotContain(G1, SERIAL, "-XX:MaxRAMPercentage=25", "-XX:-UsePerfData");
            }
        }
    }
}
