package dev.plinth.launcher;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.GenericArrayType;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.WildcardType;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Guards the JSON names that Gson takes from Java fields and enum constants. Stored backups, other
 * releases and users' scripts depend on them. A test that writes and reads with the same class
 * cannot notice a change.
 *
 * <p>With the system property {@code plinth.docs.rewrite=true}, it adds new names to {@code
 * json-names.txt}. It never removes any.
 */
class JsonNamesTest {
    private static final String PACKAGE_PREFIX = "dev.plinth.";
    private static final String NAMES_FILE = "server/launcher/src/test/resources/json-names.txt";

    /**
     * The label and the class of each JSON document. Add every new type that is given to Gson. The
     * classes are strings because some are private.
     */
    private static final Map<String, String> ROOTS =
            Map.ofEntries(
                    entry("audit-subject", "server.audit.KeyspaceSubject"),
                    entry("autopilot-status", "steward.survey.AutopilotStatus"),
                    entry("backup-draft", "server.backup.archive.CopyDraft"),
                    entry("backup-keyspace", "tools.diagnostics.BackupControl$KeyspaceBackup"),
                    entry("backup-label", "server.backup.archive.SegmentLabel"),
                    entry("backup-report", "server.backup.BackupReport"),
                    entry("backup-request", "server.backup.BackupReport$Request"),
                    entry("backup-size", "tools.util.BackupInspector$StoreSize"),
                    entry("change-outcome", "keyspaces.admin.Outcome"),
                    entry("change-output", "tools.keyspace.ChangeMessages$Document"),
                    entry("change-request", "keyspaces.admin.ChangeRequest"),
                    entry("doctor-output", "tools.diagnostics.ClusterFindings"),
                    entry("doctor-report", "server.diagnostics.MemberFindings"),
                    entry("du-report", "server.diagnostics.SpaceReport"),
                    entry("forward-request", "keyspaces.admin.KeyspaceCalls$ForwardRequest"),
                    entry("insight-request", "server.diagnostics.InsightRequest"),
                    entry("keyspace-list", "tools.keyspace.Overview$Listing"),
                    entry("keyspace-status", "tools.keyspace.Overview$Statuses"),
                    entry("member-report", "keyspaces.admin.MemberReport"),
                    entry("member-request", "keyspaces.admin.MemberReport$Request"),
                    entry("membership-report", "keyspaces.membership.MembershipReport"),
                    entry("slow-calls", "tools.diagnostics.SlowCallTables"),
                    entry("snapshot-output", "tools.keyspace.SnapshotSaver$Saved"),
                    entry("snapshot-request", "keyspaces.admin.KeyspaceCalls$SnapshotRequest"),
                    entry("top-report", "server.diagnostics.TrafficReport"),
                    entry("transfer-progress", "keyspaces.admin.Transfer$Progress"),
                    entry("transfer-request", "keyspaces.admin.Transfer"));

    private final Set<String> names = new TreeSet<>();

    /** The classes on the current path. They end the walk of a type that contains itself. */
    private final Set<Class<?>> classesOnPath = new HashSet<>();

    @Test
    void releasedNamesStay() throws IOException, ClassNotFoundException {
        for (Map.Entry<String, String> root : ROOTS.entrySet()) {
            addNames(root.getKey(), Class.forName(PACKAGE_PREFIX + root.getValue()));
        }
        Path file = Launcher.ofProject().resolveSibling(NAMES_FILE);
        if (Boolean.getBoolean("plinth.docs.rewrite")) {
            Set<String> lines = new TreeSet<>(names);
            if (Files.exists(file)) {
                lines.addAll(Files.readAllLines(file));
            }
            Files.write(file, lines);
        }
        assertThat(names)
                .as(
                        "released JSON names must stay; add new ones to %s with"
                                + " -Dplinth.docs.rewrite=true",
                        NAMES_FILE)
                .containsExactlyInAnyOrderElementsOf(Files.readAllLines(file));
    }

    /** Adds the names within a value. The elements of an array, list or map share its path. */
    private void addNames(String path, Type type) {
        switch (type) {
            case ParameterizedType generic -> {
                addNames(path, generic.getRawType());
                for (Type argument : generic.getActualTypeArguments()) {
                    addNames(path, argument);
                }
            }
            case WildcardType wildcard -> addNames(path, wildcard.getUpperBounds()[0]);
            case GenericArrayType array -> addNames(path, array.getGenericComponentType());
            case Class<?> array when array.isArray() -> addNames(path, array.getComponentType());
            case Class<?> constants when constants.isEnum() -> addConstants(path, constants);
            case Class<?> own when own.getName().startsWith(PACKAGE_PREFIX) -> addFields(path, own);
            default -> {
                // Strings, numbers and the like contain no names.
            }
        }
    }

    private void addConstants(String path, Class<?> type) {
        for (Field field : type.getDeclaredFields()) {
            if (field.isEnumConstant()) {
                names.add(path + "=" + field.getName());
            }
        }
    }

    private void addFields(String path, Class<?> type) {
        if (!classesOnPath.add(type)) {
            return;
        }
        for (Field field : type.getDeclaredFields()) {
            int modifiers = field.getModifiers();
            boolean isSkipped = Modifier.isStatic(modifiers) || Modifier.isTransient(modifiers);
            if (!isSkipped && !field.isSynthetic()) {
                String fieldPath = path + "." + field.getName();
                names.add(fieldPath);
                addNames(fieldPath, field.getGenericType());
            }
        }
        Type parent = type.getGenericSuperclass();
        if (parent != null) {
            addNames(path, parent);
        }
        classesOnPath.remove(type);
    }
}
