package dev.plinth.text;

/** Measures how similar two words are, to suggest a command or a flag after a typing error. */
public final class EditDistance {
    private EditDistance() {}

    /**
     * The number of letters to change, insert or delete to turn one word into the other
     * (Levenshtein distance). The time is proportional to the product of the lengths, and the
     * memory to the length of {@code right}.
     */
    public static int between(String left, String right) {
        // After round i, row[j] is the distance between the first i letters of left and the first j
        // letters of right.
        int[] row = new int[right.length() + 1];
        for (int j = 0; j <= right.length(); j++) {
            row[j] = j;
        }
        for (int i = 1; i <= left.length(); i++) {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= right.length(); j++) {
                int above = row[j];
                int replaced = diagonal + (left.charAt(i - 1) == right.charAt(j - 1) ? 0 : 1);
                row[j] = Math.min(replaced, Math.min(above, row[j - 1]) + 1);
                diagonal = above;
            }
        }
        return row[right.length()];
    }
}
