import java.lang.reflect.Field;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.kafka.common.config.ConfigDef;

/** Prints the server and topic settings of the Kafka on the class path, as JSON. */
public class KafkaDefinitions {
    /** The fields in which Kafka's validators keep their limits. */
    private static final List<String> LIMITS =
        Arrays.asList("min", "max", "validStrings", "validString", "isEmptyAllowed");

    public static void main(String[] arguments) throws Exception {
        Map<String, Object> output = new LinkedHashMap<>();
        output.put("server", settings(scalaDefinition("kafka.server.KafkaConfig$")));
        output.put("topic", settings(topicDefinition()));
        System.out.println(new ObjectMapper().writeValueAsString(output));
    }

    private static ConfigDef topicDefinition() throws Exception {
        try {
            return definitionIn(Class.forName("org.apache.kafka.storage.internals.log.LogConfig"), "CONFIG", null);
        } catch (ClassNotFoundException beforeKafka35) {
            return scalaDefinition("kafka.log.LogConfig$");
        }
    }

    private static ConfigDef scalaDefinition(String name) throws Exception {
        Class<?> companion = Class.forName(name);
        return definitionIn(companion, "configDef", companion.getField("MODULE$").get(null));
    }

    /** Returns the value of a private field. Scala may put a prefix before its name. */
    private static ConfigDef definitionIn(Class<?> owner, String name, Object instance) throws Exception {
        for (Field field : owner.getDeclaredFields()) {
            if (field.getName().equals(name) || field.getName().endsWith("$" + name)) {
                field.setAccessible(true);
                return (ConfigDef) field.get(instance);
            }
        }
        throw new NoSuchFieldException(owner.getName() + "." + name);
    }

    private static Map<String, Object> settings(ConfigDef definition) throws Exception {
        Map<String, Object> settings = new LinkedHashMap<>();
        for (ConfigDef.ConfigKey key : definition.configKeys().values()) {
            Map<String, Object> facts = new LinkedHashMap<>();
            facts.put("type", key.type.name().toLowerCase());
            if (key.defaultValue instanceof Number) {
                facts.put("default", key.defaultValue.toString());
            }
            if (key.validator != null) {
                facts.put("validator", key.validator.getClass().getSimpleName());
                facts.put("summary", key.validator.toString());
                addLimits(key.validator, facts);
            }
            settings.put(key.name, facts);
        }
        return settings;
    }

    private static void addLimits(Object validator, Map<String, Object> facts) throws Exception {
        for (Field field : validator.getClass().getDeclaredFields()) {
            if (!LIMITS.contains(field.getName())) {
                continue;
            }
            field.setAccessible(true);
            Object limit = field.get(validator);
            if (limit instanceof ConfigDef.Validator) {
                addLimits(limit, facts);
            } else if (limit != null) {
                facts.put(field.getName(), limit);
            }
        }
    }
}
