package dev.plinth.lab;

import static com.tngtech.archunit.base.DescribedPredicate.alwaysTrue;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongTo;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongToAnyOf;
import static com.tngtech.archunit.core.domain.properties.CanBeAnnotated.Predicates.annotatedWith;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.watch.WatchEvent;
import dev.plinth.mvcc.watch.WatchEvents;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Which modules and packages may depend on which others. This test is here because this module sees
 * all the others, except for the disk laboratory.
 */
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
                                "dev.plinth.client",
                                "dev.plinth.report",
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
                        "dev.plinth.server.consensus",
                        "dev.plinth.server.reconfiguration",
                        "dev.plinth.server.member",
                        "dev.plinth.server.cluster",
                        "dev.plinth.server.maintenance")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(
                        "io.netty..",
                        "io.grpc..",
                        "java.nio.file..",
                        "dev.plinth.server.api",
                        "dev.plinth.server.call",
                        "dev.plinth.server.boot")
                .check(all);
    }

    @Test
    void nothingBelowBootAsksTheSystemForTimeOrThreads() {
        noClasses()
                .that()
                .resideInAnyPackage(
                        "dev.plinth.server.consensus",
                        "dev.plinth.server.reconfiguration",
                        "dev.plinth.server.apply",
                        "dev.plinth.server.cluster",
                        "dev.plinth.server.maintenance",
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

    @Test
    void filesDoNotKnowTheNetwork() {
        forbid(
                List.of("dev.plinth.server.storage.."),
                "io.netty..",
                "dev.plinth.server.peer..",
                "dev.plinth.server.socket",
                "dev.plinth.server.api",
                "dev.plinth.server.call",
                "dev.plinth.server.listener",
                "dev.plinth.server.gateway..");
    }

    @Test
    void peersDoNotKnowTheClientServices() {
        forbid(
                List.of("dev.plinth.server.peer..", "dev.plinth.server.socket"),
                "dev.plinth.server.api",
                "dev.plinth.server.call",
                "dev.plinth.server.concurrency",
                "dev.plinth.server.listener",
                "dev.plinth.server.gateway..");
    }

    @Test
    void servicesDoNotKnowTheSockets() {
        forbid(
                List.of("dev.plinth.server.api", "dev.plinth.server.concurrency"),
                "io.netty.channel..",
                "dev.plinth.server.socket",
                "dev.plinth.server.listener");
    }

    /** So no request runs through it. */
    @Test
    void noPartOfAMemberKnowsBoot() {
        noClasses()
                .that()
                .resideInAPackage("dev.plinth.server..")
                .and()
                .resideOutsideOfPackages("dev.plinth.server.boot", "dev.plinth.server.training")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("dev.plinth.server.boot")
                .check(all);
    }

    @Test
    void serverAndToolsKnowNeitherProxiesNorLaboratory() {
        forbid(
                List.of("dev.plinth.server..", "dev.plinth.client..", "dev.plinth.tools.."),
                "dev.plinth.proxy..",
                "dev.plinth.lab..");
        forbid(List.of("dev.plinth.server.."), "dev.plinth.tools..", "dev.plinth.client..");
    }

    /** They share only command lines, output, connections and local members with the tools. */
    @Test
    void proxiesAndLaboratoryKnowNeitherEtcdsToolsNorEachOther() {
        forbid(
                List.of("dev.plinth.proxy..", "dev.plinth.lab.."),
                "dev.plinth.tools.ctl..",
                "dev.plinth.tools.util..",
                "dev.plinth.tools.bolt..",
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
