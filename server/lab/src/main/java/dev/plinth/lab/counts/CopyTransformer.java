package dev.plinth.lab.counts;

import static java.lang.constant.ConstantDescs.CD_Object;
import static java.lang.constant.ConstantDescs.CD_long;
import static java.lang.constant.ConstantDescs.CD_void;

import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeModel;
import java.lang.classfile.MethodBuilder;
import java.lang.classfile.MethodElement;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.MethodTypeDesc;
import java.lang.instrument.ClassFileTransformer;
import java.nio.charset.StandardCharsets;
import java.security.ProtectionDomain;
import org.jspecify.annotations.Nullable;

/**
 * Rewrites the classes of a JVM under measurement, so that they report their bulk copies to {@link
 * CopyCounter}. Every such copy, also in the JDK and in libraries, is made by one of three methods:
 * {@code System.arraycopy}, {@code byte[].clone} and {@code Unsafe.copyMemory}. The optimizing
 * compiler (C2) must be off, because it replaces some of their callers with intrinsics.
 */
final class CopyTransformer implements ClassFileTransformer {
    private static final ClassDesc COUNTER = ClassDesc.of(CopyCounter.class.getName());
    private static final String COUNTER_NAME = CopyCounter.class.getName().replace('.', '/');
    private static final String UNSAFE = "jdk/internal/misc/Unsafe";

    /**
     * Generates no stack maps, because that would load classes. {@link #rewriteMethod} keeps the
     * old ones, which stay right because no branch is added.
     */
    private final ClassFile classFile = ClassFile.of(ClassFile.StackMapsOption.DROP_STACK_MAPS);

    private volatile @Nullable String failure;

    /**
     * Returns why a class could not be rewritten; null if all could. The JVM itself ignores the
     * exceptions of a transformer.
     */
    @Nullable String failure() {
        return failure;
    }

    @Override
    public byte @Nullable [] transform(
            @Nullable ClassLoader loader,
            @Nullable String name,
            @Nullable Class<?> loaded,
            @Nullable ProtectionDomain domain,
            byte[] bytes) {
        try {
            return COUNTER_NAME.equals(name) || !mayCopy(bytes) ? null : rewrite(bytes);
        } catch (RuntimeException | LinkageError e) {
            failure = name + ": " + e;
            return null;
        }
    }

    /**
     * Searches a class's bytes for the names of the three copying methods. That is much cheaper
     * than parsing, and rules out most classes.
     */
    private static boolean mayCopy(byte[] bytes) {
        String text = new String(bytes, StandardCharsets.ISO_8859_1);
        return text.contains("arraycopy")
                || text.contains("copyMemory0")
                || (text.contains("clone")
                        && text.contains("[B")); // [B is the JVM's name for byte[].
    }

    byte[] rewrite(byte[] bytes) {
        return classFile.transformClass(
                classFile.parse(bytes),
                ClassTransform.transformingMethods(CopyTransformer::rewriteMethod));
    }

    private static void rewriteMethod(MethodBuilder method, MethodElement part) {
        if (part instanceof CodeModel code && containsCopy(code)) {
            method.withCode(builder -> {
                code.forEach(element -> rewriteElement(builder, element));
                code.findAttribute(Attributes.stackMapTable()).ifPresent(builder::with);
            });
        } else {
            method.with(part);
        }
    }

    private static boolean containsCopy(CodeModel code) {
        for (CodeElement element : code) {
            if (isArraycopy(element) || isClone(element) || isCopyMemory(element)) {
                return true;
            }
        }
        return false;
    }

    private static void rewriteElement(CodeBuilder code, CodeElement element) {
        if (isArraycopy(element)) {
            code.invokestatic(COUNTER, "arraycopy", ((InvokeInstruction) element).typeSymbol());
        } else if (isClone(element)) {
            code.with(element)
                    .dup()
                    .invokestatic(COUNTER, "cloned", MethodTypeDesc.of(CD_void, CD_Object));
        } else if (isCopyMemory(element)) {
            // The only caller of copyMemory0 is copyMemory(srcBase, srcOffset, destBase,
            // destOffset, bytes). Pass its srcBase, srcOffset and bytes to the counter.
            code.aload(code.parameterSlot(0))
                    .lload(code.parameterSlot(1))
                    .lload(code.parameterSlot(4))
                    .invokestatic(
                            COUNTER,
                            "copies",
                            MethodTypeDesc.of(CD_void, CD_Object, CD_long, CD_long))
                    .with(element);
        } else {
            code.with(element);
        }
    }

    private static boolean isArraycopy(CodeElement element) {
        return calls(element, "java/lang/System", "arraycopy");
    }

    private static boolean isClone(CodeElement element) {
        return calls(element, "[B", "clone");
    }

    private static boolean isCopyMemory(CodeElement element) {
        return calls(element, UNSAFE, "copyMemory0");
    }

    private static boolean calls(CodeElement element, String owner, String method) {
        return element instanceof InvokeInstruction call
                && call.name().equalsString(method)
                && call.owner().name().equalsString(owner);
    }
}
