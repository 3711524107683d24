package dev.plinth.lab;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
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
                                "dev.plinth.tools");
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

    /** Its module is not among those that {@code server/dist/assemble} puts into a release. */
    @Test
    void nothingNeedsTheHttpClientThatAReleaseLacks() {
        noClasses().should().dependOnClassesThat().resideInAPackage("java.net.http..").check(all);
    }

    /** Every package counts alone, so a package and its own subpackages form a circle too. */
    @Test
    void packagesFormNoCircles() {
        slices().matching("dev.plinth.(**)").should().beFreeOfCycles().check(all);
    }
}
