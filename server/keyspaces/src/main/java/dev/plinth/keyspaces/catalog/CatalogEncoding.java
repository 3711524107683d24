package dev.plinth.keyspaces.catalog;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Encodes and decodes the catalog's changes and rows. The bytes begin with the format's number,
 * followed by protobuf's varints and strings without tags. A list begins with its size, except for
 * a list of member IDs. Logs and databases contain these bytes, so a change of the layout needs a
 * new format number. The exception is a field added at the end, because earlier releases do not
 * read it.
 */
final class CatalogEncoding {
    static final int FORMAT = 1;

    /**
     * A change as it is in the log.
     *
     * @param serial how many of the catalog's entries the proposer had applied
     */
    record LoggedChange(long serial, CatalogChange change) {}

    private CatalogEncoding() {}

    static ByteString encode(LoggedChange logged) {
        Out out = new Out().numbers(logged.serial());
        // The first number of each case is the kind of change, as in decode.
        Out whole =
                switch (logged.change()) {
                    case CatalogChange.Create it ->
                            out.numbers(1)
                                    .text(it.name())
                                    .numbers(it.clusterId())
                                    .address(it.address())
                                    .numbers(
                                            it.quotaBytes(),
                                            it.founderId(),
                                            it.replacedId(),
                                            it.keepReplacedMillis());
                    case CatalogChange.Assign it ->
                            out.numbers(2, it.clusterId(), it.memberId(), it.replicaId());
                    case CatalogChange.Activate it ->
                            out.numbers(3, it.clusterId(), it.nowMillis());
                    case CatalogChange.Update it ->
                            out.numbers(4)
                                    .text(it.name())
                                    .address(it.before())
                                    .address(it.after())
                                    .numbers(it.quotaBytes());
                    case CatalogChange.Delete it ->
                            out.numbers(5, it.clusterId(), it.keepUntilMillis())
                                    .flag(it.isOnlyIfCreating());
                    case CatalogChange.Undelete it -> out.numbers(6, it.clusterId());
                    case CatalogChange.Expire it ->
                            out.numbers(7, it.clusterId(), it.keepUntilMillis());
                    case CatalogChange.FilesDeleted it ->
                            out.numbers(8, it.clusterId(), it.memberId());
                    case CatalogChange.Leave it ->
                            out.numbers(9, it.memberId()).flag(it.isLeaving());
                    case CatalogChange.Compare it -> out.numbers(10).constant(it.wantedReply());
                    // This has the kind of a Compare, with one more field. Release 0.4.0 thus reads
                    // it as a Compare, and does not count it as a missed change.
                    case CatalogChange.Decide it ->
                            out.numbers(10)
                                    .constant(CatalogChange.WantedReply.NOTHING)
                                    .constant(it.decision());
                    case CatalogChange.Copy it ->
                            out.numbers(11).rows(it.rows()).flag(it.mustAllAdopt());
                    case CatalogChange.ConfirmRoutes it ->
                            out.numbers(12, it.memberId(), it.serial());
                    case CatalogChange.ConfirmVoter it ->
                            out.numbers(13, it.clusterId(), it.memberId(), it.replicaId());
                };
        return whole.bytes();
    }

    static LoggedChange decode(ByteString bytes) throws IOException {
        In in = new In(bytes);
        long serial = in.number();
        int kind = (int) in.number();
        CatalogChange change =
                switch (kind) {
                    case 1 ->
                            new CatalogChange.Create(
                                    in.text(),
                                    in.number(),
                                    in.address(),
                                    in.number(),
                                    in.number(),
                                    in.number(),
                                    in.number());
                    case 2 -> new CatalogChange.Assign(in.number(), in.number(), in.number());
                    case 3 -> new CatalogChange.Activate(in.number(), in.number());
                    case 4 ->
                            new CatalogChange.Update(
                                    in.text(), in.address(), in.address(), in.number());
                    case 5 -> new CatalogChange.Delete(in.number(), in.number(), in.flag());
                    case 6 -> new CatalogChange.Undelete(in.number());
                    case 7 -> new CatalogChange.Expire(in.number(), in.number());
                    case 8 -> new CatalogChange.FilesDeleted(in.number(), in.number());
                    case 9 -> new CatalogChange.Leave(in.number(), in.flag());
                    case 10 -> {
                        CatalogChange.WantedReply wantedReply =
                                in.constant(CatalogChange.WantedReply.values());
                        yield in.isAtEnd()
                                ? new CatalogChange.Compare(wantedReply)
                                : new CatalogChange.Decide(
                                        in.constant(AccessPolicy.Decision.values()));
                    }
                    case 11 -> new CatalogChange.Copy(in.rows(), in.flag());
                    case 12 -> new CatalogChange.ConfirmRoutes(in.number(), in.number());
                    case 13 ->
                            new CatalogChange.ConfirmVoter(in.number(), in.number(), in.number());
                    default -> throw new IOException("unknown kind of change " + kind);
                };
        return new LoggedChange(serial, change);
    }

