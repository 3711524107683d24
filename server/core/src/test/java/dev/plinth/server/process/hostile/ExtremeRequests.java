package dev.plinth.server.process.hostile;

import static dev.plinth.server.harness.RawConnection.ascii;
import static dev.plinth.server.harness.RawConnection.bytes;
import static java.util.Collections.nCopies;

import com.google.common.base.Suppliers;
import com.google.common.primitives.Bytes;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import io.grpc.MethodDescriptor;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;

/**
 * Generates the extreme requests of a method from its descriptor: each field as long, as often
 * repeated and as deeply nested as the wire allows. The other fields are valid as far as possible,
 * so that a request gets far, and is stored if it can be.
 */
final class ExtremeRequests {
    /** The name of a user and of a role that exist, and the key of all requests. */
    static final String NAME = "some";

    /** More than the heap of a member with 256 MiB. */
    private static final int HEAP_BYTES = 96_000_000;

    /** So many of the longest writes fill the heap. */
    static final int MANY = 64;

    /** A write with a text of this length is just below {@code --max-request-bytes}. */
    static final int STORED_CHARS = HEAP_BYTES / MANY;

    /** A name of this length is just below the limit for users and roles. */
    private static final int NAME_CHARS = 32_000;

    private static final Set<String> REQUIRED_FIELDS = Set.of("key", "name", "user", "role");

    /**
     * One request, or many of the same form.
     *
     * @param request makes the request with this number
     * @param isHeld whether the requests are compressed, and their calls are left unfinished
     */
    record Case(
            MethodDescriptor<?, ?> method,
            RequestFormat format,
            String form,
            int count,
            boolean isHeld,
            IntFunction<byte[]> request) {
        @Override
        public String toString() {
            return format + " " + method.getBareMethodName() + " " + form + " x" + count;
        }
    }

    private final MethodDescriptor<?, ?> method;
    private final RequestFormat format;
    private final Descriptor type;
    private final List<Case> cases = new ArrayList<>();

    private ExtremeRequests(MethodDescriptor<?, ?> method, RequestFormat format) {
        this.method = method;
        this.format = format;
        var marshaller = (MethodDescriptor.PrototypeMarshaller<?>) method.getRequestMarshaller();
        this.type =
                ((Message) Objects.requireNonNull(marshaller.getMessagePrototype()))
                        .getDescriptorForType();
    }

    static List<Case> of(MethodDescriptor<?, ?> method, RequestFormat format) {
        ExtremeRequests generator = new ExtremeRequests(method, format);
        generator.addFieldsOf(generator.type, List.of());
        generator.addUnknownFields();
        return generator.cases;
    }

