package dev.plinth.nativebench;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import org.junit.jupiter.api.Test;

class PackagesTest {
    private static final JavaClasses ALL =
            new ClassFileImporter()
                    .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
                    .importPackages("dev.plinth.nativebench");

    @Test
    void packagesFormNoCircles() {
        slices().matching("dev.plinth.(**)").should().beFreeOfCycles().check(ALL);
    }

    @Test
    void onlyTheCommandsKnowTheCommandLine() {
        noClasses()
                .that()
                .resideInAPackage("dev.plinth.nativebench.*")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("dev.plinth.cli")
                .check(ALL);
    }
}
