package dev.plinth.tools.tls;

import dev.plinth.server.handshake.TlsEngine;
import dev.plinth.server.pem.PemKeys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;

/**
 * One case of the comparison: certificates with up to three quirks, also as files.
 *
 * @param shown the leaf, then the others in the order of the certificate file
 * @param trusted the CAs as plain PEM, for a bundle of all sets
 */
record CertificateSet(
        int number,
        List<String> quirks,
        List<X509Certificate> shown,
        PrivateKey key,
        String trusted,
        Path certificateFile,
        Path keyFile,
        Path caFile) {

    /** Generates sets. Each quirk comes first in a set before any does so again. */
    static List<CertificateSet> generate(long seed, int count, Path folder)
            throws IOException, GeneralSecurityException {
        Random random = new Random(seed);
        List<String> all = new ArrayList<>(Draft.QUIRKS.keySet());
        Collections.shuffle(all, random);
        List<CertificateSet> sets = new ArrayList<>();
        for (int number = 0; number < count; number++) {
            List<String> quirks = new ArrayList<>(List.of(all.get(number % all.size())));
            // Alone at first, so that no other quirk hides its effect.
            for (int more = number < all.size() ? 0 : 1 + random.nextInt(2); more > 0; more--) {
                quirks.add(all.get(random.nextInt(all.size())));
            }
            sets.add(of(number, quirks, folder));
        }
        return sets;
    }

    static CertificateSet of(int number, List<String> quirks, Path folder)
            throws IOException, GeneralSecurityException {
        Draft draft = new Draft(number);
        quirks.forEach(
                quirk -> Objects.requireNonNull(Draft.QUIRKS.get(quirk), quirk).accept(draft));
        Map<Character, X509Certificate> signed = draft.sign(number);
        String chain = pem(pick(signed, draft.shown));
        String trusted = pem(pick(signed, draft.trusted));
        String key = draft.keyPem();
        // In a handshake, the leaf has to be the first. Only the file may be in another order.
        String sent = "l" + draft.shown.replace("l", "");
        return new CertificateSet(
                number,
                quirks,
                pick(signed, sent),
                draft.leaf.keys().getPrivate(),
                trusted,
                Files.writeString(
                        folder.resolve(number + ".crt"),
                        draft.layout.apply(draft.isOneFile ? key + chain : chain)),
                Files.writeString(
                        folder.resolve(number + ".key"),
                        draft.layout.apply(draft.isOneFile ? chain + key : key)),
                Files.writeString(folder.resolve(number + ".ca"), draft.layout.apply(trusted)));
    }

    private static List<X509Certificate> pick(
            Map<Character, X509Certificate> signed, String letters) {
        return letters.chars().mapToObj(c -> Objects.requireNonNull(signed.get((char) c))).toList();
    }

    private static String pem(List<X509Certificate> certificates) throws GeneralSecurityException {
        StringBuilder text = new StringBuilder();
        for (X509Certificate one : certificates) {
            text.append(PemKeys.encode("CERTIFICATE", one.getEncoded()));
        }
        return text.toString();
    }

    /** Whether Plinth may need a second connection, with the JDK's engine. */
    boolean isUnusual() {
        return !TlsEngine.suitsBoringSsl(shown.getFirst());
    }

    /** The sets take turns with the versions. */
    String version() {
        return number % 3 == 0 ? "TLSv1.2" : "TLSv1.3";
    }

    @Override
    public String toString() {
        return number + " " + quirks;
    }
}
