package dev.plinth.pagestore.surgery;

/** Reports that a repair of a database file is not possible as requested. Nothing was changed. */
public final class SurgeryException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    SurgeryException(String message) {
        super(message);
    }
}
