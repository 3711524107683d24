package dev.plinth.server.sim.admission;

import dev.plinth.server.sim.PlantedBug;
import dev.plinth.server.sim.PlantedBug.Change;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeTransform;
import java.lang.classfile.TypeKind;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.ClassDesc;

/** Faults that {@link AdmissionSimulation} must find, as changes to the bytecode. */
enum AdmissionBug {
    /** Calls wait for the memory of clients that have paused, until they are refused. */
    PAUSED_CLIENTS_KEEP_THEIR_MEMORY(
            "budget.MemoryBudget",
            "secondPassed",
            withoutCall("PausedClientEvictor", "secondPassed")),

    /** A client that reads slowly through a large window counts as paused. */
    SLOW_READER_EARNS_NO_TIME(
            "budget.PauseDetector", "grantReadingTime", PlantedBug.atStart(CodeBuilder::return_)),

    /** A range stream holds far more than its part, as if it did not know the size. */
    STREAM_RESERVES_FOR_THE_WORST_CASE("api.kv.RangeStream$Output", "trySend", maxForMin()),

    /** A response keeps the memory that was only needed to build it. */
    RESPONSE_KEEPS_ITS_ESTIMATE(
            "call.UnaryCall", "respond", withoutCall("Permit", "shrinkResponseTo")),

    /** A request that stops arriving keeps its memory. */
    STOPPED_REQUEST_KEEPS_ITS_MEMORY(
            "budget.ArrivingRequest",
            "giveUpReservation",
            PlantedBug.atStart(CodeBuilder::return_)),

    /** A stream never gives back the reservation for its last part. */
    STREAM_LEAKS_ITS_RESERVATION(
            "call.StreamMemory", "close", PlantedBug.atStart(CodeBuilder::return_)),

    /** A call that ends while its request arrives stays charged for that. */
    CANCELLED_REQUEST_STAYS_CHARGED(
            "budget.ArrivingRequest",
            "releaseAll",
            withoutCall("ArrivingRequest", "releaseUnreserved"));

    private final String className;
    private final String method;

    @SuppressWarnings("ImmutableEnumChecker") // it has no state
    private final CodeTransform code;

    AdmissionBug(String className, String method, CodeTransform code) {
        this.className = "dev.plinth.server.clients." + className;
        this.method = method;
        this.code = code;
    }

    Change change() {
        return new Change(className, method, code);
    }

    /** Drops the calls of an instance method without a result. */
    private static CodeTransform withoutCall(String owner, String name) {
        return (code, element) -> {
            if (element instanceof InvokeInstruction call
                    && call.name().equalsString(name)
                    && call.owner().asSymbol().displayName().equals(owner)) {
                for (ClassDesc type : call.typeSymbol().parameterList().reversed()) {
                    var _ = TypeKind.from(type).slotSize() == 2 ? code.pop2() : code.pop();
                }
                code.pop();
            } else {
                code.with(element);
            }
        };
    }

    private static CodeTransform maxForMin() {
        return (code, element) -> {
            if (element instanceof InvokeInstruction call && call.name().equalsString("min")) {
                code.invokestatic(call.owner().asSymbol(), "max", call.typeSymbol());
            } else {
                code.with(element);
            }
        };
    }
}
