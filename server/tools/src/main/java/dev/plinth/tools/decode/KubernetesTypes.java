package dev.plinth.tools.decode;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import dev.plinth.server.boot.extension.LibraryFolder;
import java.io.IOException;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The protobuf schemas of Kubernetes' built-in kinds, from Kubernetes' Java client. That library
 * has 13 MB and would slow the start of every command. So it is in {@code lib/kubernetes}, outside
 * the class path, and the first call loads it.
 */
final class KubernetesTypes {
    /**
     * Matches an API version such as {@code rbac.authorization.k8s.io/v1}. Group 1 is the first
     * word of the API group, if there is one, and group 2 is the version without its "v".
     */
    private static final Pattern API_VERSION =
            Pattern.compile("(?:([a-z]+)(?:[a-z.]*\\.k8s\\.io)?/)?v([0-9][a-z0-9]*)");

    /**
     * Maps an API version that Kubernetes 1.34 stores, but that the library lacks, to its successor
     * with the same schema.
     */
    private static final Map<String, String> SAME_SCHEMA =
            Map.of("resource.k8s.io/v1beta2", "resource.k8s.io/v1");

    private static final ClassLoader LIBRARY = library();

    private KubernetesTypes() {}

    /** The schema of a kind, such as Deployment in apps/v1; null if the library has none. */
    static @Nullable Descriptor find(String apiVersion, String kind) {
        Matcher parts = API_VERSION.matcher(SAME_SCHEMA.getOrDefault(apiVersion, apiVersion));
        if (!parts.matches()) {
            return null;
        }
        // Each group and version has a class, such as V1 or V1beta1Apps.
        String name =
                "io.kubernetes.client.proto.V" + parts.group(2) + classNameSuffix(parts.group(1));
        try {
            Object file =
                    Class.forName(name, /* initialize= */ true, LIBRARY)
                            .getMethod("getDescriptor")
                            .invoke(null);
            return file instanceof FileDescriptor known ? known.findMessageTypeByName(kind) : null;
        } catch (ClassNotFoundException _) {
            return null;
        } catch (ReflectiveOperationException e) {
            throw new LinkageError(name + " is not a class that protoc generated", e);
        }
    }

    private static String classNameSuffix(@Nullable String group) {
        if (group == null) {
            return "";
        }
        return group.equals("internal")
                ? "Apiserverinternal"
                : Character.toUpperCase(group.charAt(0)) + group.substring(1);
    }

    private static ClassLoader library() {
        try {
            return LibraryFolder.named("kubernetes").loader();
        } catch (IOException e) {
            throw new IllegalStateException("cannot read lib/kubernetes: " + e.getMessage(), e);
        }
    }
}
