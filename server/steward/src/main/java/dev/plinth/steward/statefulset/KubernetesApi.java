package dev.plinth.steward.statefulset;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.plinth.server.pem.CredentialFiles;
import dev.plinth.server.pem.PemException;
import dev.plinth.server.pem.PemKeys;
import dev.plinth.text.BoundedInput;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.function.Function;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/**
 * The requests that a pod sends to the API server, with the token of its service account. The
 * kubelet replaces token and CA from time to time, so each request reads them. Any thread; blocks.
 */
final class KubernetesApi implements Kubernetes.Api {
    private static final int TIMEOUT_MILLIS = 3000;
    private static final int RESPONSE_BYTES_MAX = 2 << 20;

    private final String server;
    private final Path serviceAccountDir;
    private final PodNames names;
    private byte[] trustedPem = new byte[0];
    private @Nullable SSLSocketFactory socketFactory;

    /**
     * @param server the API server's URL
     * @param serviceAccountDir the folder with the files {@code token}, {@code ca.crt} and {@code
     *     namespace}
     */
    KubernetesApi(String server, Path serviceAccountDir, PodNames names) {
        this.server = server;
        this.serviceAccountDir = serviceAccountDir;
        this.names = names;
    }

    @Override
    public StatefulSetSize voterSetSize() throws IOException {
        return size(names.set());
    }

    /**
     * The wanted size of the separate StatefulSet for replicas (learners that serve all calls), or
     * 0 if it does not exist.
     */
    @Override
    public int readReplicaCount() throws IOException {
        try {
            return size(names.replicasSetName()).wanted();
        } catch (IOException e) {
            // send() wraps each failure, to add the URL.
            if (e.getCause() instanceof NotFound) {
                return 0;
            }
            throw e;
        }
    }

    private static final class NotFound extends IOException {
        private static final long serialVersionUID = 1;

        NotFound(String message) {
            super(message);
        }
    }

    private StatefulSetSize size(String set) throws IOException {
        return send(
                path("/apis/apps/v1", "statefulsets/" + set + "/scale"),
                /* body= */ null,
                scale -> new StatefulSetSize(podCount(scale, "spec"), podCount(scale, "status")));
    }

    @Override
    public ClusterRecord record() throws IOException {
        return send(recordPath(), /* body= */ null, KubernetesApi::parseRecord);
    }

    @Override
    public void replaceRecord(ClusterRecord expected, ClusterRecord next) throws IOException {
        // Read the ConfigMap. If it does not hold the expected record, the result is an empty
        // object.
        JsonObject configMap =
                send(
                        recordPath(),
                        /* body= */ null,
                        found -> parseRecord(found).equals(expected) ? found : new JsonObject());
        if (configMap.isEmpty()) {
            throw new IOException("ConfigMap " + names.configMapName() + " has just changed");
        }
        JsonObject data = objectOrEmpty(configMap, "data");
        data.addProperty(ClusterRecord.CLUSTER_ID, next.clusterId());
        data.addProperty(ClusterRecord.RECOVER_FROM, next.recoverFrom());
        configMap.add("data", data);
        // The server refuses this if the object's resourceVersion is no longer the current one.
        var _ = send(recordPath(), configMap, Function.identity());
    }

    private String recordPath() throws IOException {
        return path("/api/v1", "configmaps/" + names.configMapName());
    }

    private String path(String group, String resource) throws IOException {
        return group + "/namespaces/" + accountFile("namespace") + "/" + resource;
    }

    private String accountFile(String name) throws IOException {
        return new String(
                        BoundedInput.read(
                                serviceAccountDir.resolve(name),
                                BoundedInput.SMALL_FILE_BYTES_MAX,
                                "a " + name),
                        UTF_8)
                .strip();
    }

