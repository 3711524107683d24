package dev.plinth.proxy;

import com.google.protobuf.Descriptors;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.server.observability.Log;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import io.netty.util.NetUtil;
import java.net.InetSocketAddress;

/**
 * Logs each request and response as JSON, for {@code --experimental-enable-grpc-logging}. Unlike
 * etcd, it leaves out the content of the Auth service's messages, because they contain passwords
 * and tokens.
 */
record MessageLog(Log log) implements ServerInterceptor {
    /** Of a longer message, the log shows only the size. */
    private static final int MESSAGE_BYTES_MAX = 64 << 10;

    private static final JsonFormat.Printer JSON =
            JsonFormat.printer().omittingInsignificantWhitespace();

    ServerServiceDefinition withLogging(ServerServiceDefinition service) {
        return ServerInterceptors.intercept(service, this);
    }

    @Override
    public <Q, A> ServerCall.Listener<Q> interceptCall(
            ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
        ServerCall<Q, A> observed =
                new SimpleForwardingServerCall<>(call) {
                    @Override
                    public void sendMessage(A response) {
                        write(call, response, /* isRequest= */ false);
                        super.sendMessage(response);
                    }
                };
        return new SimpleForwardingServerCallListener<>(next.startCall(observed, headers)) {
            @Override
            public void onMessage(Q request) {
                write(call, request, /* isRequest= */ true);
                super.onMessage(request);
            }
        };
    }

    private void write(ServerCall<?, ?> call, Object message, boolean isRequest) {
        MethodDescriptor<?, ?> method = call.getMethodDescriptor();
        String field = isRequest ? "grpc.request.content" : "grpc.response.content";
        log.info(
                (isRequest ? "received" : "returned response")
                        + " payload logged as "
                        + field
                        + " field",
                field,
                content(method, message, isRequest),
                "grpc.service",
                method.getServiceName(),
                "grpc.method",
                method.getBareMethodName(),
                "peer.address",
                call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR)
                                instanceof InetSocketAddress client
                        ? NetUtil.toSocketAddressString(client)
                        : "");
    }

    /**
     * Returns a message as JSON. It may have to decode the message first, because most methods pass
     * their messages on as bytes.
     */
    private static String content(
            MethodDescriptor<?, ?> method, Object message, boolean isRequest) {
        if (AuthGrpc.SERVICE_NAME.equals(method.getServiceName())
                || !(method.getSchemaDescriptor()
                        instanceof ProtoMethodDescriptorSupplier schema)) {
            return "";
        }
        int size =
                message instanceof byte[] bytes
                        ? bytes.length
                        : ((Message) message).getSerializedSize();
        if (size > MESSAGE_BYTES_MAX) {
            return "... (cut from a message of " + size + " bytes)";
        }
        Descriptors.MethodDescriptor types = schema.getMethodDescriptor();
        try {
            return JSON.print(
                    message instanceof byte[] bytes
                            ? DynamicMessage.parseFrom(
                                    isRequest ? types.getInputType() : types.getOutputType(), bytes)
                            : (Message) message);
        } catch (InvalidProtocolBufferException e) {
            return "malformed: " + e.getMessage();
        }
    }
}
