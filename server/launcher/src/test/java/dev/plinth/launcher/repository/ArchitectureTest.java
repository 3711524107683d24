package dev.plinth.launcher.repository;

import static com.tngtech.archunit.base.DescribedPredicate.alwaysTrue;
import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaCall.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongTo;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongToAnyOf;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.properties.CanBeAnnotated.Predicates.annotatedWith;
import static com.tngtech.archunit.core.domain.properties.HasOwner.Predicates.With.owner;
import static com.tngtech.archunit.core.domain.properties.HasParameterTypes.Predicates.rawParameterTypes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.watch.WatchEvent;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.boot.engine.StorePolicy;
import dev.plinth.server.clients.call.MainStoreCalls;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.clients.policy.ChargingWatchLimiter;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.clients.policy.LargeCallQuota;
import dev.plinth.server.clients.policy.MainStorePolicy;
import dev.plinth.server.clients.policy.MainWatchLimits;
import dev.plinth.server.clients.policy.WatchLimiter;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.FlagValues;
import dev.plinth.server.replication.consensus.EntryLog;
import dev.plinth.server.replication.consensus.LogTruncator;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Which modules and packages may depend on which others. */
class ArchitectureTest {
    private static JavaClasses all;

    @BeforeAll
    static void importClasses() {
        all =
                new ClassFileImporter()
                        .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
                        .withImportOption(location -> !location.contains("-tests.jar"))
                        .importPackages(
                                "dev.plinth.walio",
                                "dev.plinth.raft",
                                "dev.plinth.pagestore",
                                "dev.plinth.mvcc",
                                "dev.plinth.server",
                                "dev.plinth.steward",
                                "dev.plinth.keyspaces",
                                "dev.plinth.client",
                                "dev.plinth.report",
                                "dev.plinth.text",
                                "dev.plinth.cli",
                                "dev.plinth.bolt",
                                "dev.plinth.tools",
                                "dev.plinth.proxy",
                                "dev.plinth.lab");
    }

    @Test
    void raftKnowsTheJdkAlone() {
        classes()
                .that()
                .resideInAPackage("dev.plinth.raft..")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage("dev.plinth.raft..", "java..", "org.jspecify..")
                .check(all);
    }

    @Test
    void walioKnowsTheJdkAlone() {
        classes()
                .that()
                .resideInAPackage("dev.plinth.walio..")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage("dev.plinth.walio..", "java..", "org.jspecify..")
                .check(all);
    }

    @Test
    void reportKnowsTheJdkAlone() {
        classes()
                .that()
                .resideInAPackage("dev.plinth.report..")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage("dev.plinth.report..", "java..", "org.jspecify..")
                .check(all);
    }

    @Test
    void parserKnowsTheJdkAlone() {
        classes()
                .that()
                .resideInAnyPackage("dev.plinth.cli", "dev.plinth.text")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage("dev.plinth.cli", "dev.plinth.text", "java..", "org.jspecify..")
                .check(all);
    }

    @Test
    void boltKnowsThePageStoreAndTheParserAlone() {
        classes()
                .that()
                .resideInAPackage("dev.plinth.bolt")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage(
                        "dev.plinth.bolt",
                        "dev.plinth.cli",
                        "dev.plinth.text",
                        "dev.plinth.pagestore..",
                        "dev.plinth.walio.io",
                        "java..",
                        "jdk.jfr",
                        "org.jspecify..")
                .check(all);
    }

    @Test
    void pageStoreKnowsOfWalioItsDoorToTheKernelAlone() {
        classes()
                .that()
                .resideInAPackage("dev.plinth.pagestore..")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage(
                        "dev.plinth.pagestore..", "dev.plinth.walio.io", "java..", "org.jspecify..")
                .check(all);
    }

    @Test
    void mvccKnowsThePageStoreAndNothingAboveIt() {
        classes()
                .that()
                .resideInAPackage("dev.plinth.mvcc..")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage(
                        "dev.plinth.mvcc..",
                        "dev.plinth.pagestore..",
                        "dev.plinth.walio.io",
                        "java..",
                        "org.jspecify..")
                .check(all);
    }

    @Test
    void nativeCallsAreWaliosAlone() {
        noClasses()
                .that()
                .resideOutsideOfPackage("dev.plinth.walio.io")
                .should()
                .dependOnClassesThat()
                .haveFullyQualifiedName("java.lang.foreign.Linker")
                .check(all);
    }