    private static ClusterRecord parseRecord(JsonObject configMap) {
        JsonObject data = objectOrEmpty(configMap, "data");
        return new ClusterRecord(
                textOrEmpty(data, ClusterRecord.CLUSTER_ID),
                textOrEmpty(data, ClusterRecord.RECOVER_FROM));
    }

    /**
     * Reads the number of pods from the {@code spec} or {@code status} of a scale. Kubernetes
     * leaves out a field whose value is 0.
     */
    private static int podCount(JsonObject scale, String part) {
        JsonElement count = objectOrEmpty(scale, part).get("replicas");
        return count == null ? 0 : count.getAsInt();
    }

    private static JsonObject objectOrEmpty(JsonObject json, String name) {
        return json.get(name) instanceof JsonObject part ? part : new JsonObject();
    }

    private static String textOrEmpty(JsonObject json, String name) {
        JsonElement value = json.get(name);
        return value == null ? "" : value.getAsString().strip();
    }

    /** Sends a PUT if there is a body, and otherwise a GET. */
    private <T> T send(String path, @Nullable JsonObject body, Function<JsonObject, T> reader)
            throws IOException {
        String method = body == null ? "GET" : "PUT";
        try {
            HttpsURLConnection call = open(method, path);
            if (body != null) {
                call.setDoOutput(true);
                call.setRequestProperty("Content-Type", "application/json");
                try (OutputStream out = call.getOutputStream()) {
                    out.write(body.toString().getBytes(UTF_8));
                }
            }
            int status = call.getResponseCode();
            String response;
            try (InputStream in = status < 400 ? call.getInputStream() : call.getErrorStream()) {
                response = in == null ? "" : new String(in.readNBytes(RESPONSE_BYTES_MAX), UTF_8);
            }
            if (status != 200) {
                String problem = "status " + status + ": " + errorMessageOf(response);
                throw status == 404 ? new NotFound(problem) : new IOException(problem);
            }
            return reader.apply(JsonParser.parseString(response).getAsJsonObject());
        } catch (IOException
                | JsonParseException
                | IllegalArgumentException
                | IllegalStateException
                | UnsupportedOperationException e) {
            throw new IOException(method + " " + server + path + ": " + e.getMessage(), e);
        }
    }

    private static String errorMessageOf(String response) {
        try {
            return JsonParser.parseString(response) instanceof JsonObject status
                    ? textOrEmpty(status, "message")
                    : "";
        } catch (JsonParseException _) {
            return "";
        }
    }

    private HttpsURLConnection open(String method, String path) throws IOException {
        var call =
                (HttpsURLConnection)
                        URI.create(server + path).toURL().openConnection(Proxy.NO_PROXY);
        call.setSSLSocketFactory(socketFactory());
        call.setConnectTimeout(TIMEOUT_MILLIS);
        call.setReadTimeout(TIMEOUT_MILLIS);
        call.setInstanceFollowRedirects(false);
        call.setRequestMethod(method);
        call.setRequestProperty("Authorization", "Bearer " + accountFile("token"));
        call.setRequestProperty("Accept", "application/json");
        call.setRequestProperty("User-Agent", "plinth");
        return call;
    }

    /** Returns the same factory while the CAs are the same, so that connections are reused. */
    private synchronized SSLSocketFactory socketFactory() throws IOException {
        Path file = serviceAccountDir.resolve("ca.crt");
        byte[] pem = CredentialFiles.read(file);
        if (socketFactory != null && Arrays.equals(pem, trustedPem)) {
            return socketFactory;
        }
        try {
            KeyStore store = KeyStore.getInstance("PKCS12");
            store.load(null, null);
            for (X509Certificate certificate : PemKeys.certificates(pem)) {
                store.setCertificateEntry("ca" + store.size(), certificate);
            }
            TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
            trust.init(store);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            socketFactory = context.getSocketFactory();
            trustedPem = pem;
            return socketFactory;
        } catch (GeneralSecurityException | PemException e) {
            throw new IOException(file + ": " + e.getMessage(), e);
        }
    }
}
