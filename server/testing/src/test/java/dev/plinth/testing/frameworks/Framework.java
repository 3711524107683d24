package dev.plinth.testing.frameworks;

import java.util.List;
import java.util.stream.Collectors;

/**
 * What a user's project has before plinth-testing is added.
 *
 * @param test the class in {@code samples/frameworks} that uses the server
 * @param head the POM's parent or managed dependencies
 * @param libraries each as {@code group:artefact}, or with {@code :version}
 */
record Framework(String name, String test, String head, List<String> libraries) {
    private static final String JUNIT = "org.junit.jupiter:junit-jupiter:5.14.4";
    private static final String CLIENT = "dev.plinth:plinth-client:" + Artefacts.VERSION;

    static final List<Framework> ALL =
            List.of(
                    new Framework(
                            "jetcd", "JetcdTest", "", List.of("io.etcd:jetcd-core:0.8.7", JUNIT)),
                    new Framework("plinth-client", "OwnClientTest", "", List.of(CLIENT, JUNIT)),
                    new Framework(
                            "old-libraries",
                            "StoreTest",
                            "",
                            List.of(
                                    "io.netty:netty-all:4.1.42.Final",
                                    "io.grpc:grpc-netty:1.26.0",
                                    "com.google.protobuf:protobuf-java:2.5.0",
                                    "com.google.guava:guava:18.0",
                                    "com.google.code.gson:gson:2.2.4",
                                    "org.bouncycastle:bcprov-jdk15on:1.60",
                                    "net.java.dev.jna:jna:4.5.2",
                                    "org.slf4j:slf4j-simple:1.7.25",
                                    "org.junit.jupiter:junit-jupiter:5.8.2")),
                    springBoot("3.5.16"),
                    springBoot("4.2.0"),
                    quarkus("3.33.2"));

    private static Framework springBoot(String version) {
        return new Framework(
                "spring-boot-" + version.charAt(0),
                "SpringTest",
                """
                <parent>
                  <groupId>org.springframework.boot</groupId>
                  <artifactId>spring-boot-starter-parent</artifactId>
                  <version>%s</version>
                  <relativePath/>
                </parent>
                """
                        .formatted(version),
                List.of(
                        "org.springframework.boot:spring-boot-starter-webflux",
                        "org.springframework.boot:spring-boot-starter-test"));
    }

    private static Framework quarkus(String version) {
        return new Framework(
                "quarkus-" + version.charAt(0),
                "QuarkusStoreTest",
                """
                <dependencyManagement><dependencies><dependency>
                  <groupId>io.quarkus.platform</groupId>
                  <artifactId>quarkus-bom</artifactId>
                  <version>%s</version>
                  <type>pom</type>
                  <scope>import</scope>
                </dependency></dependencies></dependencyManagement>
                """
                        .formatted(version),
                List.of("io.quarkus:quarkus-rest", "io.quarkus:quarkus-junit"));
    }

    /** Quarkus builds the application in its tests, and downloads more libraries for that. */
    boolean isSlow() {
        return name.startsWith("quarkus");
    }

    /** The classifier that the manual recommends for this project. */
    String classifier() {
        return libraries.contains(CLIENT) ? "shaded-without-client" : "shaded";
    }

    /** The libraries as elements of a POM. */
    String dependencies() {
        return libraries.stream().map(Framework::dependency).collect(Collectors.joining());
    }

    private static String dependency(String library) {
        String[] parts = library.split(":");
        return "<dependency><groupId>%s</groupId><artifactId>%s</artifactId>%s</dependency>\n"
                .formatted(
                        parts[0],
                        parts[1],
                        parts.length > 2 ? "<version>" + parts[2] + "</version>" : "");
    }
}