    /**
     * Encodes the row of a keyspace.
     *
     * @param mainClusterId the main store's cluster ID, which is stored in the row. If a main store
     *     with another ID (such as a restored one) reads the row, the keyspace becomes an orphan:
     *     it has no replicas. The row of an orphan stores 0 instead of this ID
     */
    static ByteString encode(Keyspace keyspace, long mainClusterId) {
        Out out =
                new Out()
                        .text(keyspace.name())
                        .numbers(keyspace.clusterId())
                        .constant(keyspace.state())
                        .address(keyspace.address())
                        .numbers(
                                keyspace.quotaBytes(),
                                keyspace.founderId(),
                                keyspace.assignments().size());
        new TreeMap<>(keyspace.assignments())
                .forEach((member, replica) -> out.numbers(member, replica));
        out.numbers(keyspace.keepUntilMillis())
                .flag(keyspace.lifecycle().wasActive())
                .numbers(
                        keyspace.lifecycle().keepReplacedMillis(),
                        keyspace.isOrphan() ? 0 : mainClusterId)
                .ids(keyspace.lifecycle().learners());
        if (!keyspace.lifecycle().unconfirmed().isEmpty()) {
            // The 0 ends the list of learners.
            out.numbers(0).ids(keyspace.lifecycle().unconfirmed());
        }
        return out.bytes();
    }

    static Keyspace decodeKeyspace(ByteString bytes, long mainClusterId) throws IOException {
        In in = new In(bytes);
        return new Keyspace(
                in.text(),
                in.number(),
                in.constant(Keyspace.State.values()),
                in.address(),
                in.number(),
                in.number(),
                in.assignments(),
                in.number(),
                new Keyspace.LifecycleFacts(
                        /* wasActive= */ in.flag(),
                        /* keepReplacedMillis= */ in.number(),
                        /* isOrphan= */ in.number() != mainClusterId,
                        /* learners= */ in.ids(),
                        /* unconfirmed= */ in.ids()));
    }

    /** Writes the format's number, and then the fields in the order of the calls. */
    static final class Out {
        private interface Write {
            void run() throws IOException;
        }

        private static final int BUFFER_BYTES = 256;

        private final ByteString.Output bytes = ByteString.newOutput();
        private final CodedOutputStream out = CodedOutputStream.newInstance(bytes, BUFFER_BYTES);

        Out() {
            numbers(FORMAT);
        }

        Out numbers(long... numbers) {
            for (long number : numbers) {
                write(() -> out.writeUInt64NoTag(number));
            }
            return this;
        }

        Out ids(Set<Long> numbers) {
            return numbers(numbers.stream().mapToLong(number -> number).sorted().toArray());
        }

        Out flag(boolean isSet) {
            return numbers(isSet ? 1 : 0);
        }

        @SuppressWarnings("EnumOrdinal") // a test fixes the bytes of each constant
        Out constant(Enum<?> constant) {
            return numbers(constant.ordinal());
        }

        Out text(String text) {
            return write(() -> out.writeStringNoTag(text));
        }

        Out address(Address address) {
            return numbers(address.port())
                    .texts(address.serverNames())
                    .texts(address.clientNames());
        }

        Out policy(AccessPolicy policy) {
            return policy.equals(AccessPolicy.NONE)
                    ? this
                    : constant(policy.main()).constant(policy.olderMembers());
        }

        private Out texts(Collection<String> texts) {
            numbers(texts.size());
            texts.forEach(this::text);
            return this;
        }

        private Out rows(Map<String, ByteString> rows) {
            numbers(rows.size());
            new TreeMap<>(rows)
                    .forEach((key, value) -> text(key).write(() -> out.writeBytesNoTag(value)));
            return this;
        }

        ByteString bytes() {
            write(out::flush);
            return bytes.toByteString();
        }

        private Out write(Write write) {
            try {
                write.run();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return this;
        }
    }

    /** Checks the format's number, and then reads the fields that {@link Out} has written. */
    static final class In {
        private final CodedInputStream in;

        In(ByteString bytes) throws IOException {
            in = bytes.newCodedInput();
            long format = in.readUInt64();
            if (format != FORMAT) {
                throw new IOException("expected format " + FORMAT + ", found " + format);
            }
        }

        long number() throws IOException {
            return in.readUInt64();
        }

        boolean flag() throws IOException {
            return number() != 0;
        }

        <E> E constant(E[] all) throws IOException {
            long number = number();
            if (number < 0 || number >= all.length) {
                throw new IOException(
                        "expected a number below " + all.length + ", found " + number);
            }
            return all[(int) number];
        }

        String text() throws IOException {
            return in.readString();
        }

        Address address() throws IOException {
            return new Address((int) number(), texts(), texts());
        }

        boolean isAtEnd() throws IOException {
            return in.isAtEnd();
        }

        AccessPolicy policy() throws IOException {
            return isAtEnd()
                    ? AccessPolicy.NONE
                    : new AccessPolicy(
                            constant(AccessPolicy.MainStoreAccess.values()),
                            constant(AccessPolicy.OlderMembers.values()));
        }

        private List<String> texts() throws IOException {
            List<String> texts = new ArrayList<>();
            for (long left = number(); left > 0; left--) {
                texts.add(text());
            }
            return texts;
        }

        /**
         * Reads a list of member IDs, which has no size in front. The list ends at the end of the
         * input, or at a 0, which is not a valid ID.
         */
        Set<Long> ids() throws IOException {
            Set<Long> numbers = new TreeSet<>();
            while (!in.isAtEnd()) {
                long id = number();
                if (id == 0) {
                    break;
                }
                numbers.add(id);
            }
            return numbers;
        }

        private Map<Long, Long> assignments() throws IOException {
            Map<Long, Long> assignments = new TreeMap<>();
            for (long left = number(); left > 0; left--) {
                assignments.put(number(), number());
            }
            return assignments;
        }

        private Map<String, ByteString> rows() throws IOException {
            Map<String, ByteString> rows = new TreeMap<>();
            for (long left = number(); left > 0; left--) {
                rows.put(text(), in.readBytes());
            }
            return rows;
        }
    }
}