    @Test
    void loopsKnowNeitherTheWireNorTheFiles() {
        noClasses()
                .that()
                .resideInAnyPackage(
                        "dev.plinth.server.replication.consensus",
                        "dev.plinth.server.replication.reconfiguration",
                        "dev.plinth.server.replication.member",
                        "dev.plinth.server.replication.proposals",
                        "dev.plinth.server.replication.reads",
                        "dev.plinth.server.replication.leadership",
                        "dev.plinth.server.state.result",
                        "dev.plinth.server.state.cluster",
                        "dev.plinth.server.replication.maintenance",
                        "dev.plinth.server.replication.hashes",
                        "dev.plinth.server.replication.versions")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("io.netty..", "io.grpc..", "java.nio.file..")
                .check(all);
    }

    @Test
    void nothingBelowBootAsksTheSystemForTimeOrThreads() {
        noClasses()
                .that()
                .resideInAnyPackage(
                        "dev.plinth.server.replication.consensus",
                        "dev.plinth.server.replication.reconfiguration",
                        "dev.plinth.server.state.apply",
                        "dev.plinth.server.replication.proposals",
                        "dev.plinth.server.replication.leadership",
                        "dev.plinth.server.state.cluster",
                        "dev.plinth.server.replication.maintenance",
                        "dev.plinth.server.replication.hashes",
                        "dev.plinth.server.replication.versions",
                        "dev.plinth.raft..",
                        "dev.plinth.mvcc..")
                .should()
                .callMethod(System.class, "nanoTime")
                .orShould()
                .callMethod(System.class, "currentTimeMillis")
                .orShould()
                .callMethod(System.class, "getenv")
                .orShould()
                .callMethod(Thread.class, "sleep", long.class)
                .check(all);
    }

    private static void forbid(List<String> from, String... to) {
        noClasses()
                .that()
                .resideInAnyPackage(from.toArray(String[]::new))
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(to)
                .check(all);
    }

