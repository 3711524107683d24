package dev.plinth.testing.released;

import static java.util.stream.Collectors.joining;

import com.google.protobuf.DescriptorProtos.FieldDescriptorProto;
import com.google.protobuf.Descriptors;
import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Describes a type as lines of text, each of which is something that a program may rely on. A
 * compatible change only adds lines. The exception is {@link #ABSTRACT}: such a line is a duty of
 * subclasses, so it may disappear, but must not be added.
 */
final class Signatures {
    static final String ABSTRACT = "abstract ";
    static final String EXTENSIBLE = "can be extended";

    private Signatures() {}

    /** Describes a type, including the members that it inherits from Plinth's other types. */
    static SortedSet<String> of(Class<?> type) {
        SortedSet<String> lines = new TreeSet<>();
        lines.add(kind(type) + variables(type.getTypeParameters()));
        boolean extensible = isExtensible(type);
        if (extensible) {
            lines.add(EXTENSIBLE);
            Stream.concat(Stream.of(type.getMethods()), Stream.of(type.getDeclaredMethods()))
                    .filter(method -> Modifier.isAbstract(method.getModifiers()))
                    .forEach(method -> lines.add(ABSTRACT + call(method)));
        }
        for (Constructor<?> constructor : type.getDeclaredConstructors()) {
            if (isVisible(constructor)) {
                String subclassesOnly = Modifier.isAbstract(type.getModifiers()) ? "super " : "";
                lines.add(subclassesOnly + signature(constructor));
            }
        }
        for (Class<?> owner : withSupertypes(type, new LinkedHashSet<>())) {
            supertypes(owner)
                    .filter(parent -> Modifier.isPublic(raw(parent).getModifiers()))
                    .filter(parent -> parent != Object.class)
                    .forEach(parent -> lines.add("is a " + name(parent)));
            addMembers(owner, extensible, lines);
        }
        return lines;
    }

    private static void addMembers(Class<?> owner, boolean extensible, Set<String> lines) {
        for (Field field : owner.getDeclaredFields()) {
            if (isVisible(field)) {
                lines.add(modifiers(field) + field.getName() + " " + name(field.getGenericType()));
                if (!Modifier.isFinal(field.getModifiers())) {
                    lines.add("assignable " + field.getName());
                }
            }
        }
        for (Method method : owner.getDeclaredMethods()) {
            if (isVisible(method)
                    && !Set.of("toString()", "hashCode()", "equals(Object)")
                            .contains(call(method))) {
                lines.add(signature(method));
                if (extensible
                        && (method.getModifiers() & (Modifier.FINAL | Modifier.STATIC)) == 0) {
                    lines.add("overridable " + call(method));
                }
            }
        }
    }

    /**
     * Describes the classes that are generated from a protobuf file by what determines them. That
     * takes a line per field, where the classes have a dozen methods.
     */
    static SortedSet<String> of(Descriptors.FileDescriptor file) {
        SortedSet<String> lines = new TreeSet<>();
        lines.add("protobuf, multiple files " + file.getOptions().getJavaMultipleFiles());
        addTypes(file.getMessageTypes(), file.getEnumTypes(), lines);
        file.getExtensions().forEach(field -> lines.add(field(field)));
        for (Descriptors.ServiceDescriptor service : file.getServices()) {
            for (Descriptors.MethodDescriptor method : service.getMethods()) {
                lines.add(
                        method.getFullName()
                                + (method.isClientStreaming() ? " stream " : " ")
                                + method.getInputType().getName()
                                + (method.isServerStreaming() ? " stream " : " ")
                                + method.getOutputType().getName());
            }
        }
        return lines;
    }

    private static void addTypes(
            List<Descriptors.Descriptor> messages,
            List<Descriptors.EnumDescriptor> enums,
            Set<String> lines) {
        for (Descriptors.Descriptor message : messages) {
            lines.add(message.getFullName());
            message.getFields().forEach(field -> lines.add(field(field)));
            addTypes(message.getNestedTypes(), message.getEnumTypes(), lines);
        }
        enums.stream()
                .flatMap(type -> type.getValues().stream())
                .forEach(value -> lines.add(value.getFullName() + " " + value.getNumber()));
    }

    private static String field(Descriptors.FieldDescriptor field) {
        FieldDescriptorProto proto = field.toProto();
        return field.getFullName()
                + " "
                + field.getNumber()
                + (field.isRepeated() ? " repeated " : " ")
                + (proto.hasTypeName() ? proto.getTypeName() : field.getType())
                + (proto.hasOneofIndex() ? " in " + field.getContainingOneof().getName() : "");
    }

    private static String kind(Class<?> type) {
        if (type.isInterface()) {
            return "interface";
        }
        boolean inner = type.isMemberClass() && !Modifier.isStatic(type.getModifiers());
        return inner ? "inner class" : "class";
    }

    private static boolean isExtensible(Class<?> type) {
        return !type.isSealed()
                && !Modifier.isFinal(type.getModifiers())
                && (type.isInterface()
                        || Stream.of(type.getDeclaredConstructors())
                                .anyMatch(Signatures::isVisible));
    }

    private static Set<Class<?>> withSupertypes(Class<?> type, Set<Class<?>> found) {
        if (type.getName().startsWith("dev.plinth.") && found.add(type)) {
            supertypes(type).forEach(parent -> withSupertypes(raw(parent), found));
        }
        return found;
    }

    private static Stream<Type> supertypes(Class<?> type) {
        return Stream.concat(
                Stream.ofNullable(type.getGenericSuperclass()),
                Stream.of(type.getGenericInterfaces()));
    }

    private static Class<?> raw(Type type) {
        return (Class<?>) (type instanceof ParameterizedType generic ? generic.getRawType() : type);
    }

    /** Synthetic methods count, because compiled programs can call them. Bridges add nothing. */
    private static boolean isVisible(Member member) {
        return !(member instanceof Method method && method.isBridge())
                && (member.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) != 0;
    }

    private static String modifiers(Member member) {
        String text =
                Modifier.toString(member.getModifiers() & (Modifier.PROTECTED | Modifier.STATIC));
        return text.isEmpty() ? "" : text + " ";
    }

    private static String signature(Executable member) {
        List<Class<?>> checked =
                Stream.of(member.getExceptionTypes())
                        .filter(thrown -> !RuntimeException.class.isAssignableFrom(thrown))
                        .toList();
        return modifiers(member)
                + (member instanceof Method ? member.getName() : "new")
                + variables(member.getTypeParameters())
                + "("
                + names(member.getGenericParameterTypes())
                + (member.isVarArgs() ? "...)" : ")")
                + (member instanceof Method method ? " " + name(method.getGenericReturnType()) : "")
                + (checked.isEmpty() ? "" : " throws " + names(checked.toArray(Type[]::new)));
    }

    private static String call(Method method) {
        return method.getName() + "(" + names(method.getParameterTypes()) + ")";
    }

    private static String variables(TypeVariable<?>[] variables) {
        return variables.length == 0
                ? ""
                : Stream.of(variables)
                        .map(variable -> variable + " extends " + names(variable.getBounds()))
                        .collect(joining(", ", "<", ">"));
    }

    private static String names(Type[] types) {
        return Arrays.stream(types).map(Signatures::name).collect(joining(", "));
    }

    private static String name(Type type) {
        return type.getTypeName().replace("dev.plinth.", "").replace("java.lang.", "");
    }
}
