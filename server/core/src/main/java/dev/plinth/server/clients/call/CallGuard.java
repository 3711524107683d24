package dev.plinth.server.clients.call;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.shared.observe.Log;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.InternalMetadata;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.Status;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;

/**
 * The checks at the start of every call. The cluster must have agreed on a version, a learner only
 * supports a few methods unless it is a replica, the metadata must be valid, and if the caller
 * requires a leader, there must be one, or an election that will soon bring one.
 */
public final class CallGuard {
    /** Whether a learner may handle this request. */
    public interface LearnerRule<Q> {
        boolean allows(Q request);
    }

    public static final LearnerRule<Object> NOT_ON_LEARNER = _ -> false;
    public static final LearnerRule<Object> ALSO_ON_LEARNER = _ -> true;

    static final Metadata.Key<String> HAS_LEADER =
            Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER);

    /** Read the raw bytes: gRPC decodes header values as ASCII, which would hide invalid ones. */
    private static final Metadata.Key<byte[]> CLIENT_API_VERSION =
            InternalMetadata.keyOf(
                    "client-api-version",
                    new InternalMetadata.TrustedAsciiMarshaller<byte[]>() {
                        @Override
                        public byte[] toAsciiString(byte[] value) {
                            return value;
                        }

                        @Override
                        public byte[] parseAsciiString(byte[] serialized) {
                            return serialized;
                        }
                    });

    private final LocalMember member;

    private final boolean servesAsLearner;

    /**
     * @param servesAsLearner whether the member is a replica
     */
    public CallGuard(LocalMember member, boolean servesAsLearner) {
        this.member = member;
        this.servesAsLearner = servesAsLearner;
    }

    /**
     * Returns whether a call passes the checks for methods that learners do not support. If not,
     * closes it with the error.
     */
    public boolean admits(ServerCall<?, ?> call, Metadata headers) {
        try {
            check(false, headers);
            return true;
        } catch (RefusedException refused) {
            call.close(ErrorMapping.status(refused), new Metadata());
            return false;
        }
    }

    void check(boolean allowedOnLearner, Metadata headers) throws RefusedException {
        if (member.clusterVersion() == null) {
            throw RefusedException.of(EtcdError.NOT_CAPABLE);
        }
        if (!allowedOnLearner && !servesAsLearner && member.isLearner()) {
            throw RefusedException.of(EtcdError.NOT_SUPPORTED_FOR_LEARNER);
        }
        byte[] version = headers.get(CLIENT_API_VERSION);
        if (version != null && !isUtf8(version)) {
            throw RefusedException.of(EtcdError.INVALID_CLIENT_API_VERSION);
        }
        if (wantsLeader(headers) && !member.expectsLeader()) {
            throw RefusedException.of(EtcdError.NO_LEADER);
        }
    }

    public static boolean wantsLeader(Metadata headers) {
        return "true".equals(headers.get(HAS_LEADER));
    }

    private static boolean isUtf8(byte[] bytes) {
        for (byte b : bytes) {
            if (b < 0) {
                return decodes(bytes);
            }
        }
        return true;
    }

    private static boolean decodes(byte[] bytes) {
        try {
            StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes));
            return true;
        } catch (CharacterCodingException e) {
            return false;
        }
    }

    /** Logs an internal error of a call, and returns the status for its client. */
    public static Status unexpected(ServerCall<?, ?> call, Throwable fault, Log log) {
        if (fault instanceof DatabaseException.Corrupted) {
            // The log has a line for the page already, however many calls fail.
            return Status.DATA_LOSS.withDescription(fault.getMessage());
        }
        String method = call.getMethodDescriptor().getFullMethodName();
        log.error("request failed: " + method, fault);
        return Status.UNKNOWN.withDescription(String.valueOf(fault.getMessage()));
    }
}