    /** So no request runs through {@code boot}, and peers do not know the client services. */
    @Test
    void foldersOfTheServerDependOnlyOnThoseBelow() {
        List<String> above = new ArrayList<>();
        for (String name : List.of("boot", "clients", "replication", "state")) {
            String folder = "dev.plinth.server." + name + "..";
            noClasses()
                    .that()
                    .resideInAPackage(folder)
                    .should()
                    .dependOnClassesThat(
                            resideInAnyPackage(above.toArray(String[]::new))
                                    // The files implement these for the loops.
                                    .and(not(belongToAnyOf(EntryLog.class, LogTruncator.class))))
                    .check(all);
            above.add(folder);
        }
        noClasses()
                .that()
                .resideInAPackage("dev.plinth.server..")
                .and()
                .resideOutsideOfPackages(above.toArray(String[]::new))
                .and()
                .resideOutsideOfPackages(
                        "dev.plinth.server.training",
                        "dev.plinth.server.audit",
                        "dev.plinth.server.backup..",
                        "dev.plinth.server.diagnostics..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(above.toArray(String[]::new))
                .check(all);
    }

    /** All others get typed values. {@code DumpLogs} has a table of its own. */
    @Test
    void onlyTheConfigurationLooksUpFlagsByName() {
        noClasses()
                .that()
                .resideOutsideOfPackage("dev.plinth.server.config")
                .and()
                .haveNameNotMatching(".*[.]DumpLogs")
                .should()
                .callMethodWhere(
                        target(owner(belongToAnyOf(FlagValues.class, FlagTable.class)))
                                .and(target(rawParameterTypes(String.class))))
                .check(all);
    }

    /** It is given a {@link StorePolicy} and a {@link ClientPolicy} instead. */
    @Test
    void coreDoesNotAskWhetherItServesAKeyspace() {
        noClasses()
                .that()
                .resideInAnyPackage(
                        "dev.plinth.server.boot..",
                        "dev.plinth.server.clients..",
                        "dev.plinth.server.replication..",
                        "dev.plinth.server.state..",
                        "dev.plinth.server.memory")
                .should()
                .accessTargetWhere(
                        DescribedPredicate.<JavaAccess<?>>describe(
                                "it tells the kind of the store",
                                access ->
                                        access.getName()
                                                .matches(
                                                        "is(Keyspace|Tenant|MainStore)|keyspaceId|tenant")))
                .check(all);
    }

    /**
     * The main store has only its own few limits, and nothing that applies an entry can ask for a
     * limit.
     */
    @Test
    void tenantsLimitsReachNeitherTheMainStoreNorTheApplyPath() {
        classes()
                .that()
                .areAssignableTo(
                        belongToAnyOf(
                                StorePolicy.class,
                                ClientPolicy.class,
                                CallQuota.class,
                                WatchLimiter.class))
                .and(
                        not(
                                belongToAnyOf(
                                        StorePolicy.class,
                                        ClientPolicy.class,
                                        CallQuota.class,
                                        WatchLimiter.class,
                                        ChargingWatchLimiter.class,
                                        MainStorePolicy.class,
                                        MainStoreCalls.class,
                                        MainWatchLimits.class,
                                        LargeCallQuota.class)))
                .should()
                .resideInAPackage("dev.plinth.keyspaces.policy")
                .check(all);
        classes()
                .that()
                .resideInAPackage("dev.plinth.keyspaces.policy")
                .should()
                .onlyHaveDependentClassesThat()
                .resideInAnyPackage("dev.plinth.keyspaces.policy", "dev.plinth.keyspaces.replica")
                .check(all);
        forbid(
                List.of("dev.plinth.server.state..", "dev.plinth.server.replication.."),
                "dev.plinth.server.clients.policy");
    }

    /** Libraries use the JDK's logger, so that their users decide where the lines go. */
    @Test
    void partsOfAMemberLogThroughLog() {
        noClasses()
                .that()
                .resideInAnyPackage("dev.plinth.server..", "dev.plinth.steward..")
                .and()
                .resideOutsideOfPackages("dev.plinth.server.http2", "dev.plinth.server.rpc")
                .should()
                .callMethod(System.class, "getLogger", String.class)
                .check(all);
    }

    @Test
    void stateDoesNotKnowTheNetwork() {
        forbid(
                List.of("dev.plinth.server.state.storage", "dev.plinth.server.state.snapshot"),
                "io.netty..");
    }

    @Test
    void servicesDoNotKnowTheSockets() {
        forbid(
                List.of("dev.plinth.server.clients.api..", "dev.plinth.server.clients.concurrency"),
                "io.netty.channel..",
                "dev.plinth.server.clients.listener");
    }

    @Test
    void serverAndToolsKnowNeitherProxiesNorLaboratory() {
        forbid(
                List.of("dev.plinth.server..", "dev.plinth.client..", "dev.plinth.tools.."),
                "dev.plinth.proxy..",
                "dev.plinth.lab..");
        forbid(
                List.of("dev.plinth.server.."),
                "dev.plinth.tools..",
                "dev.plinth.cli",
                "dev.plinth.client..");
    }

    /** They share only command lines, output, connections and local members with the tools. */
    @Test
    void proxiesAndLaboratoryKnowNeitherEtcdsToolsNorEachOther() {
        forbid(
                List.of("dev.plinth.proxy..", "dev.plinth.lab.."),
                "dev.plinth.tools.ctl..",
                "dev.plinth.tools.util..",
                "dev.plinth.bolt..",
                "dev.plinth.tools.dump..");
        forbid(List.of("dev.plinth.proxy.."), "dev.plinth.lab..");
        forbid(List.of("dev.plinth.lab.."), "dev.plinth.proxy..");
    }

    /** Its module is not among those that {@code server/dist/assemble} puts into a release. */
    @Test
    void nothingNeedsTheHttpClientThatAReleaseLacks() {
        noClasses().should().dependOnClassesThat().resideInAPackage("java.net.http..").check(all);
    }

    /** Every package counts alone, so a package and its own subpackages form a circle too. */
    @Test
    void packagesFormNoCircles() {
        slices().matching("dev.plinth.(**)")
                .should()
                .beFreeOfCycles()
                // Only deprecated types and methods, which release 0.1.0 had, point upwards.
                .ignoreDependency(alwaysTrue(), belongTo(annotatedWith(Deprecated.class)))
                .ignoreDependency(
                        belongToAnyOf(Lessor.class, WatchEvent.class, WatchEvents.class),
                        belongToAnyOf(KeyValueStore.class, WriteView.class))
                .check(all);
    }
}
