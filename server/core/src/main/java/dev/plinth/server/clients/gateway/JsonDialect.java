package dev.plinth.server.clients.gateway;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import dev.plinth.server.clients.json.JsonMapping;
import dev.plinth.server.clients.json.JsonSyntaxException;
import dev.plinth.text.JsonStrings;
import io.grpc.Status;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.function.BooleanSupplier;

/**
 * What the gateway does differently while the member runs as etcd 3.5, whose clients look for other
 * fields in an error. Errors then have the fields of 3.5 as well as those of later versions.
 * Requests are also parsed more leniently, and two HTTP statuses differ. Any thread.
 *
 * @param isEtcd35 whether the member runs as 3.5 at the moment; it is asked only for errors and
 *     unusual requests
 */
record JsonDialect(BooleanSupplier isEtcd35) {
    /** The dialect of etcd 3.6 and later. */
    static final JsonDialect CURRENT = new JsonDialect(() -> false);

    ByteString encode(byte[] document, Descriptor type, int bytesMax) throws JsonSyntaxException {
        return JsonMapping.encode(document, type, bytesMax, isEtcd35);
    }

    HttpResponseStatus httpStatus(Status status) {
        return status.getCode() == Status.Code.CANCELLED && isEtcd35.getAsBoolean()
                ? HttpResponseStatus.REQUEST_TIMEOUT
                : HttpStatus.of(status.getCode());
    }

    /** The HTTP status for a request whose method is not POST. */
    HttpResponseStatus wrongMethodStatus() {
        return isEtcd35.getAsBoolean()
                ? HttpResponseStatus.METHOD_NOT_ALLOWED
                : HttpResponseStatus.NOT_IMPLEMENTED;
    }

    /** The body of a failed call. */
    byte[] error(Status status) {
        String current = JsonMapping.error(status);
        if (!isEtcd35.getAsBoolean()) {
            return JsonMapping.utf8(current);
        }
        String text = JsonMapping.errorText(status);
        // Insert the field before the others, in place of their opening brace.
        return JsonMapping.utf8("{\"error\":" + text + "," + current.substring(1));
    }

    /** The last line of a failed stream. */
    byte[] streamError(Status status) {
        String fields = JsonMapping.error(status);
        if (isEtcd35.getAsBoolean()) {
            HttpResponseStatus http = httpStatus(status);
            fields =
                    "{\"grpc_code\":"
                            + status.getCode().value()
                            + ",\"http_code\":"
                            + http.code()
                            + ",\"http_status\":"
                            + JsonStrings.quote(http.reasonPhrase())
                            + ","
                            + fields.substring(1);
        }
        return JsonMapping.utf8("{\"error\":" + fields + "}\n");
    }
}
