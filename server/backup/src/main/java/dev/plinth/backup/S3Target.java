package dev.plinth.backup;

import dev.plinth.server.backup.archive.S3Location;
import dev.plinth.server.backup.archive.Target;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CommonPrefix;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.S3Object;

/**
 * A backup in an S3 bucket. Objects have a few MiB, far below the 5 GB of a single PUT, so there
 * are no multipart uploads that could be left unfinished. A response lists at most 1,000 names.
 */
final class S3Target implements Target {
    private final S3Clients clients;
    private final String bucket;
    private final String prefix;

    /** Made at the first request, because that takes a second, which must not delay a start. */
    private @Nullable S3Client client;

    S3Target(S3Location location) throws IOException {
        this.clients = new S3Clients(location);
        this.bucket = location.bucket();
        this.prefix = location.prefix();
    }

    @Override
    public void put(String name, byte[] data, int length) throws IOException {
        RequestBody body =
                RequestBody.fromContentProvider(
                        () -> new ByteArrayInputStream(data, 0, length),
                        length,
                        "application/octet-stream");
        var _ = call(name, s3 -> s3.putObject(put -> put.bucket(bucket).key(prefix + name), body));
    }

    @Override
    public byte[] get(String name) throws IOException {
        return call(name, s3 -> s3.getObjectAsBytes(get -> get.bucket(bucket).key(prefix + name)))
                .asByteArrayUnsafe();
    }

    @Override
    public List<Item> list(String folder, String after, int max) throws IOException {
        String start = prefix + folder + "/";
        ListObjectsV2Request.Builder request = listing(start);
        if (!after.isEmpty()) {
            request.startAfter(start + after);
        }
        return call(
                folder,
                s3 -> {
                    List<Item> items = new ArrayList<>();
                    Iterator<S3Object> objects =
                            s3.listObjectsV2Paginator(request.build()).contents().iterator();
                    while (items.size() < max && objects.hasNext()) {
                        S3Object object = objects.next();
                        items.add(new Item(object.key().substring(start.length()), object.size()));
                    }
                    return items;
                });
    }

    @Override
    public List<String> folders() throws IOException {
        return call(
                "",
                s3 ->
                        s3.listObjectsV2Paginator(listing(prefix).build()).commonPrefixes().stream()
                                .map(CommonPrefix::prefix)
                                .map(name -> name.substring(prefix.length(), name.length() - 1))
                                .sorted()
                                .toList());
    }

    private ListObjectsV2Request.Builder listing(String start) {
        return ListObjectsV2Request.builder().bucket(bucket).prefix(start).delimiter("/");
    }

    @Override
    public void delete(String name) throws IOException {
        var _ = call(name, s3 -> s3.deleteObject(one -> one.bucket(bucket).key(prefix + name)));
    }

    private <T> T call(String name, Function<S3Client, T> request) throws IOException {
        String url = "s3://" + bucket + "/" + prefix + name;
        try {
            return request.apply(client());
        } catch (NoSuchKeyException _) {
            throw new NoSuchFileException(url);
        } catch (RuntimeException e) {
            throw new IOException(url + ": " + e.getMessage(), e);
        }
    }

    private synchronized S3Client client() {
        if (client == null) {
            client = clients.make();
        }
        return client;
    }

    @Override
    public synchronized void close() {
        if (client != null) {
            client.close();
        }
    }
}
