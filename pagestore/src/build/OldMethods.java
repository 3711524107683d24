import java.io.IOException;
import java.lang.classfile.AccessFlags;
import java.lang.classfile.ClassBuilder;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.MethodModel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * A step of the build that keeps released methods which Java source cannot declare. Two releases
 * may have a method with the same name and parameters, but different return types. Class files can
 * contain both, and compiled programs name the one that they want.
 *
 * <p>The source declares the older one as {@code old$name}. This step renames it to {@code name}
 * and makes it public. If its class has another method of that name, it also becomes synthetic,
 * which hides it from compilers.
 */
final class OldMethods {
    private static final String PREFIX = "old$";

    private OldMethods() {}

    /** Takes the folder with the class files. */
    static void main(String[] arguments) throws IOException {
        List<Path> files;
        try (Stream<Path> all = Files.walk(Path.of(arguments[0]))) {
            files = all.filter(file -> file.toString().endsWith(".class")).toList();
        }
        for (Path file : files) {
            ClassModel type = ClassFile.of().parse(file);
            if (type.methods().stream().anyMatch(OldMethods::isOld)) {
                Files.write(file, renamed(type));
            }
        }
    }

    private static boolean isOld(MethodModel method) {
        return method.methodName().stringValue().startsWith(PREFIX);
    }

    private static byte[] renamed(ClassModel type) {
        return ClassFile.of()
                .transformClass(
                        type,
                        (builder, element) -> {
                            if (element instanceof MethodModel method && isOld(method)) {
                                addRenamed(builder, type, method);
                            } else {
                                builder.with(element);
                            }
                        });
    }

    private static void addRenamed(ClassBuilder builder, ClassModel type, MethodModel method) {
        String name = method.methodName().stringValue().substring(PREFIX.length());
        boolean hidden = type.methods().stream().anyMatch(m -> m.methodName().equalsString(name));
        builder.withMethod(
                name,
                method.methodTypeSymbol(),
                method.flags().flagsMask()
                        | ClassFile.ACC_PUBLIC
                        | (hidden ? ClassFile.ACC_SYNTHETIC : 0),
                copy ->
                        method.elementStream()
                                .filter(part -> !(part instanceof AccessFlags))
                                .forEach(copy::with));
    }
}
