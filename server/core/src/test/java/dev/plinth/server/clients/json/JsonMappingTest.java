package dev.plinth.server.clients.json;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.TxnRequest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JsonMappingTest {
    private static Message parse(String document) throws JsonSyntaxException {
        return JsonMapping.parse(JsonMapping.utf8(document), TxnRequest.getDefaultInstance());
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{'success':[],'success':[]}",
                "{'compare':[{'key':'YQ==','key':'YQ=='}]}",
                "{'compare':[{'key':'YQ==','k\\u0065y':'YQ=='}]}",
                "{'success':[{},{'request_range':{'range_end':'YQ==','rangeEnd':'YQ=='}}]}",
                "{'success':[{'requestRange':{}},{'requestTxn':{'failure':null,'failure':[]}}]}"
            })
    void duplicateFieldsAreRefused(String document) {
        assertThatThrownBy(() -> parse(document.replace('\'', '"')))
                .isInstanceOf(JsonSyntaxException.class)
                .hasMessageContaining("duplicate field");
    }

    /** The parser would take numbers and booleans as base64. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "{'compare':[{'key':1234}]}",
                "{'success':[{'request_put':{'key':'YQ==','value':true}}]}",
                "{'success':[{'requestRange':{'keysOnly':'true'}}]}"
            })
    void scalarsInAnotherFormAreRefused(String document) {
        assertThatThrownBy(() -> parse(document.replace('\'', '"')))
                .isInstanceOf(JsonSyntaxException.class)
                .hasMessageContaining("invalid value for");
    }

    @Test
    void unknownFieldsMayRepeatAndEachElementHasItsOwnFields() throws Exception {
        String document =
                "{'x':1,'x':{'y':2,'y':3},'compare':[{'key':'YQ==','x':1},{'key':'YQ=='}]}";
        TxnRequest txn = (TxnRequest) parse(document.replace('\'', '"'));
        assertThat(txn.getCompareCount()).isEqualTo(2);
    }
}
