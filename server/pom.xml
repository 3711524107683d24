<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.plinth</groupId>
    <artifactId>plinth</artifactId>
    <version>${revision}</version>
  </parent>

  <artifactId>plinth-server-parent</artifactId>
  <packaging>pom</packaging>
  <name>Plinth server</name>

  <modules>
    <module>api</module>
    <module>connections</module>
    <module>cli</module>
    <module>report</module>
    <module>bolt</module>
    <module>client</module>
    <module>transport</module>
    <module>core</module>
    <module>audit</module>
    <module>backup</module>
    <module>diagnostics</module>
    <module>steward</module>
    <module>keyspaces</module>
    <module>simulator</module>
    <module>backup-libraries</module>
    <module>tools</module>
    <module>proxy</module>
    <module>lab</module>
    <module>deprecated/common</module>
    <module>deprecated/features</module>
    <module>testing</module>
  </modules>

  <properties>
    <class.archive.skip>${skipTests}</class.archive.skip>
    <!-- A module that needs a class archive sets this, and names the archive in class.archive. -->
    <class.archive.phase>none</class.archive.phase>
  </properties>

  <build>
    <pluginManagement>
      <plugins>
        <!--
          Makes the class archives of target/dist before the integration tests. The tests start many processes, and with
          an archive each of them starts in half the time. The JVM does not use an archive that is out of date.
        -->
        <plugin>
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>exec-maven-plugin</artifactId>
          <executions>
            <execution>
              <id>class-archive</id>
              <phase>${class.archive.phase}</phase>
              <goals>
                <goal>exec</goal>
              </goals>
              <configuration>
                <executable>${maven.multiModuleProjectDirectory}/plinth</executable>
                <arguments>
                  <argument>--archive-classes</argument>
                  <argument>${maven.multiModuleProjectDirectory}/server/dist/classes</argument>
                  <argument>${class.archive}</argument>
                </arguments>
                <environmentVariables>
                  <PLINTH_BUILD>off</PLINTH_BUILD>
                </environmentVariables>
                <skip>${class.archive.skip}</skip>
              </configuration>
            </execution>
          </executions>
        </plugin>
      </plugins>
    </pluginManagement>
  </build>
</project>
