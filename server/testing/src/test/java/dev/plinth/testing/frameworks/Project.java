package dev.plinth.testing.frameworks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * A generated Maven project with one test.
 *
 * @param test the class in {@code samples/frameworks}
 * @param dependencies elements of a POM
 */
record Project(String name, Framework framework, Form form, String test, String dependencies) {
    /** How the project depends on plinth-testing. */
    enum Form {
        NONE,
        SHADED,
        PLAIN
    }

    private static final String PLAIN =
            """
            <dependency>
              <groupId>dev.plinth</groupId>
              <artifactId>plinth-testing</artifactId>
              <version>%s</version>
              <scope>test</scope>
            </dependency>
            """
                    .formatted(Artefacts.VERSION);

    /** The project as it is without plinth-testing. */
    static Project control(Framework framework) {
        return new Project(
                framework.name(), framework, Form.NONE, "EmptyTest", framework.dependencies());
    }

    /** The project with each form of plinth-testing, before and after its own dependencies. */
    static List<Project> variants(Framework framework) {
        Path manual = Artefacts.TOP.resolve("docs/libraries/testing.md");
        String shaded =
                Artefacts.find("(?s)```xml\n(.*?)```", manual)
                        .replace(">shaded<", ">" + framework.classifier() + "<");
        String own = framework.dependencies();
        return List.of(
                variant(framework, Form.SHADED, "shaded-first", shaded + own),
                variant(framework, Form.SHADED, "shaded-last", own + shaded),
                variant(framework, Form.PLAIN, "plain-first", PLAIN + own),
                variant(framework, Form.PLAIN, "plain-last", own + PLAIN));
    }

    private static Project variant(Framework of, Form form, String suffix, String dependencies) {
        return new Project(of.name() + "-" + suffix, of, form, of.test(), dependencies);
    }

    /** Writes the project into a folder of its name, below {@code parent}. */
    void write(Path parent) throws IOException {
        Path folder = parent.resolve(name);
        Path sources = Files.createDirectories(folder.resolve("src/test/java/com/example"));
        Files.copy(
                Artefacts.TOP.resolve("server/testing/samples/frameworks/" + test + ".java"),
                sources.resolve(test + ".java"));
        Files.writeString(folder.resolve("pom.xml"), pom());
    }

    private String pom() {
        return """
        <project>
          <modelVersion>4.0.0</modelVersion>
          %s
          <groupId>com.example</groupId>
          <artifactId>%s</artifactId>
          <version>1</version>
          <properties>
            <maven.compiler.release>25</maven.compiler.release>
            <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
          </properties>
          <dependencies>%s</dependencies>
          <build><plugins>
            <plugin><artifactId>maven-resources-plugin</artifactId><version>3.5.0</version></plugin>
            <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version></plugin>
            <plugin>
              <artifactId>maven-surefire-plugin</artifactId>
              <version>3.6.1</version>
              <configuration>
                <argLine>--enable-native-access=ALL-UNNAMED -XX:TieredStopAtLevel=1 -XX:+UseSerialGC</argLine>
                <!-- Quarkus must stay on loopback, and start no containers. -->
                <systemPropertyVariables>
                  <quarkus.analytics.disabled>true</quarkus.analytics.disabled>
                  <quarkus.devservices.enabled>false</quarkus.devservices.enabled>
                  <quarkus.http.host>127.0.0.1</quarkus.http.host>
                  <quarkus.http.test-port>0</quarkus.http.test-port>
                </systemPropertyVariables>
              </configuration>
            </plugin>
          </plugins></build>
        </project>
        """
                .formatted(framework.head(), name, dependencies);
    }

    /** Surefire's report, which exists once the test has run. */
    Path report(Path parent) {
        return parent.resolve(name + "/target/surefire-reports/TEST-com.example." + test + ".xml");
    }

    /** The names of the jars on the class path of the test, in their order. */
    List<String> jars(Path parent) {
        String path =
                Artefacts.find("\"surefire.test.class.path\" value=\"([^\"]*)", report(parent));
        return Stream.of(path.split(":"))
                .filter(place -> place.endsWith(".jar"))
                .map(place -> place.substring(place.lastIndexOf('/') + 1))
                .toList();
    }
}
