package dev.plinth.testing;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.client.Reason;
import dev.plinth.server.error.EtcdError;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The client knows every refusal that etcd has too by its name, status and text. Plinth's own
 * errors are listed below. The client knows those only by their status, such as exhausted or
 * invalid.
 */
class ReasonsTest {
    @ParameterizedTest
    @EnumSource(
            mode = EnumSource.Mode.EXCLUDE,
            names = {
                "UNMAPPED",
                "INVALID_NAMESPACE_QUOTA",
                "NAMESPACE_QUOTA_EXCEEDED",
                "MEMORY_BUDGET_EXCEEDED",
                "RESPONSE_DROPPED",
                "DAMAGED_PAGE",
                "DAMAGED_MEMBER",
                "NAME_TOO_LONG",
                "LEARNER_REQUIRED",
                "REMOVAL_REFUSED",
                "RANGE_STREAM_SORT_UNSUPPORTED",
                "RANGE_STREAM_FILTER_UNSUPPORTED"
            })
    void theClientKnows(EtcdError error) {
        assertThat(Reason.values())
                .as("the client's Reason; an error that etcd lacks belongs into the list above")
                .anyMatch(known -> known.name().equals(error.name()));
        Reason reason = Reason.valueOf(error.name());
        assertThat(reason.code()).isEqualTo(error.code());
        assertThat(reason.text()).isEqualTo(error.text());
    }
}
