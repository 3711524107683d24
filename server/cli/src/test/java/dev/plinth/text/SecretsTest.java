package dev.plinth.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SecretsTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "--discovery-password=sesame",
                "-discovery-password sesame",
                "--discovery-password -sesame",
                "--discovery-password= sesame",
                "--discovery-password open sesame",
                "--discovery-user root:sesame",
                "--user=root:open:sesame",
                "--auth-jwt-token=sesame",
                "--backup-url=s3://id:sesame@bucket/x",
                "--backup-url s3://id:a/sesame?+@sesame@bucket/x?endpoint=http://127.0.0.1:1",
                "--backup-url=s3://id:sesame/bucket",
                "--backup-url=id:sesame@bucket",
                "--backup-url=s3://b?endpoint=https://id:sesame@127.0.0.1:1",
                "--backup-url=s3://b?endpoint=id:sesame@127.0.0.1:1",
                "--backup-url=s3://b?endpoint=https%3A%2F%2Fid%3Asesame%40127.0.0.1",
                "--backup-url=s3://b?endpoint=http://127.0.0.1:1&secret_key=sesame",
                "--backup-url=s3://b?credentials=id:sesame",
                "--backup-url=s3://b?sesame",
                "--discovery-endpoints=http://127.0.0.1:1,http://root:sesame@127.0.0.1:2",
                "--backup-key-file=sesame+Aa0/AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
            })
    void commandLinesLoseTheirSecrets(String line) {
        List<String> words = List.of((line + " --name=m1").split(" "));
        assertThat(Secrets.hideInArguments(words))
                .hasSameSizeAs(words)
                .noneMatch(word -> word.contains("sesame"))
                .endsWith("--name=m1");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "--root-password-file /etc/plinth/password",
                "--discovery-user=root",
                "--auth-token=jwt,priv-key=/etc/key.pem,ttl=5m",
                "--initial-cluster a=https://[::1]:2380,b=unix://@b,c=http://localhost:2380",
                "--backup-url=file:///backups/a@b",
                "--backup-url=s3://b/p?endpoint=http://127.0.0.1:1&credentials=web-identity&region=a"
            })
    void otherWordsStay(String line) {
        List<String> words = List.of(line.split(" "));
        assertThat(Secrets.hideInArguments(words)).isEqualTo(words);
        assertThat(Secrets.hideInText(line)).isEqualTo(line);
    }

    @Test
    void messagesKeepWhatIsNoSecret() {
        assertThat(
                        Secrets.hideInText(
                                "invalid value \"http://a:sesame@h:1\" for -x: http://a:sesame@h:1"))
                .isEqualTo("invalid value \"http://(hidden)@h:1\" for -x: http://(hidden)@h:1");
        assertThat(Secrets.hideInText("bad flag syntax: ---password=open sesame"))
                .isEqualTo("bad flag syntax: ---password=(hidden)");
        assertThat(
                        Secrets.hideInText(
                                "open -----BEGIN EC PRIVATE KEY-----\nsesame\n-----END EC PRIVATE KEY-----: no file"))
                .isEqualTo("open (hidden): no file");
    }
}
