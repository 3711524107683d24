package dev.plinth.server.backup.libraries;

import dev.plinth.server.backup.archive.S3Location;
import dev.plinth.server.backup.archive.Target;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CommonPrefix;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.S3Object;

/**
 * A {@link Target} that stores a backup in an S3 bucket. Objects have a few MiB, far below the 5 GB
 * of a single PUT, so there are no multipart uploads that could be left unfinished. A response
 * lists at most 1,000 names, so a listing may take several requests.
 */
final class S3Target implements Target {
    private final LazyS3Client clients;
    private final String bucket;
    private final String prefix;

    /**
     * The cache of {@link #hasObjects}: the top-level folders that are known to have an object.
     * Deleting an object removes its folder from this set.
     */
    private final Set<String> nonEmptyFolders = ConcurrentHashMap.newKeySet();

    S3Target(S3Location location) throws IOException {
        this(
                new LazyS3Client(location, InstantSource.system()),
                location.bucket(),
                location.prefix());
    }

    private S3Target(LazyS3Client clients, String bucket, String prefix) {
        this.clients = clients;
        this.bucket = bucket;
        this.prefix = prefix;
    }

    @Override
    public Target within(String folder) {
        return new S3Target(clients, bucket, prefix + folder + "/");
    }

    @Override
    public void put(String name, byte[] data, int length) throws IOException {
        RequestBody body =
                RequestBody.fromContentProvider(
                        () -> new ByteArrayInputStream(data, 0, length),
                        length,
                        "application/octet-stream");
        String sum = md5(data, length);
        var _ =
                call(
                        name,
                        s3 ->
                                s3.putObject(
                                        put ->
                                                put.bucket(bucket)
                                                        .key(prefix + name)
                                                        .contentMD5(sum),
                                        body));
    }

    /**
     * Returns the MD5 of an upload in base64. A bucket with Object Lock demands a checksum, and MD5
     * is the one that all servers know.
     */
    private static String md5(byte[] data, int length) throws IOException {
        try {
            MessageDigest digest = MessageDigest.getInstance("MD5");
            digest.update(data, 0, length);
            return Base64.getEncoder().encodeToString(digest.digest());
        } catch (NoSuchAlgorithmException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    @Override
    public byte[] get(String name) throws IOException {
        return call(name, s3 -> read(s3, name))
                .orElseThrow(() -> new NoSuchFileException(url(name)));
    }

    private Optional<byte[]> read(S3Client s3, String name) {
        try {
            return Optional.of(
                    s3.getObjectAsBytes(get -> get.bucket(bucket).key(prefix + name))
                            .asByteArrayUnsafe());
        } catch (NoSuchKeyException _) {
            return Optional.empty();
        }
    }

    @Override
    public List<Item> list(String folder, String after, int max) throws IOException {
        String folderPrefix = prefix + folder + "/";
        ListObjectsV2Request.Builder request = listing(folderPrefix);
        if (!after.isEmpty()) {
            request.startAfter(folderPrefix + after);
        }
        return call(
                folder,
                s3 -> {
                    List<Item> items = new ArrayList<>();
                    Iterator<S3Object> objects =
                            s3.listObjectsV2Paginator(request.build()).contents().iterator();
                    while (items.size() < max && objects.hasNext()) {
                        S3Object object = objects.next();
                        items.add(
                                new Item(
                                        object.key().substring(folderPrefix.length()),
                                        object.size()));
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
                                .filter(folder -> hasObjects(s3, folder))
                                .sorted()
                                .toList());
    }

    /**
     * Whether a listed folder really has objects. In a versioned bucket, MinIO still lists a folder
     * whose objects are all deleted.
     */
    private boolean hasObjects(S3Client s3, String folder) {
        if (nonEmptyFolders.contains(folder)) {
            return true;
        }
        String folderPrefix = prefix + folder + "/";
        for (ListObjectsV2Response page :
                s3.listObjectsV2Paginator(
                        list -> list.bucket(bucket).prefix(folderPrefix).maxKeys(1))) {
            if (!page.contents().isEmpty() || !page.commonPrefixes().isEmpty()) {
                nonEmptyFolders.add(folder);
                return true;
            }
        }
        return false;
    }

    private ListObjectsV2Request.Builder listing(String keyPrefix) {
        return ListObjectsV2Request.builder().bucket(bucket).prefix(keyPrefix).delimiter("/");
    }

    @Override
    public void delete(String name) throws IOException {
        var _ = call(name, s3 -> s3.deleteObject(one -> one.bucket(bucket).key(prefix + name)));
        nonEmptyFolders.remove(name.split("/", 2)[0]);
    }

    private <T> T call(String name, Function<S3Client, T> request) throws IOException {
        try {
            return request.apply(clients.readyClient());
        } catch (RuntimeException e) {
            // Leave out the cause, because its message may contain secrets.
            throw new IOException(url(name) + ": " + clients.explain(e));
        }
    }

    private String url(String name) {
        return "s3://" + bucket + "/" + prefix + name;
    }

    @Override
    public void close() {
        clients.close();
    }
}