    /** Stores pairs of this size, and then asks for all of them many times. */
    static List<Case> longResponses(int valueBytes, int pairsPerWrite, int writes) {
        IntFunction<byte[]> write =
                number -> {
                    TxnRequest.Builder txn = TxnRequest.newBuilder();
                    for (int i = 0; i < pairsPerWrite; i++) {
                        txn.addSuccessBuilder()
                                .getRequestPutBuilder()
                                .setKey(ByteString.copyFromUtf8(label(number * pairsPerWrite + i)))
                                .setValue(ByteString.copyFrom(new byte[valueBytes]));
                    }
                    return txn.build().toByteArray();
                };
        byte[] read =
                RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("z"))
                        .setRangeEnd(ByteString.copyFromUtf8("zz"))
                        .build()
                        .toByteArray();
        return List.of(
                new Case(KVGrpc.getTxnMethod(), RequestFormat.GRPC, "", writes, false, write),
                new Case(KVGrpc.getRangeMethod(), RequestFormat.GRPC, "", 8, false, _ -> read));
    }

    private void add(String form, int count, IntFunction<byte[]> request) {
        cases.add(new Case(method, format, form, count, /* isHeld= */ false, request));
    }

    /** Adds a case whose requests are all the same. */
    private void addEqual(String form, int count, Supplier<byte[]> request) {
        Supplier<byte[]> once = Suppliers.memoize(request::get);
        add(form, count, _ -> once.get());
    }

    private void addFieldsOf(Descriptor message, List<FieldDescriptor> outer) {
        for (FieldDescriptor field : message.getFields()) {
            List<FieldDescriptor> path = Stream.concat(outer.stream(), Stream.of(field)).toList();
            String name = String.join(".", path.stream().map(FieldDescriptor::getName).toList());
            if (field.isRepeated() || field.getIndex() == 0) {
                int count = field.isRepeated() ? Math.ceilDiv(HEAP_BYTES, format.bytesMax) : 1;
                addEqual(name + " repeated", count, () -> repeated(path));
            }
            switch (field.getJavaType()) {
                case STRING, BYTE_STRING -> addLongTexts(name, path);
                case MESSAGE -> {
                    if (field.getMessageType().equals(type)) {
                        addNestings(name, path);
                    } else {
                        addFieldsOf(field.getMessageType(), path);
                    }
                }
                default -> {
                    if (format == RequestFormat.JSON) {
                        addEqual(
                                name + " digits",
                                1,
                                () -> request(path, ascii("1".repeat(format.bytesMax))));
                        addEqual(name + " exponent", 1, () -> request(path, ascii("1e999999999")));
                    }
                }
            }
        }
    }

    private void addLongTexts(String name, List<FieldDescriptor> path) {
        addNumbered(name + " longest", 1, path, format.bytesMax);
        addNumbered(name + " long", MANY, path, STORED_CHARS);
        if (name.equals("name") && type.getName().endsWith("AddRequest")) {
            addNumbered(name + " accepted", 1500, path, NAME_CHARS);
        }
        if (format == RequestFormat.GRPC
                && path.stream().allMatch(field -> field.getIndex() == 0)) {
            Supplier<byte[]> once =
                    Suppliers.memoize(() -> gzip(request(path, text(0, STORED_CHARS))));
            cases.add(
                    new Case(
                            method,
                            format,
                            name + " compressed",
                            2 * MANY,
                            /* isHeld= */ true,
                            _ -> once.get()));
        }
    }

    /**
     * Adds a case with another text in each request. Copying a request costs less than encoding.
     */
    private void addNumbered(String form, int count, List<FieldDescriptor> path, int chars) {
        Supplier<byte[]> first = Suppliers.memoize(() -> request(path, text(0, chars)));
        add(
                form,
                count,
                number -> {
                    byte[] request = first.get().clone();
                    byte[] label = ascii(label(number));
                    int at = Bytes.indexOf(request, ascii(label(0)));
                    System.arraycopy(label, 0, request, at, label.length);
                    return request;
                });
    }

    private static byte[] gzip(byte[] request) {
        ByteArrayOutputStream compressed = new ByteArrayOutputStream();
        try (OutputStream out = new GZIPOutputStream(compressed)) {
            out.write(request);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return compressed.toByteArray();
    }

    private static String label(int number) {
        return "z" + String.valueOf(10_000_000 + number).substring(1);
    }

    /** A text that differs for each number. */
    private byte[] text(int number, int chars) {
        return format.text(label(number) + "x".repeat(chars - 8));
    }

    private byte[] request(List<FieldDescriptor> path, byte[] value) {
        return format.request(fields(path, List.of(value)));
    }

    /** The fields of the outermost message of a path whose last field has these values. */
    private List<byte[]> fields(List<FieldDescriptor> path, List<byte[]> values) {
        FieldDescriptor first = path.getFirst();
        List<byte[]> fields = new ArrayList<>();
        for (FieldDescriptor other : first.getContainingType().getFields()) {
            if (!other.equals(first) && REQUIRED_FIELDS.contains(other.getName())) {
                fields.add(format.field(other, List.of(format.text(NAME))));
            }
        }
        List<FieldDescriptor> rest = path.subList(1, path.size());
        fields.add(
                format.field(
                        first,
                        rest.isEmpty() ? values : List.of(format.message(fields(rest, values)))));
        return fields;
    }

    private byte[] repeated(List<FieldDescriptor> path) {
        FieldDescriptor field = path.getLast();
        byte[] shortest =
                switch (field.getJavaType()) {
                    case MESSAGE -> format.message(List.of());
                    case STRING -> format.text("a");
                    case BYTE_STRING -> format.text("");
                    default -> format.one();
                };
        int bytesEach =
                format.field(field, nCopies(2, shortest)).length
                        - format.field(field, nCopies(1, shortest)).length;
        return format.request(fields(path, nCopies(format.bytesMax / bytesEach, shortest)));
    }

    /** Adds the cases of a path that leads from a transaction to a nested one. */
    private void addNestings(String name, List<FieldDescriptor> path) {
        // These are the limits of --max-txn-ops, of JSON and of protobuf, and far more.
        for (int depth : List.of(127, 333, 499, 10_000)) {
            addEqual(
                    name + " deep " + depth,
                    MANY,
                    () -> format.request(tree(path, nCopies(depth, 1), List::of)));
        }
        addEqual(
                name + " widest",
                8,
                () ->
                        format.request(
                                tree(
                                        path,
                                        nCopies(
                                                format == RequestFormat.GRPC ? 4 : 3,
                                                format == RequestFormat.GRPC ? 24 : 42),
                                        List::of)));
        for (FieldDescriptor operation : RequestOp.getDescriptor().getFields()) {
            // This is just below the limit of a member with 256 MiB.
            addEqual(
                    name + " wide " + operation.getName(),
                    MANY / 4,
                    () -> wide(path, 13, operation));
            // This is far above that limit, but still fits into the budget once it is decoded.
            addEqual(name + " wider " + operation.getName(), 2, () -> wide(path, 38, operation));
        }
    }

    /** Two levels of so many nested transactions, with operations of one kind in the innermost. */
    private byte[] wide(List<FieldDescriptor> path, int width, FieldDescriptor operation) {
        int[] keys = {0};
        return format.request(tree(path, nCopies(2, width), () -> operations(operation, keys)));
    }

    private List<byte[]> operations(FieldDescriptor kind, int[] keys) {
        FieldDescriptor key = kind.getMessageType().findFieldByName("key");
        List<byte[]> operations = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            List<byte[]> fields =
                    key == null
                            ? List.of()
                            : List.of(format.field(key, List.of(text(keys[0]++, 8))));
            operations.add(
                    format.message(List.of(format.field(kind, List.of(format.message(fields))))));
        }
        return List.of(
                format.field(
                        TxnRequest.getDescriptor()
                                .findFieldByNumber(TxnRequest.SUCCESS_FIELD_NUMBER),
                        operations));
    }

    /** The fields of a transaction that has so many nested ones on each level. */
    private List<byte[]> tree(
            List<FieldDescriptor> path, List<Integer> widths, Supplier<List<byte[]>> leaf) {
        int leaves = widths.stream().reduce(1, Math::multiplyExact);
        List<List<byte[]>> level = IntStream.range(0, leaves).mapToObj(_ -> leaf.get()).toList();
        for (int width : widths.reversed()) {
            List<List<byte[]>> outer = new ArrayList<>();
            for (int from = 0; from < level.size(); from += width) {
                List<byte[]> operations =
                        level.subList(from, from + width).stream()
                                .map(txn ->
                                        format.message(
                                                List.of(
                                                        format.field(
                                                                path.getLast(),
                                                                List.of(format.message(txn))))))
                                .toList();
                outer.add(List.of(format.field(path.getFirst(), operations)));
            }
            level = outer;
        }
        return level.getFirst();
    }

    private void addUnknownFields() {
        int max = format.bytesMax;
        if (format == RequestFormat.JSON) {
            addEqual(
                    "unknown values", 2, () -> ascii("{\"x\":[1.0" + ",{}".repeat(max / 3) + "]}"));
            addEqual("unknown name", 1, () -> ascii("{\"" + "x".repeat(max) + "\":1}"));
            addEqual(
                    "unknown deep",
                    1,
                    () -> ascii("{\"x\":" + "[".repeat(999) + "]".repeat(999) + "}"));
            return;
        }
        // The field 1000 as a number, and as the start and the end of a group.
        byte[] number = bytes(RequestFormat.varint(1000 << 3), format.one());
        byte[] start = RequestFormat.varint(1000 << 3 | 3);
        byte[] end = RequestFormat.varint(1000 << 3 | 4);
        addEqual(
                "unknown values",
                2,
                () -> format.request(nCopies(max / 7, bytes(start, number, end))));
        addEqual(
                "unknown deep",
                1,
                () ->
                        bytes(
                                format.request(nCopies(max / 4, start)),
                                format.request(nCopies(max / 4, end))));
    }
}
